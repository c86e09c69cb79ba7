package recordview

import (
	"context"
	"iter"
	"sync"

	"gregor/broker/internal/replication/wholelog"
	"gregor/broker/internal/storage/committed"
	"gregor/broker/internal/storage/keyindex"
	"gregor/log/batch"
)

// A search divides what it has to read into pieces of about pieceBytes. Those of at least minHelpedBytes are worth
// another goroutine.
const (
	pieceBytes     = 32 << 20
	minHelpedBytes = 1 << 20
)

// piece is a part of a segment that may have a match.
type piece struct {
	keyindex.Candidate
	bytes int64 // an estimate
}

// pieces returns what a search has to read of the segments, the newest first.
func (s *scan) pieces(l wholelog.Log, segments []committed.Segment) iter.Seq[piece] {
	return func(yield func(piece) bool) {
		indexes := s.server.KeyIndexes
		if s.Key == nil {
			indexes = nil // which offers each segment as a whole
		}
		for _, segment := range segments {
			if l.IsRemote(segment.From) { // it has no key index, and helpers would only wait for the store
				if !yield(piece{Candidate: keyindex.Candidate{Segment: segment}}) {
					return
				}
				continue
			}
			id := l.SegmentAt(segment.From)
			perOffset := float64(max(id.Size(), 1)) / float64(max(s.at.Skips.Count(id.Base(), segment.To), 1))
			offsets := int64(min(pieceBytes/perOffset, float64(segment.Len()))) + 1
			for c := range indexes.Candidates(l.Log, segment, s.Key) {
				for more := true; more; c.IndexBytes = 0 {
					p := piece{Candidate: c}
					p.From = max(c.From, s.at.Skips.Move(c.To, -offsets))
					p.bytes = int64(perOffset * float64(s.at.Skips.Count(p.From, p.To)))
					if !yield(p) {
						return
					}
					c.To, more = p.From, p.From > c.From
				}
			}
		}
	}
}

// search is readBackward for a search and all segments.
func (s *scan) search(l wholelog.Log, segments []committed.Segment) (more bool, err error) {
	if len(segments) > 0 && !s.mayGoOn() {
		return false, nil
	}
	var group []piece
	for p := range s.pieces(l, segments) {
		if group = append(group, p); p.bytes >= minHelpedBytes && len(group) < cap(s.server.searches) {
			continue
		}
		if more, err := s.readGroup(l, group); !more || err != nil {
			return false, err
		}
		if group = group[:0]; s.at.Next > s.at.Readable.From && !s.mayGoOn() {
			return false, nil
		}
	}
	return s.readGroup(l, group)
}

// helper reads a piece ahead of its turn, up to the first batch that has a match.
type helper struct {
	running sync.WaitGroup
	clear   int64 // the offset from which the piece has no match
	bytes   int64
	notJSON bool
}

// readGroup reads pieces in their order. While it is at the first, helpers read the others, if the broker has turns to
// spare that no other search is waiting for.
func (s *scan) readGroup(l wholelog.Log, group []piece) (more bool, err error) {
	helpers := make([]helper, len(group))
	ctx, cancel := context.WithDeadline(s.ctx, s.deadline)
	defer func() {
		cancel()
		for i := range helpers {
			s.await(&helpers[i])
		}
	}()
	budget := min(s.ScanBytes, s.turn.end) - s.scanned
	for i, p := range group {
		h, limit := &helpers[i], 2*p.bytes
		h.clear, budget = p.To, budget-limit
		if i == 0 || p.bytes < minHelpedBytes || budget < 0 {
			continue
		}
		select {
		case s.server.searches <- struct{}{}:
			h.running.Go(func() {
				defer func() { <-s.server.searches }()
				s.help(ctx, h, l, p.Segment, limit)
			})
		default:
		}
	}
	for i, p := range group {
		s.await(&helpers[i])
		s.scanned += p.IndexBytes
		p.To = helpers[i].clear
		s.at.Next = p.To
		if more, err := s.readBackward(l, p.Segment); !more || err != nil {
			return false, err
		}
	}
	return true, nil
}

func (s *scan) await(h *helper) {
	h.running.Wait()
	s.scanned += h.bytes
	s.notJSON = s.notJSON || h.notJSON
	h.bytes = 0
}

// help runs beside the scan, and so uses only those of its fields that do not change. It leaves a batch that cannot be
// read to the scan, which reports it.
func (s *scan) help(ctx context.Context, h *helper, l wholelog.Log, segment committed.Segment, maxBytes int64) {
	defer func() { _ = recover() }() // the scan meets the same batch, on a goroutine whose panics are reported
	reader := s.server.readers.Get().(*committed.Reader)
	defer s.server.readers.Put(reader)
	defer reader.Release()
	reader.Backward(l, segment, s.Isolation)
	reader.SkipOtherKeys(s.Key)
	matcher := s.matcher.Clone()
	var record batch.Record
	for reader.Rest().Len() > 0 && h.bytes < maxBytes && ctx.Err() == nil {
		reader.NextBatch()
		h.bytes = reader.Bytes()
		for reader.NextRecord(&record) {
			if s.wants(&matcher, &record) {
				return
			}
		}
		if reader.Err() != nil {
			return
		}
		h.clear, h.notJSON = reader.Rest().To, matcher.NotJSON()
	}
}
