package log

import (
	"fmt"
	"io"
	"math"
	"slices"
	"sync/atomic"

	"gregor/log/batch"
)

// suspicion is damage that a reader has met. Readers take no lock, so they may only have crossed a truncation.
type suspicion struct {
	segment atomic.Pointer[segment]
	report  atomic.Pointer[func()]
}

// OnDamage sets the function that is called whenever a read, Verify or compaction meets what looks like damage. It may
// be called with locks held, so it must neither wait nor use the log. CheckDamage tells whether the damage is real.
func (l *Log) OnDamage(report func()) {
	l.suspicion.report.Store(&report)
	if l.suspicion.segment.Load() != nil {
		report()
	}
}

// corrupt reports damage at pos to OnDamage's function and returns it as an error.
func (s *segment) corrupt(pos int64, err error) error {
	s.log.suspicion.segment.Store(s)
	if report := s.log.suspicion.report.Load(); report != nil {
		(*report)()
	}
	return &CorruptError{File: s.path(logExt), Pos: pos, Err: err}
}

// Verify checks the checksums, which Read does not, of the batches that Read returns for offset and maxBytes, and of
// at least one. Damage is a *CorruptError; the other errors are those of Read.
func (l *Log) Verify(offset int64, maxBytes int) error {
	slice, err := l.Read(offset, math.MaxInt, ToLogEnd, true)
	defer slice.Release()
	if err != nil || slice.Size == 0 {
		return err
	}
	buf := l.handles.chunks.get()
	defer l.handles.chunks.put(buf)
	scan := scanner{file: slice.File, pos: slice.Pos, end: slice.Pos + int64(slice.Size), buf: buf.b, verify: true}
	for scan.pos-slice.Pos < int64(min(max(maxBytes, 1), slice.Size)) {
		if err := scan.next(); err != nil {
			return slice.seg.damaged(&scan, err)
		}
	}
	return nil
}

// CheckDamage reads the whole segment in which damage was last met. It returns the damage if the segment is still part
// of the log and does have any, otherwise nil. The log is not held up meanwhile.
func (l *Log) CheckDamage() *CorruptError {
	s := l.suspicion.segment.Load()
	if s == nil {
		return nil
	}
	damage := s.damage.Load()
	if damage == nil {
		damage = s.findDamage()
	}
	l.mu.Lock() // waits for a truncation, which replaces the segments that it changes
	defer l.mu.Unlock()
	if damage == nil || !slices.Contains(*l.list.Load(), s) {
		l.suspicion.segment.CompareAndSwap(s, nil)
		return nil
	}
	s.damage.Store(damage)
	return damage
}

// findDamage returns the first entry of s with a wrong checksum or offset. A read that fails proves nothing.
func (s *segment) findDamage() *CorruptError {
	handles := s.log.handles
	file, err := handles.acquire(&s.data, s, logExt)
	if err != nil {
		return nil
	}
	defer handles.release(&s.data)
	buf := handles.chunks.get()
	defer handles.chunks.put(buf)
	scan := scanner{file: file, end: s.size.Load(), buf: buf.b, verify: true}
	if size, err := file.Size(); err == nil && size < scan.end {
		return &CorruptError{File: s.path(logExt), Pos: size, Err: io.ErrUnexpectedEOF}
	}
	for next := s.base; ; next = scan.entry.LastOffset + 1 {
		if err := scan.next(); isDamage(err) {
			return &CorruptError{File: s.path(logExt), Pos: scan.pos, Err: err}
		} else if err != nil {
			return nil
		}
		if e := &scan.entry; e.BaseOffset < next || !s.fits(e.LastOffset) {
			return &CorruptError{File: s.path(logExt), Pos: scan.at,
				Err: fmt.Errorf("%w: offset %d where %d or more is due", batch.ErrCorrupt, e.BaseOffset, next)}
		}
	}
}
