package fetch

import "gregor/internal/invariants"

// A slice keeps its file open until it is sent, so a response cannot have one for each of 100,000 partitions. Ending
// the response when files are short would be enough, but every fetch takes time for all that have records, and a
// consumer with a few records in each would need many of them. Small slices are therefore copied.
const (
	maxCopiedSlice = 16 << 10
	maxCopiedBytes = 4 << 20 // of one response
)

// giveUpFile frees the file that the records of p are in. If they cannot be copied, they are left for the next fetch,
// and the response counts as full.
func (f *fetch) giveUpFile(p *partitionFetch) {
	size := p.size()
	if size == 0 {
		return
	}
	isSmall := size <= invariants.Threshold("copied-fetch", maxCopiedSlice, 128)
	if p.converted == nil && isSmall && f.bytesCopied+size <= maxCopiedBytes {
		var err error
		if p.copied, err = p.slice.Detach(); err == nil {
			f.bytesCopied += size
			return
		}
	}
	p.release()
	f.outOfFiles, f.urgent = true, true
}
