package reader

import (
	"errors"
	"fmt"
	"io"
	"sort"
	"sync/atomic"
	"syscall"
	"time"

	"gregor/log"
	"gregor/log/vfs"
)

// markBytes is the distance between the marks of a chunk, and so about the most that a read scans.
const markBytes = 8 << 10

// trustTime is how long a chunk is trusted after a check. Later its pages may come from the disk, with any damage that
// it has done.
const trustTime = time.Minute

// chunk is a run of whole, checked batches of a segment. It is the File of the slices that are read from it.
type chunk struct {
	vfs.File
	reader *Reader
	key    key
	contents
	checked atomic.Pointer[time.Time] // when its batches were last verified

	// These are guarded by Reader.mu.
	size     int64 // as counted in the cache
	pins     int
	state    state
	finished bool // by some consumer
	loaded   time.Time
	used     time.Time
	previous key // the chunk from which a consumer is on its way here, if any
}

// contents is what checking a chunk finds out.
type contents struct {
	length        int64
	next          int64 // the offset after the last batch
	marks         []mark
	maxTimestamp  int64
	transactional bool
}

// mark is the position of a batch in a chunk. All batches before it end below offset.
type mark struct{ offset, pos int64 }

// SyscallConn lets the chunk be sent with sendfile.
func (c *chunk) SyscallConn() (syscall.RawConn, error) {
	if file, ok := c.File.(vfs.Descriptor); ok {
		return file.SyscallConn()
	}
	return nil, errors.ErrUnsupported
}

// ReleaseSlice is called by log.Slice.Release.
func (c *chunk) ReleaseSlice() {
	r := c.reader
	r.mu.Lock()
	r.cache.unpin(c)
	r.dispatch()
	r.mu.Unlock()
	if r.ctx.Err() != nil {
		r.closeEvicted()
	}
}

// OffsetAfter implements wholelog.Chunk.
func (c *chunk) OffsetAfter(pos int64) (int64, bool) {
	if i := sort.Search(len(c.marks), func(i int) bool { return c.marks[i].pos >= pos }); i < len(c.marks) {
		return c.marks[i].offset, c.transactional
	}
	return c.next, c.transactional
}

// EstimateOffsets implements wholelog.Chunk. It takes the slice's share of the bytes up to the end of the chunk.
func (c *chunk) EstimateOffsets(s *log.Slice, from int64) int64 {
	if s.Size < s.FirstBatch {
		return 0
	}
	share := float64(s.Size) / float64(c.length-s.Pos)
	return max(int64(share*float64(c.next-from)), 1)
}

// slice returns the batches that end in [from, to).
func (c *chunk) slice(from, to int64) (log.Slice, error) {
	if err := c.verifyIfDue(); err != nil {
		return log.Slice{}, c.reader.cannotRead(c, err)
	}
	first, err := c.seek(from)
	if err != nil {
		return log.Slice{}, err
	}
	after, err := c.seek(to)
	if err != nil || after.Pos <= first.Pos {
		return log.Slice{}, err
	}
	return log.Slice{
		File: c, Pos: first.Pos, Size: int(after.Pos - first.Pos),
		Offset: first.BaseOffset, FirstBatch: first.Size, Older: true,
	}, nil
}

// verifyIfDue checks the batches in the cache again, once the trust in them has expired.
func (c *chunk) verifyIfDue() error {
	now := time.Now()
	if now.Sub(*c.checked.Load()) < trustTime {
		return nil
	}
	stored, buffer := io.NewSectionReader(c.File, 0, c.length), make([]byte, min(c.length, bufferBytes))
	check := checker{
		from: border{offset: c.marks[0].offset, exact: true},
		size: c.length, rest: c.length, maxBatch: c.length, lastOffset: c.next - 1,
		more: func() ([]byte, error) {
			n, err := io.ReadAtLeast(stored, buffer, 1)
			return buffer[:n], err
		},
	}
	if err := check.run(); err != nil {
		return fmt.Errorf("the cached copy is damaged: %v", err) // not wrapped, because the object may be intact
	}
	if check.next != c.next {
		return fmt.Errorf("the cached copy ends at offset %d instead of %d", check.next, c.next)
	}
	c.checked.Store(new(now))
	return nil
}

// seek finds the first batch that ends at or after offset, or else the end of the chunk.
func (c *chunk) seek(offset int64) (log.EntryHeader, error) {
	if offset < c.next {
		i := sort.Search(len(c.marks), func(i int) bool { return c.marks[i].offset > offset })
		pos := c.marks[max(i-1, 0)].pos
		rest := log.Slice{File: c, Pos: pos, Size: int(c.length - pos)}
		for h, err := range rest.Headers() {
			if err != nil {
				return h, c.reader.cannotRead(c, err)
			}
			if h.LastOffset >= offset {
				return h, nil
			}
		}
	}
	return log.EntryHeader{Pos: c.length}, nil
}

// cannotRead gives up a pinned chunk whose disk has failed. It will be loaded again.
func (r *Reader) cannotRead(c *chunk, cause error) error {
	r.space.avoidDisk(cause)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cache.evict(c)
	return r.retryLater(cause)
}
