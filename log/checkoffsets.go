package log

import (
	"fmt"
	"io"

	"gregor/log/batch"
)

// CheckOffsets checks that the batches with the offsets in [from, to), and their neighbours, ascend and lie within
// their segments. No checksum covers a base offset, and to a caller of Read a wrong one looks like a gap that
// compaction has left. Damage is reported as by Verify. Offsets outside the local log are ignored.
func (l *Log) CheckOffsets(from, to int64) error {
	for {
		list := l.list.Load()
		if err := l.checkOffsets(*list, from, to); err == nil || !l.changedSince(list) {
			return err
		}
	}
}

func (l *Log) checkOffsets(list segments, from, to int64) error {
	if l.closed.Load() {
		return ErrClosed
	}
	end := l.bound(ToLogEnd)
	for i := max(list.find(from), 0); i < len(list) && list[i].base < min(to, end.offset); i++ {
		s, limit := list[i], end
		if s.base != end.segment {
			limit.pos = s.size.Load()
		}
		if i+1 < len(list) {
			limit.offset = list[i+1].base
		}
		if err := s.checkOffsets(from, to, limit); err != nil {
			return err
		}
	}
	return nil
}

// checkOffsets is CheckOffsets for a segment that ends at the offset and the position of limit.
func (s *segment) checkOffsets(from, to int64, limit mark) error {
	if err := s.ensure(); err != nil {
		return err
	}
	handles := s.log.handles
	file, err := handles.acquire(&s.data, s, logExt)
	if err != nil {
		return err
	}
	defer handles.release(&s.data)
	buf := handles.blocks.get()
	defer handles.blocks.put(buf)
	scan, next := scanner{file: file, end: limit.pos, buf: buf.b}, s.base
	for err = s.startScan(&scan, from-1); err == nil; err = scan.next() {
		e := &scan.entry
		deleted := max(next, e.LastOffset) < s.log.StartOffset()
		if !deleted && (e.BaseOffset < next || e.LastOffset >= limit.offset) {
			return s.corrupt(scan.at, fmt.Errorf("%w: offsets %d to %d where only %d to %d can be", batch.ErrCorrupt,
				e.BaseOffset, e.LastOffset, next, limit.offset-1))
		}
		if next >= to { // an offset that is too high shows only in the batch after it
			return nil
		}
		next = e.LastOffset + 1
	}
	if err == io.EOF {
		return nil
	}
	return s.damaged(&scan, err)
}
