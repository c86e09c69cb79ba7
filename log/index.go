package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync/atomic"
)

// segmentIndex is a segment's offset, time or transaction index: entries of fixed size in ascending key order. The
// older entries are in the file, and the newest of an active segment in memory. The writer holds Log.mu; readers take
// no lock.
type segmentIndex struct {
	seg   *segment
	ext   string
	width int // of an entry in bytes
	file  sharedFile
	tail  atomic.Pointer[indexTail]
}

// Layout of Kafka's OffsetIndex and TimeIndex, big-endian. Frozen: this is on disk.
const (
	offsetEntrySize = 8  // offset - base int32, position int32
	timeEntrySize   = 12 // timestamp int64, offset - base int32
)

// indexTail holds the entries in memory. b never moves, and n is raised after an entry is written, so reads are safe.
type indexTail struct {
	before int          // entries in the file, which come first
	n      atomic.Int32 // entries in b
	b      []byte
}

func (x *segmentIndex) init(seg *segment, ext string, width int) {
	x.seg, x.ext, x.width = seg, ext, width
	x.tail.Store(&indexTail{})
}

// key returns an entry's sort key: the relative offset, the timestamp, or the offset of the abort marker.
func (x *segmentIndex) key(entry []byte) int64 {
	switch x.width {
	case offsetEntrySize:
		return int64(int32(binary.BigEndian.Uint32(entry)))
	case txnEntrySize:
		return int64(binary.BigEndian.Uint64(entry[txnLastPos:]))
	}
	return int64(binary.BigEndian.Uint64(entry))
}

func offsetEntry(b []byte) (relative, pos int64) {
	return int64(int32(binary.BigEndian.Uint32(b))), int64(int32(binary.BigEndian.Uint32(b[4:])))
}

func timeEntry(b []byte) (timestamp, relative int64) {
	return int64(binary.BigEndian.Uint64(b)), int64(int32(binary.BigEndian.Uint32(b[8:])))
}

func (x *segmentIndex) entries() int {
	t := x.tail.Load()
	return t.before + int(t.n.Load())
}

// reset makes the index consist of the first n entries of its file.
func (x *segmentIndex) reset(n int) { x.tail.Store(&indexTail{before: n}) }

// spillEntries is how many entries an index buffers before it writes them. At the default interval that is one write
// for 2 MiB of records, and at most 10 KiB of memory for both indexes.
const spillEntries = 512

// add appends an entry. If the file cannot be written, the entries stay in memory and seal tries again.
func (x *segmentIndex) add(entry []byte) {
	t := x.tail.Load()
	n := int(t.n.Load())
	if n*x.width == len(t.b) && n >= spillEntries && x.write(t.before, t.b) == nil {
		x.tail.Store(&indexTail{before: t.before + n, b: make([]byte, spillEntries*x.width)})
	}
	x.addInMemory(entry)
}

// addInMemory appends an entry and leaves the file alone.
func (x *segmentIndex) addInMemory(entry []byte) {
	t := x.tail.Load()
	n := int(t.n.Load())
	if n*x.width == len(t.b) {
		grown := make([]byte, max(8*x.width, 4*len(t.b)))
		copy(grown, t.b)
		t = &indexTail{before: t.before, b: grown}
		t.n.Store(int32(n))
		x.tail.Store(t)
	}
	copy(t.b[n*x.width:], entry[:x.width])
	t.n.Store(int32(n + 1))
}

// write stores entries in the file from entry number at on, and ends the file after them.
func (x *segmentIndex) write(at int, entries []byte) error {
	fsys, name := x.seg.log.fs, x.seg.path(x.ext)
	f, err := fsys.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		if x.width == txnEntrySize && len(entries) == 0 && at == 0 {
			return nil // Kafka also creates a transaction index only for its first entry
		}
		f, err = fsys.Create(name)
	}
	if err != nil {
		return err
	}
	pos := int64(at * x.width)
	if len(entries) > 0 {
		_, err = f.WriteAt(entries, pos)
	}
	end := pos + int64(len(entries))
	// On XFS even a truncation that changes nothing waits for the disk, and appends would wait with it.
	if size, sizeErr := f.Size(); err == nil && (sizeErr != nil || size != end) {
		err = f.Truncate(end)
	}
	return errors.Join(err, f.Close())
}

