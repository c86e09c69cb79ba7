package log

// CheckOffsets checks the offsets of the batches in [from, to) as Read does, but also if this process has written or
// checked them before. Damage is reported as by Verify. Offsets outside the local log are ignored.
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
	handles := s.log.handles
	file, err := handles.acquire(&s.data, s, logExt)
	if err != nil {
		return err
	}
	defer handles.release(&s.data)
	from = max(from, s.log.StartOffset())
	first, err := s.seekOrEnd(file, from, limit.pos)
	if err != nil || from >= to {
		return err
	}
	last, err := s.seekOrEnd(file, to, limit.pos) // passes the batches whose offsets are too low
	if err != nil {
		return err
	}
	check := readCheck{segment: s, limit: limit.offset, offset: from}
	_, err = check.scan(file, first, max(first.pos, last.pos)+1, limit.pos)
	return err
}
