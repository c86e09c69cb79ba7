package wire

import (
	"cmp"
	"errors"
	"fmt"
	"math"

	"gregor/internal/spill"
)

// SpilledPrefix is how many bytes of each partition's records the Body of a spilled request has. A batch's header fits.
const SpilledPrefix = 64

// spillWindow is how much of a spilled frame is received at once.
const spillWindow = 64 << 10

// ErrTooLargeToLoad says that the records of one partition exceed Config.MaxDecodedBytes.
var ErrTooLargeToLoad = errors.New("the batch is too large for the broker's memory")

// Spilled has the records of a Produce request that is too large for the heap. Its methods number the partitions from
// 0, through all topics, in the order of the request. It is valid until Handle returns, or from Retain until Release.
type Spilled struct {
	file    *spill.Buffer
	extents []extent
	limit   int64
}

// Size returns the size of a partition's records.
func (s *Spilled) Size(partition int) int { return s.extents[partition].size }

// Load returns the records of a partition. They are valid until Unload, which must follow.
func (s *Spilled) Load(partition int) ([]byte, error) {
	e := s.extents[partition]
	if int64(e.size) > s.limit {
		return nil, fmt.Errorf("%w: it has %d bytes, and %d fit; send smaller batches, "+
			"or give the broker more memory (gregor.memory.limit.bytes)", ErrTooLargeToLoad, e.size, s.limit)
	}
	return s.file.Load(e.offset, e.size)
}

// Unload frees what Load has returned.
func (s *Spilled) Unload() { s.file.Unload() }

// Retain keeps the records for a Pending.
func (s *Spilled) Retain() { s.file.Retain() }

// Release undoes Retain.
func (s *Spilled) Release() { s.file.Free() }

// These bound the disk space of the frames that arrive side by side. Further ones take turns in the memory budget.
const (
	uploadBytes = 1 << 30
	// The free space must be this many times their size, so that they hardly move a disk towards its watermarks.
	uploadFreeFactor = 10
)

// spills reports whether a buffer of size bytes for the frame would be a file. Other requests than Produce are decoded
// into the heap anyway.
func (c *conn) spills(size int) bool {
	return c.frame.key == keyProduce && !c.frame.token && c.srv.cfg.Spill.Takes(size)
}

// startUpload gives a frame that is too large for the heap a spilled buffer for all its need bytes. It then takes
// nothing from the memory budget until it is whole. Otherwise such frames would arrive one at a time, and with enough
// senders each would reach its write timeout before the end of its turn.
func (c *conn) startUpload(need int) bool {
	size, uploads := c.bufferSize(), &c.srv.buffers.uploads
	if !c.spills(need) || c.budget != &c.srv.budget {
		return false
	}
	if max(size, c.earned) < provenBytes || !uploads.Take(int64(need)) {
		return false
	}
	b, err := c.srv.cfg.Spill.AllocateIfFree(need, uploadFreeFactor*uploads.Used())
	if err == nil {
		err = c.moveToFile(&buffer{class: uploadClass, file: b, size: need})
	}
	if err != nil {
		uploads.Release(int64(need))
		return false
	}
	c.leaveBudget()
	return true
}

// spillFrame is rebuffer for a size that is too large for the heap. If there is no disk space, it ends the connection
// and reports false.
func (c *conn) spillFrame(size int) bool {
	b, err := c.srv.cfg.Spill.Allocate(size)
	if err == nil {
		err = c.moveToFile(&buffer{class: spilledClass, file: b, size: size})
	}
	if err != nil {
		c.last = end(reasonHandler, err.Error())
	}
	return err == nil
}

// moveToFile is moveTo for a spilled buffer. After an error it has freed the file.
func (c *conn) moveToFile(next *buffer) error {
	in := &c.in
	have := in.buf.b[in.r:in.w]
	if err := next.file.Append(have); err != nil {
		next.file.Free()
		return err
	}
	next.b = make([]byte, spillWindow)
	copy(next.b, have[:4+minFrame])
	c.srv.buffers.put(in.buf)
	in.buf, in.r, in.w = next, 0, len(have)
	c.frame.spilled = true
	c.lower()
	return nil
}

// spillRoom is room for a spilled frame. It ends with the frame, so that the next one begins in memory.
func (c *conn) spillRoom() []byte {
	window := c.in.buf.b[4+minFrame:]
	return window[:min(len(window), 4+c.frame.size-c.in.w)]
}

// writeSpilled moves the n bytes that have arrived in spillRoom to the file. Reading waits meanwhile, which slows the
// client down and does not count as its stall.
func (c *conn) writeSpilled(n int) *ending {
	if !c.in.buf.spilled() {
		return nil
	}
	if err := c.in.buf.file.Append(c.in.buf.b[4+minFrame:][:n]); err != nil {
		return end(reasonHandler, err.Error())
	}
	return nil
}

// skimSpilled returns a whole spilled frame without most of its records, and where to get those.
func (c *conn) skimSpilled() ([]byte, *Spilled, error) {
	file, limit := c.in.buf.file, cmp.Or(c.srv.cfg.MaxDecodedBytes, math.MaxInt64)
	file.Prefetch()
	s := skimmer{file: file, end: int64(4 + c.frame.size), limit: limit / 2}
	s.skim(c.header().version)
	return s.out, &Spilled{file: file, extents: s.extents, limit: limit}, s.err
}

func (b *buffer) spilled() bool { return b != nil && b.class == spilledClass || b.isUpload() }

func (b *buffer) isUpload() bool { return b != nil && b.class == uploadClass }
