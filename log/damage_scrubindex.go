package log

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"gregor/log/batch"
	"gregor/log/internal/uncached"
)

const indexReadBytes = 64 << 10

// indexCheck compares the indexes of a sealed segment with its batches during a scrub. The zero value checks nothing.
type indexCheck struct {
	offsets, times indexEntries
	wrong          error
}

// indexEntries reads an index file from its start.
type indexEntries struct {
	file  *bufio.Reader
	entry []byte // the current one, nil after the last
}

func (c *segmentCheck) openIndexes(o ScrubOptions) error {
	s, x := c.segment, &c.indexes
	for entries, index := range map[*indexEntries]*segmentIndex{&x.offsets: &s.offsets, &x.times: &s.times} {
		file, err := s.log.openRead(s.name(index.ext))
		if errors.Is(err, fs.ErrNotExist) {
			x.fail("%s is missing", s.name(index.ext))
			continue
		} else if err != nil {
			return err
		}
		c.files = append(c.files, file)
		size, err := file.Size()
		if err != nil {
			return err
		}
		reader := uncached.NewReader(file, int(min(size, indexReadBytes)), o.Pace)
		entries.file, entries.entry = bufio.NewReader(io.NewSectionReader(reader, 0, size)), make([]byte, index.width)
	}
	return nil
}

func (x *indexCheck) fail(format string, args ...any) {
	if x.wrong == nil {
		x.wrong = fmt.Errorf("%w: %s", errIndex, fmt.Sprintf(format, args...))
	}
}

// advance reads the next entry. A failure that says nothing about the file only ends the comparison.
func (x *indexCheck) advance(e *indexEntries) {
	if e.entry == nil {
		return
	}
	if _, err := io.ReadFull(e.file, e.entry); err != nil {
		if e.entry = nil; err == io.ErrUnexpectedEOF || isUnreadable(err) {
			x.fail("%v", err)
		}
	}
}

// end is called after the last batch.
func (x *indexCheck) end() {
	if x.offsets.entry != nil || x.times.entry != nil {
		x.fail("an entry lies beyond the last batch")
	}
}

// checkIndexes compares b with the index entries that point to it, and advances past them.
func (c *segmentCheck) checkIndexes(b *verifiedBatch) {
	x, base := &c.indexes, c.segment.base
	if b.pos == 0 {
		x.advance(&x.offsets)
		x.advance(&x.times)
	}
	if len(c.found) > 0 { // the indexes are checked after the repair
		return
	}
	for ; x.wrong == nil && x.times.entry != nil; x.advance(&x.times) {
		ts, relative := timeEntry(x.times.entry)
		if base+relative > b.LastOffset {
			break
		}
		if ts != b.MaxTimestamp && b.Magic == 2 || relative < 0 {
			x.fail("timestamp %d is not at offset %d", ts, base+relative)
		}
	}
	if x.offsets.entry == nil {
		return
	}
	relative, pos := offsetEntry(x.offsets.entry)
	if pos > b.pos {
		return
	}
	x.advance(&x.offsets)
	// Kafka indexes the batches of one append together, under the first or the last offset of them all.
	switch offset := base + relative; {
	case pos < b.pos:
		x.fail("no batch begins at byte %d", pos)
	case offset == b.LastOffset || offset == b.BaseOffset || b.Magic < 2 && offset >= b.floor && offset < c.limit:
	case offset > b.LastOffset && c.isLastOffsetAhead(offset):
	case c.couldEndAt(b, offset) && !c.segment.vouchedFor(b.pos):
		c.addDamage(fmt.Errorf("%w: the batch ends at offset %d, but the index says %d", batch.ErrCorrupt,
			b.LastOffset, offset), b.pos, b.pos+int64(b.Size), b.floor, c.offsetAfter())
	default:
		x.fail("offset %d is not at byte %d", offset, pos)
	}
}

// ahead returns a scanner for the headers that follow the current batch.
func (c *segmentCheck) ahead() scanner {
	return scanner{file: c.scan.file, pos: c.scan.pos, end: c.scan.end, buf: make([]byte, batch.EntryHeaderSize)}
}

// offsetAfter returns the offset of the batch that follows the current one.
func (c *segmentCheck) offsetAfter() int64 {
	if scan := c.ahead(); scan.next() == nil {
		return min(scan.entry.BaseOffset, c.limit)
	}
	return c.limit
}

// isLastOffsetAhead reports whether offset can belong to a later batch of the same append.
func (c *segmentCheck) isLastOffsetAhead(offset int64) bool {
	if next := c.indexes.offsets.entry; next != nil {
		if relative, _ := offsetEntry(next); offset >= c.segment.base+relative {
			return false
		}
	}
	return offset >= c.offsetAfter() && offset < c.limit
}

// couldEndAt reports whether the gaps around b allow it to end at offset. Only the index can then show a wrong offset.
func (c *segmentCheck) couldEndAt(b *verifiedBatch, offset int64) bool {
	return b.Magic == 2 && offset-(b.LastOffset-b.BaseOffset) >= b.floor && offset < c.offsetAfter()
}

// reindex replaces a sealed segment with one that has the same file and new indexes. Readers use the old indexes
// without a lock, so they cannot be rebuilt in place. fault is what was wrong with them, and wraps errIndex.
func (l *Log) reindex(old *segment, fault error) error {
	l.files.Lock()
	defer l.files.Unlock()
	if err := l.syncSealed(); err != nil {
		return err
	}
	if !slices.Contains(*l.list.Load(), old) {
		return ErrSegmentChanged
	}
	fresh := newSegment(l, old.base)
	fresh.size.Store(old.size.Load())
	fresh.firstOpen.Store(old.firstOpen.Load())
	fresh.recovered, fresh.inherited = old.recovered, old.inherited
	fresh.indexFault = fault
	old.loadMu.Lock()
	old.discarded = true
	old.loadMu.Unlock()
	err := errors.Join(l.removeIfExists(old.path(indexExt)), l.removeIfExists(old.path(timeExt)))
	l.mu.Lock()
	list := slices.Clone(*l.list.Load())
	list[slices.Index(list, old)] = fresh
	l.setSegments(list)
	old.retire()
	l.mu.Unlock()
	return errors.Join(err, fresh.loadIndexes())
}
