package workspace

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"

	"github.com/golang/snappy"
	"github.com/klauspost/compress/zstd"

	"gregor/internal/limits/budget"
	"gregor/log/batch"
)

// Estimates for work whose input is not looked at first.
const (
	ToCompress = 2 << 20 // an encoder and its output
	ToSearch   = 3 << 20 // a stored batch and its decoder
)

const (
	// decoderBytes is what any decoder takes beside its window or block.
	decoderBytes = 256 << 10
	// The most that a byte can inflate to.
	snappyRatio, lz4Ratio = 22, 255
	// The largest LZ4 block and zstd window that package batch decodes.
	maxLZ4Block, maxZstdWindow = 4 << 20, 128 << 20
	// The positions of the codec in a batch and in a message.
	batchCodecPos, messageCodecPos = 22, 17
)

// Pool is the memory of one kind of work. A nil Pool has no limit.
type Pool struct {
	budget budget.Budget
	most   int64
}

// newPool returns a pool of size bytes, which one request at a time may exceed. No request may take more than most
// bytes, unless most is 0.
func newPool(size, most int64) *Pool { return &Pool{budget: budget.Budget{Limit: size}, most: most} }

// Reserve waits for n bytes. The caller must release the lease.
func (p *Pool) Reserve(n int64) (budget.Lease, error) {
	if p == nil || n == 0 {
		return budget.Lease{}, nil
	}
	if p.most > 0 && n > p.most {
		return budget.Lease{}, fmt.Errorf("%w: decompressing it takes %d bytes of memory, and one request may have %d; "+
			"use a lower compression level, or give the broker more memory (gregor.memory.limit.bytes)",
			batch.ErrTooLarge, n, p.most)
	}
	lease := p.budget.Lease()
	lease.Grow(context.Background(), n)
	return lease, nil
}

// AssertUnused is budget.Budget.AssertUnused.
func (p *Pool) AssertUnused() { p.budget.AssertUnused("codecs") }

// ToDecompress estimates the memory for reading a batch or a message set, which need not be valid. It is 0 without
// compression.
func ToDecompress(records []byte) int64 {
	if len(records) > batch.HeaderSize && records[batch.MagicPos] == 2 {
		return decoder(batch.Codec(records[batchCodecPos]&7), records[batch.HeaderSize:])
	}
	var most int64
	for len(records) > messageCodecPos && records[batch.MagicPos] < 2 {
		size, err := batch.EntrySize(records)
		if err != nil || size > len(records) || size <= messageCodecPos {
			break
		}
		if codec := batch.Codec(records[messageCodecPos] & 7); codec != batch.None {
			most = max(most, decoder(codec, messageValue(records[:size])))
		}
		records = records[size:]
	}
	return most
}

// messageValue returns the value of a message of magic 0 or 1, or nil if it is malformed.
func messageValue(message []byte) []byte {
	key := messageCodecPos + 1 + 8*int(message[batch.MagicPos]) // magic 1 has a timestamp
	if len(message) < key+8 {
		return nil
	}
	rest := message[key+8:]
	return rest[min(max(0, int(int32(binary.BigEndian.Uint32(message[key:])))), len(rest)):]
}

func decoder(codec batch.Codec, body []byte) int64 {
	size := int64(len(body))
	switch codec {
	case batch.None:
		return 0
	case batch.Snappy:
		return decoderBytes + min(snappyBlock(body), snappyRatio*size)
	case batch.LZ4:
		const descriptorPos = 5 // of the byte that has the size of blocks
		if len(body) > descriptorPos {
			return decoderBytes + min(1<<(8+2*(body[descriptorPos]>>4&7)), maxLZ4Block, lz4Ratio*size)
		}
	case batch.Zstd:
		var h zstd.Header
		if h.Decode(body) == nil {
			if h.SingleSegment {
				h.WindowSize = h.FrameContentSize
			}
			window := int64(min(h.WindowSize, maxZstdWindow))
			return decoderBytes + window + min(window, 1<<20)
		}
	}
	return decoderBytes
}

// snappyBlock returns what the largest block of snappy-java's framing, or a single raw block, says it inflates to.
func snappyBlock(body []byte) int64 {
	const magic, headerSize = "\x82SNAPPY\x00", 16
	if !bytes.HasPrefix(body, []byte(magic)) {
		n, _ := snappy.DecodedLen(body) // the decoder reports damage
		return int64(n)
	}
	var most int
	for len(body) > 4 {
		size := int64(headerSize)
		if !bytes.HasPrefix(body, []byte(magic)) {
			n, _ := snappy.DecodedLen(body[4:])
			most, size = max(most, n), 4+int64(binary.BigEndian.Uint32(body))
		}
		body = body[min(size, int64(len(body))):]
	}
	return int64(most)
}
