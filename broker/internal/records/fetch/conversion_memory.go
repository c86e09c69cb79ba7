package fetch

import (
	"bytes"

	"gregor/log"
)

// A conversion holds its scratch memory for as long as the client takes to read. Waiting for that memory would let a
// few stalled clients starve the others. So a fetch that finds none left gets a short response instead, which is
// converted before it is sent, and the client asks for the rest.

// maxShortBytes is the size at which a short response takes no more partitions.
const maxShortBytes = 4 * chunkBytes

// conversionMemory estimates the scratch memory for a slice: a batch before and after, chunks, and the codec.
func conversionMemory(slice log.Slice) int64 { return int64(2*slice.FirstBatch + 8*chunkBytes) }

// mayStream reports whether there is memory to convert the response while it is sent. Its partitions are sent one
// after the other and released together, so the first reserves for all.
func (f *fetch) mayStream(c *downConversion) bool {
	if f.reserving != nil && f.reserving.reserved > 0 {
		return true
	}
	n := conversionMemory(c.slice) + maxKeptBytes
	if !f.handler.streaming.Take(n) {
		return false
	}
	c.reserved, f.reserving = n, c
	return true
}

// keepOneChunk converts the first chunk now, and makes it all that is sent. It ends with a whole message, unless the
// size that the client has asked for cuts it.
func (c *downConversion) keepOneChunk() {
	chunk, records := c.nextChunk()
	c.size = min(c.size, len(chunk))
	c.first, c.firstRecords, c.left = bytes.Clone(chunk[:c.size]), records, c.size
	c.handler.putScratch(c.current)
	c.current = nil
}
