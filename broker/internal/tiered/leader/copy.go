package leader

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"time"

	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/plan"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/limits/backoff"
)

const (
	// maxLeftovers is how many failed attempts may wait for their deletion, so that an outage does not pile them up.
	maxLeftovers = 4
	// finishRetry is the delay before the record of a complete copy is offered again.
	finishRetry = 250 * time.Millisecond
)

// ErrLeftovers means that Delete has to succeed before the next copy.
var ErrLeftovers = errors.New("earlier attempts to copy have failed, and their objects are not deleted yet")

// Copy copies the next segment, and reports whether there was one. Copies that the metadata has lost come first.
func (s *Session) Copy(ctx context.Context) (copied bool, err error) {
	if !s.Claimed() {
		return false, nil
	}
	if s.searchDue() {
		err = s.searchStore(ctx)
		return err == nil, err
	}
	a := attempt{Session: s, ctx: ctx}
	defer a.end()
	err = s.change(ctx, a.start)
	if err == nil && a.resumes {
		err = s.resume(ctx, a.partition, a.segment)
		return err == nil, err
	}
	if err != nil || a.source == nil {
		return false, err
	}
	if err = a.upload(); err == nil {
		err = a.finish()
	}
	if err != nil {
		a.discard()
		return false, fmt.Errorf("copying offsets %d to %d: %w", a.segment.Start, a.segment.End, err)
	}
	s.shared.CopiedSegments.Add(1)
	s.shared.CopiedBytes.Add(int64(a.segment.Size))
	s.shared.Logger.Info("segment copied to the store", "topic", a.partition.Topic, "partition", a.partition.Index,
		"first_offset", a.segment.Start, "last_offset", a.segment.End, "bytes", a.segment.Size)
	return true, nil
}

// CopyAgain gives up a finished segment that the store has lost, if this log still has all its records. It reports
// whether the segment is no longer listed.
func (s *Session) CopyAgain(ctx context.Context, lost segments.Segment, cause error) bool {
	return s.Claimed() && s.change(ctx, func(state *plan.State) ([]segments.Record, error) {
		p := state.Remote.Partition
		if !state.Remote.IsFinished(lost) {
			return nil, nil
		}
		if !state.Copy || max(lost.Start, state.Start) < state.LocalStart {
			return nil, cause
		}
		s.shared.Logger.Error("the store has lost a segment, which is copied again; check its lifecycle rules",
			"topic", p.Topic, "partition", p.Index, "first_offset", lost.Start, "error", cause)
		return []segments.Record{p.Update(lost, segments.DeleteStarted)}, nil
	}) == nil
}

// attempt is one copy of a segment. It is also the body of the upload.
type attempt struct {
	*Session
	ctx       context.Context
	partition segments.Partition
	segment   segments.Segment
	source    Export
	resumes   bool  // the segment is that of an earlier attempt
	readErr   error // a store may not wrap it
}

func (a *attempt) start(state *plan.State) ([]segments.Record, error) {
	a.partition = state.Remote.Partition
	if a.segment, a.resumes = a.nextToResume(state); a.resumes {
		return nil, nil
	}
	backlog := state.Backlog()
	if !backlog.Ready {
		return nil, nil
	}
	if a.leftovers(state.Remote) >= maxLeftovers {
		return nil, ErrLeftovers
	}
	source, err := a.log.Export(backlog.From)
	if err != nil {
		return nil, err
	}
	e := source.Extent()
	a.source = source
	a.segment = segments.Segment{
		Start: e.Start, End: e.Next - 1, Size: int32(e.Bytes), MaxTimestamp: state.Now, CopiedAt: uint32(state.Now / 1000),
	}
	_, _ = rand.Read(a.segment.ID[:]) // never fails
	a.segment.SetEpochs(state.Lineage.Between(a.segment.Start, a.segment.End))
	a.setCopying(a.segment.ID)
	return []segments.Record{a.partition.Started(a.segment)}, nil
}

func (a *attempt) end() {
	a.setCopying([16]byte{})
	if a.source != nil {
		_ = a.source.Close() // it has only read
	}
}

func (s *Session) setCopying(id [16]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.copying = id
}

// check ends a copy that the next leader has given up, or may have. Its objects would appear after their deletion.
func (a *attempt) check() error {
	known := a.journal.Known()
	if time.Since(known.At) > a.shared.Settle/4 {
		var err error
		if known.Set, err = a.journal.Load(a.ctx); err != nil {
			return err
		}
	}
	if !known.Set.Copying(a.segment.ID) {
		return ErrEnded
	}
	return a.log.Err()
}

func (a *attempt) Read(p []byte) (n int, err error) {
	allowed, err := a.shared.Pace(a.ctx, min(len(p), int(a.segment.Size)))
	if err = cmp.Or(err, a.check()); err == nil {
		n, err = a.source.Read(p[:allowed])
	}
	if err != io.EOF {
		a.readErr = err
	}
	return n, err
}

func (a *attempt) upload() error {
	s, name := &a.segment, a.partition.Name(a.segment)
	if err := a.shared.Store.Put(a.ctx, name.Log(), a, int64(s.Size)); err != nil {
		return cmp.Or(a.readErr, err)
	}
	e, err := a.source.Finish()
	if err = cmp.Or(a.check(), err); err != nil {
		return err
	}
	s.MaxTimestamp, s.LastBatchCRC, s.TxnIndexEmpty = e.MaxTimestamp, e.LastBatchCRC, len(e.TxnIndex) == 0
	described := layout.Segment{
		Name: name, EndOffset: s.End, MaxTimestamp: s.MaxTimestamp, BrokerID: a.shared.Broker,
		EventTimestamp: int64(s.CopiedAt) * 1000, LeaderEpochs: map[int32]int64{},
	}
	for _, epoch := range s.Epochs() {
		described.LeaderEpochs[epoch.Epoch] = epoch.Start
	}
	return layout.Complete(a.ctx, a.shared.Store, described, int64(s.Size), layout.Indexes{
		Offset: e.OffsetIndex, Timestamp: e.TimeIndex, ProducerSnapshot: e.Snapshot, LeaderEpoch: e.Epochs,
		Transaction: e.TxnIndex,
	})
}

// finish insists for a while, so that a change of the coordinator does not waste the upload.
func (a *attempt) finish() error {
	a.segment.State = segments.CopyFinished
	for began := time.Now(); ; {
		err := a.change(a.ctx, func(state *plan.State) ([]segments.Record, error) {
			switch {
			case state.Remote.IsFinished(a.segment):
				return nil, nil
			case !state.Remote.Copying(a.segment.ID):
				return nil, ErrEnded
			}
			a.segment.CopiedAt = uint32(state.Now / 1000)
			return a.partition.History(a.segment), nil
		})
		if err == nil || errors.Is(err, ErrEnded) || time.Since(began) > a.shared.Settle/4 {
			return err
		}
		if err := cmp.Or(a.log.Err(), backoff.Sleep(a.ctx, finishRetry)); err != nil {
			return err
		}
	}
}

// discard deletes the objects if their record has been given up. That is the job of Delete, which may have completed
// it while this process was suspended.
func (a *attempt) discard() {
	if remote, _ := a.journal.Load(a.ctx); !remote.Copying(a.segment.ID) && !remote.IsFinished(a.segment) {
		_ = a.deleteObjects(a.ctx, a.partition.Name(a.segment)) // the copy's own error says more
	}
}
