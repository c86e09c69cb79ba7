package logdir_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"gregor/log"
	"gregor/log/batch"
	"gregor/log/logdir"
)

// stored is a batch of one record. No two have the same bytes.
type stored struct {
	offset int64
	key    int
	bytes  []byte
}

// promise is what a start must find of one partition. Its slices are never changed in place, so a copy stays valid.
type promise struct {
	topicID [16]byte
	// A partition that is being created or deleted has mayExist without mustExist.
	mustExist, mayExist bool
	// kept may lose its end, but nothing below acked.
	kept  []*stored
	acked int64
	// optional batches are being removed or installed. A batch in neither list must not be there.
	optional []*stored
	// mayReportLoss allows any batch to be missing, provided that the log names its offset.
	mayReportLoss bool
}

// remove makes the batches for which goes is true optional.
func (p *promise) remove(goes func(*stored) bool) {
	var kept []*stored
	p.optional = slices.Clone(p.optional)
	for _, s := range p.kept {
		if goes(s) {
			p.optional = append(p.optional, s)
		} else {
			kept = append(kept, s)
		}
	}
	p.kept = kept
}

// check compares a partition with the promise, and returns the batches that it has.
func (p *promise) check(set *logdir.Set, tp logdir.TopicPartition) ([]*stored, error) {
	part, ok := set.Get(tp)
	switch {
	case !ok && p.mustExist:
		return nil, errors.Join(errors.New("the partition is gone"), set.Offline())
	case !ok:
		return nil, nil
	case !p.mayExist:
		return nil, errors.New("the deleted partition is back")
	case part.Err() != nil:
		return nil, part.Err()
	case part.Log().Err() != nil:
		return nil, part.Log().Err()
	case part.TopicID() != p.topicID && part.TopicID() != [16]byte{}: // the broker writes a missing one again
		return nil, fmt.Errorf("the topic id is %x, want %x", part.TopicID(), p.topicID)
	case len(part.Log().Losses()) > 0 && !p.mayReportLoss:
		return nil, fmt.Errorf("a loss is reported: %v", part.Log().Losses())
	case part.MissingRecords() > 0:
		return nil, fmt.Errorf("%d records count as missing", part.MissingRecords())
	}
	found, err := p.match(part.Log())
	if err != nil {
		return nil, err
	}
	for _, s := range p.kept {
		if isReported(part.Log(), s.offset) {
			continue
		}
		if !slices.Contains(found, s) && (s.offset < p.acked || s.offset < part.Log().EndOffset()) {
			return nil, fmt.Errorf("offset %d is lost; the log has [%d, %d), and %d was acknowledged",
				s.offset, part.Log().StartOffset(), part.Log().EndOffset(), p.acked)
		}
	}
	return found, checkDerivedState(part.Log(), found)
}

func isReported(l *log.Log, offset int64) bool {
	return slices.ContainsFunc(l.Losses(), func(m log.Loss) bool {
		return m.From <= offset && (offset < m.To || m.To == log.UnknownEnd)
	})
}

// match returns the batches of a log, all of which must be known and in order.
func (p *promise) match(l *log.Log) (found []*stored, err error) {
	known := slices.Concat(p.kept, p.optional)
	err = eachBatch(l, l.StartOffset(), func(h batch.Header, b []byte) error {
		i := slices.IndexFunc(known, func(s *stored) bool { return s.offset == h.BaseOffset && bytes.Equal(s.bytes, b) })
		switch {
		case h.Count == 0: // compaction has left the header
		case i < 0:
			return fmt.Errorf("offset %d has a batch that was removed or never written: %.24q", h.BaseOffset, b[61:])
		case len(found) > 0 && found[len(found)-1].offset >= h.BaseOffset:
			return fmt.Errorf("offset %d follows %d", h.BaseOffset, found[len(found)-1].offset)
		default:
			found = append(found, known[i])
		}
		return nil
	})
	return found, err
}

// eachBatch calls visit with the batches from an offset on. The bytes are valid during the call.
func eachBatch(l *log.Log, offset int64, visit func(batch.Header, []byte) error) error {
	for offset < l.EndOffset() {
		slice, err := l.Fetch(log.FetchRequest{
			Offset: offset, MaxBytes: math.MaxInt, Limit: log.ToLogEnd, MinOne: true,
		})
		if err != nil || slice.Size == 0 {
			return err
		}
		b, err := slice.Detach()
		for err == nil && len(b) > 0 {
			var e batch.Entry
			var h batch.Header
			if e, err = batch.ReadEntry(b); err == nil && e.Size > len(b) {
				err = io.ErrUnexpectedEOF
			}
			if err == nil {
				h, err = batch.ReadHeader(b)
			}
			if err == nil {
				err = visit(h, b[:e.Size])
				offset, b = e.LastOffset+1, b[e.Size:]
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkDerivedState compares the leader epochs, the producers and the aborted transactions with the batches.
func checkDerivedState(l *log.Log, found []*stored) error {
	last := map[int64]batch.Header{} // by producer
	for _, s := range found {
		h, err := batch.ReadHeader(s.bytes)
		if err != nil {
			return err
		}
		if epoch, end, _ := l.EpochEnd(h.LeaderEpoch); epoch != h.LeaderEpoch || end <= s.offset {
			return fmt.Errorf("offset %d has epoch %d, but the log has epoch %d until %d", s.offset, h.LeaderEpoch, epoch, end)
		}
		if before, ok := last[h.ProducerID]; ok && h.Control() && !before.Control() && h.ProducerID%2 == abortsAll {
			aborted, err := l.AbortedIn(before.BaseOffset, s.offset)
			if !slices.ContainsFunc(aborted, func(a log.AbortedTxn) bool { return a.LastOffset == s.offset }) {
				return fmt.Errorf("the abort at offset %d is not among %v: %v", s.offset, aborted, err)
			}
		}
		if h.ProducerID >= 0 {
			last[h.ProducerID] = h
		}
	}
	producers := l.Producers()
	for id, h := range last {
		i := slices.IndexFunc(producers, func(p log.ProducerInfo) bool { return p.ProducerID == id })
		if i < 0 || !h.Control() && producers[i].LastSequence != h.BaseSequence ||
			(producers[i].TxnFirstOffset >= 0) != (h.Transactional() && !h.Control()) {
			return fmt.Errorf("the last batch of producer %d is %+v, but the log has %+v", id, h, producers)
		}
	}
	return nil
}
