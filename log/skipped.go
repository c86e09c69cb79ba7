package log

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"slices"

	"gregor/log/batch"
	"gregor/log/skipped"
	"gregor/log/vfs"
)

// isFiller reports whether e is a skipped.Filler. A batch that compaction has emptied keeps its timestamp.
func isFiller(e *batch.Entry) bool {
	return e.Magic == 2 && e.Size == batch.HeaderSize && e.MaxTimestamp == noTime
}

// Skips returns the ranges that restores have skipped in the local segments, and in those deleted since the log was
// opened. It reads the start of each segment with skipped.MinOffsets or more offsets, once.
//
// It relies on the rule that a skipped range begins a segment, which holds on every replica. It leaves out what cannot
// be read, and leaves it to the readers of the records to report that.
func (l *Log) Skips() skipped.Ranges {
	skips, _ := l.readSkips()
	return skips
}

// unreadSegment is a segment that may begin with skipped offsets, but could not be read.
type unreadSegment struct {
	base, next int64
	err        error
}

func (l *Log) readSkips() (skips skipped.Ranges, unread []unreadSegment) {
	end := l.EndOffset()
	if end < skipped.MinOffsets {
		return nil, nil
	}
	list := *l.list.Load()
	skips = l.deletedSkips(list[0].base)
	continues := false // the previous segment ends within a range
	for i, s := range list {
		next := min(list.limit(i), end)
		if !continues && next-s.base < skipped.MinOffsets {
			continue
		}
		head, err := s.leadingFillers()
		if err != nil {
			unread = append(unread, unreadSegment{s.base, next, err})
		}
		skip := skipped.Range{From: max(head.From, s.base), To: min(head.To, next)}
		if skip.To <= skip.From || !continues && skip.To-skip.From < skipped.MinOffsets {
			continues = false
			continue
		}
		if last := len(skips) - 1; last >= 0 && (continues || skip.From <= skips[last].To) {
			skips[last].To = max(skips[last].To, skip.To)
		} else {
			skips = append(skips, skip)
		}
		continues = !head.final
	}
	return skips, unread
}

// MayLackMarker reports whether a skipped.LossFiller follows the last record of an open transaction. The transaction
// may then have ended among the lost offsets. It fails if the result depends on what the disk cannot read.
func (l *Log) MayLackMarker(open ProducerInfo) (lacks bool, failure error) {
	if open.TxnFirstOffset < 0 || l.EndOffset()-open.TxnFirstOffset < skipped.MinOffsets {
		return false, nil // ordinary writes get no further
	}
	l.mu.Lock()
	state, _ := l.localProducers().Entry(open.ProducerID)
	l.mu.Unlock()
	last := max(state.LastOffset, open.TxnFirstOffset)
	list, end := *l.list.Load(), l.EndOffset()
	for i := list.find(last) + 1; i < len(list); i++ {
		if min(list.limit(i), end)-list[i].base < skipped.MinOffsets {
			continue
		}
		head, err := list[i].leadingFillers()
		if head.lossEnd > last {
			return true, nil
		}
		failure = cmp.Or(failure, err)
	}
	return false, failure
}

// StartFor is skipped.Ranges.StartFor for the local segments. It does not lead below the local start.
//
// It fails if the result depends on what the disk cannot read. A readable record in a later segment settles the
// result, so a bad sector does not keep the start from moving for good.
func (l *Log) StartFor(offset int64) (int64, error) {
	for {
		list := l.list.Load()
		start, err := l.startFor(offset)
		if !errors.Is(err, fs.ErrNotExist) || !l.changedSince(list) {
			return start, err
		}
	}
}

func (l *Log) startFor(offset int64) (int64, error) {
	start := l.LocalStart()
	if offset <= start {
		return offset, nil
	}
	skips, unread := l.readSkips()
	for _, s := range unread {
		if s.next <= start || s.base >= offset {
			continue
		}
		if found, _ := l.hasRecords(min(s.next, offset-1), offset); !found {
			return 0, s.err
		}
	}
	skips = slices.DeleteFunc(skips, func(skip skipped.Range) bool { return skip.To <= start })
	for i, skip := range skips {
		if skip.To >= offset {
			break
		}
		found, err := l.hasRecords(skip.To, offset)
		if err != nil {
			return 0, err
		}
		if !found { // compaction has removed them
			skips[i].To = offset
		}
	}
	return max(skips.StartFor(offset), start), nil
}

// hasRecords reports whether a batch with records overlaps [from, to). Damage counts as records, since another attempt
// would show no more. A failed read is an error only if no other segment has such a batch.
func (l *Log) hasRecords(from, to int64) (found bool, failure error) {
	list := *l.list.Load()
	for i := max(list.find(from), 0); i < len(list) && list[i].base < to; i++ {
		err := list[i].scan(max(from, list[i].base), logPosition{offset: to}, func(scan *scanner, _ vfs.File) (bool, error) {
			found = scan.entry.Magic < 2 || scan.entry.Size > batch.HeaderSize
			return !found, nil
		})
		if _, damaged := errors.AsType[*CorruptError](err); found || damaged {
			return true, nil
		}
		failure = cmp.Or(failure, err)
	}
	return false, failure
}

// fillers are the offsets that the fillers at the start of a segment span.
type fillers struct {
	skipped.Range
	lossEnd int64 // the offset after the last skipped.LossFiller among them, or 0
	size    int64 // of the segment when it was read
	final   bool  // something else follows them, so appends cannot change the range
}

// leadingFillers reads the file only if the cached result may be outdated. Damage ends the fillers. After a
// failed read, it returns those that it has found so far.
func (s *segment) leadingFillers() (fillers, error) {
	size := s.size.Load()
	if cached := s.fillers.Load(); cached != nil && (cached.final || cached.size == size) {
		return *cached, nil
	}
	handles := s.log.handles
	file, err := handles.acquire(&s.data, s, logExt)
	if err != nil {
		return fillers{}, err
	}
	defer handles.release(&s.data)
	buf := handles.blocks.get()
	defer handles.blocks.put(buf)
	scan := scanner{file: file, end: size, buf: buf.b}
	found := fillers{size: size}
	for err = scan.next(); err == nil && isFiller(&scan.entry); err = scan.next() {
		if scan.at == 0 {
			found.From = scan.entry.BaseOffset
		}
		found.To = scan.entry.LastOffset + 1
		header, err := scan.header()
		if err != nil {
			return fillers{}, s.damaged(&scan, err)
		}
		if skipped.IsLoss(header) {
			found.lossEnd = found.To
		}
	}
	found.final = err != io.EOF
	switch {
	case err == nil || err == io.EOF:
		s.fillers.Store(&found)
	case !isDamage(err):
		return found, s.damaged(&scan, err)
	}
	return found, nil
}

// formerSkips are the ranges that a log had before it last deleted segments.
type formerSkips struct {
	skips       skipped.Ranges
	truncations int64 // after another truncation, the offsets may have records
}

// rememberSkips is called before segments are deleted, because the records that a group has lost are counted afterwards.
func (l *Log) rememberSkips() {
	truncations := l.truncations.Load()
	if skips := l.Skips(); skips != nil {
		l.formerSkips.Store(&formerSkips{skips, truncations})
	}
}

// deletedSkips returns a copy of the remembered ranges that begin below the first segment.
func (l *Log) deletedSkips(firstBase int64) (skips skipped.Ranges) {
	former := l.formerSkips.Load()
	if former == nil || former.truncations != l.truncations.Load() {
		return nil
	}
	for _, skip := range former.skips {
		if skip.From < firstBase {
			skips = append(skips, skip)
		}
	}
	return skips
}