// seal writes all entries to the file.
func (x *segmentIndex) seal() error {
	t := x.tail.Load()
	n := int(t.n.Load())
	if err := x.write(t.before, t.b[:n*x.width]); err != nil {
		return err
	}
	x.reset(t.before + n)
	return nil
}

// cut truncates the index to its first n entries, writes them all to the file, and syncs it.
func (x *segmentIndex) cut(n int) error {
	err := x.seal()
	if err == nil && n < x.entries() {
		x.reset(n)
		err = x.write(n, nil)
	}
	if err != nil {
		return err
	}
	return (&fileSync{x.seg.log, x.seg.name(x.ext)}).Sync()
}

// indexEntry is the result of a lookup. Its number is -1 if there is no such entry.
type indexEntry struct {
	number int
	entry  [txnEntrySize]byte // large enough for any index
}

// floor returns the last entry whose key is at most target.
func (x *segmentIndex) floor(target int64) (indexEntry, error) {
	t := x.tail.Load()
	if n := int(t.n.Load()); n > 0 && (t.before == 0 || x.key(t.b) <= target) {
		return x.floorIn(t.b[:n*x.width], t.before, target), nil
	}
	if t.before == 0 {
		return indexEntry{number: -1}, nil
	}
	f, err := x.seg.log.handles.acquire(&x.file, x.seg, x.ext)
	if err != nil {
		return indexEntry{number: -1}, err
	}
	defer x.seg.log.handles.release(&x.file)
	return x.floorFile(f, t.before, target)
}

// floorIn is a binary search of the entries in b, which are numbered from first.
func (x *segmentIndex) floorIn(b []byte, first int, target int64) indexEntry {
	lo, hi := 0, len(b)/x.width // the answer is lo-1 once they meet
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		if x.key(b[mid*x.width:]) <= target {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	if lo == 0 {
		return indexEntry{number: -1}
	}
	out := indexEntry{number: first + lo - 1}
	copy(out.entry[:], b[(lo-1)*x.width:lo*x.width])
	return out
}

// floorFile searches the n entries of the file, a block at a time. Keys grow about evenly, so interpolation usually
// finds the block in one or two reads. Every second step bisects instead, which bounds the worst case.
func (x *segmentIndex) floorFile(f io.ReaderAt, n int, target int64) (indexEntry, error) {
	blocks := &x.seg.log.handles.blocks
	buf := blocks.get()
	defer blocks.put(buf)
	per := len(buf.b) / x.width
	best := indexEntry{number: -1}
	lo, hi := 0, n                     // the answer is best, or in [lo,hi)
	loKey, hiKey := int64(0), int64(0) // keys at the ends of that range, known once hiKey > loKey
	for step := 0; lo < hi; step++ {
		guess := lo + (hi-lo)/2
		if step&1 == 1 && loKey <= target && target < hiKey {
			guess = lo + int(float64(hi-lo)*(float64(target-loKey)/float64(hiKey-loKey)))
		}
		from := max(lo, min(guess-per/2, hi-per))
		b := buf.b[:min(per, hi-from)*x.width]
		if _, err := f.ReadAt(b, int64(from*x.width)); err != nil {
			return best, fmt.Errorf("reading %s: %w", x.seg.path(x.ext), noEOF(err))
		}
		in := x.floorIn(b, from, target)
		switch to := from + len(b)/x.width; {
		case in.number < 0:
			hi, hiKey = from, x.key(b)
		case in.number == to-1 && to < hi:
			best, lo, loKey = in, to, x.key(in.entry[:])
		default:
			return in, nil
		}
	}
	return best, nil
}
