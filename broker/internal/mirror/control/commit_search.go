package control

import (
	"cmp"
	"context"
	"math"

	"gregor/broker/internal/replication/wholelog"
	"gregor/broker/internal/storage/committed"
	"gregor/log"
	"gregor/log/batch"
)

// searchedOffsets is how much of a log's end a failover searches for COMMIT markers.
const searchedOffsets = 1 << 16

// commitSearch recognizes the commits of transaction version 2 (KIP-890), whose marker has the epoch after that of the
// records. Only there does an epoch name one transaction. In version 1, no log tells which transaction a marker in
// another partition has ended.
type commitSearch struct {
	wanted map[log.Producer]bool
	open   map[int64]log.Producer // by id
	found  []log.Producer
}

// searchCommits returns those of the wanted transactions that are committed between two offsets.
func searchCommits(
	ctx context.Context, l wholelog.Log, from, end int64, wanted map[log.Producer]bool,
) (_ []log.Producer, err error) {
	if len(wanted) == 0 {
		return nil, nil
	}
	s := commitSearch{wanted: wanted, open: map[int64]log.Producer{}}
	for from = max(from, l.StartOffset(), l.Skips().Move(end, -searchedOffsets)); from < end; {
		if from, err = s.readSegment(ctx, l, from, end); err != nil {
			return nil, err // a reset marker may follow what was found
		}
	}
	return s.found, nil
}

func (s *commitSearch) readSegment(ctx context.Context, l committed.Log, from, end int64) (next int64, _ error) {
	slice, err := l.Fetch(log.FetchRequest{Offset: from, MaxBytes: math.MaxInt, Limit: log.ToLogEnd, MinOne: true})
	if err != nil {
		return 0, err
	}
	defer slice.Release()
	next = math.MaxInt64 // if only a gap is left
	var start [256]byte  // holds any header, and a whole marker
	for entry, err := range slice.Headers() {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return 0, err
		}
		if entry.BaseOffset >= end {
			return end, nil
		}
		next = entry.LastOffset + 1
		if entry.TransactionalProducer < 0 {
			continue
		}
		b := start[:min(entry.Size, len(start))]
		if n, err := slice.File.ReadAt(b, entry.Pos); n < len(b) {
			return 0, err
		}
		s.visit(b)
	}
	return next, nil
}

// visit is given the start of each batch of a transaction.
func (s *commitSearch) visit(b []byte) {
	h, _ := batch.ReadHeader(b) // Slice.Headers has checked it
	switch {
	case h.ProducerID == batch.ResetProducerID:
		s.found = nil // those were the producers of a third cluster
	case !h.Control():
		s.open[h.ProducerID] = log.Producer{ID: h.ProducerID, Epoch: h.ProducerEpoch}
	default:
		p, open := s.open[h.ProducerID]
		delete(s.open, h.ProducerID)
		if !open || !s.wanted[p] || h.ProducerEpoch != p.Epoch+1 || batch.Verify(b) != nil {
			return
		}
		if marker, _ := log.ReadMarker(b); marker.Commit {
			s.found = append(s.found, p)
		}
	}
}
