package log

import (
	"io"

	"gregor/log/vfs"
)

// changedSince reports whether list has been replaced, so that a failed read may have raced with a truncation or a
// deletion and should be retried. It takes Log.mu, so readers call it only after a failure.
func (l *Log) changedSince(list *segments) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.list.Load() != list
}

// slice returns the batches of one segment, from the one that holds check.offset up to bound.
func (list segments) slice(turns readTurns, check readCheck, bound logPosition) (Slice, error) {
	if check.offset >= bound.offset {
		return Slice{}, nil
	}
	// If compaction has removed the end of a segment, the read continues in the next one.
	for i := max(list.find(check.offset), 0); i < len(list) && list[i].base <= bound.segment; i++ {
		check.segment, check.limit = list[i], list.limit(i)
		s, err := list[i].slice(turns, check, bound)
		if err != nil || s.Size > 0 {
			s.Older = list[i].base < bound.segment
			s.readableEnd = min(check.limit, bound.offset)
			return s, err
		}
	}
	return Slice{}, nil
}

// endBelow returns the file position in s at which a read up to bound ends.
func (s *segment) endBelow(bound logPosition, file vfs.File) (int64, error) {
	end := s.size.Load()
	switch {
	case bound.segment != s.base:
		return end, nil
	case bound.pos == unknownPos:
		at, err := s.searchForOffset(file, bound.offset, end)
		if err == io.EOF {
			return end, nil
		}
		return at.pos, err
	}
	return bound.pos, nil
}

// slice returns the part of s from the batch that holds check.offset up to bound, or an empty slice.
func (s *segment) slice(turns readTurns, check readCheck, bound logPosition) (Slice, error) {
	handles := s.log.handles
	file, err := handles.acquire(&s.data, s, logExt)
	if err != nil {
		return Slice{}, err
	}
	out := Slice{File: file, handles: handles, file: &s.data, seg: s}
	file = turns.disk.File(turns.Work, file)
	if !turns.loadsFirst() {
		out.File = file
	}
	readableTo, err := s.endBelow(bound, file)
	if err != nil {
		out.Release()
		return Slice{}, err
	}
	first, end, err := s.locate(turns, file, check, readableTo)
	if err != nil || first.size == 0 {
		out.Release()
		return Slice{}, err
	}
	out.Pos, out.Size, out.Offset, out.FirstBatch = first.pos, int(end-first.pos), first.offset, first.size
	out.readable = readableTo - first.pos
	return out, nil
}

// locate returns the first batch of a slice, whose size is 0 if there is none, and the position of the slice's end.
func (s *segment) locate(
	turns readTurns, file vfs.File, check readCheck, readableTo int64,
) (first entryPosition, end int64, err error) {
	end = readableTo
	if first, err = s.searchForOffsetOrEnd(file, check.offset, end); err != nil {
		return entryPosition{}, 0, err
	}
	if loaded := turns.load(file, first, end, check.bytes); loaded < end {
		end, check.bytes = loaded, int(loaded-first.pos)
	}
	end, err = check.run(file, first, end)
	return first, end, err
}
