package delivery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/delivery/timetable"
	"gregor/broker/internal/records/produce"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol/topickey"
)

// maxWrites is how many batches of a round are written at a time.
const maxWrites = 64

// remoteTimeout is short because a repeated batch does no harm, and the partition may have another leader by then.
const remoteTimeout = 2 * time.Second

var (
	errTargetDeleted = errors.New("the target was deleted during a write")
	errTargetClosed  = errors.New("the target was closed before a write")
)

// withdrawsRound reports whether err shows that none of a round's records are in a target.
func withdrawsRound(err error) bool {
	return errors.Is(err, errTargetDeleted) || errors.Is(err, errTargetClosed)
}

// deliver writes the batches of a stored round, trying for as long as it takes.
func (s *session) deliver(ctx context.Context, r *round) error {
	s.warnOfSplitKeys(ctx, r)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stored, done := s.newStoredRound(r), make(chan struct{})
	go func() {
		defer close(done)
		shares := maps.Clone(r.shares)
		maps.DeleteFunc(shares, func(n int32, _ []timetable.Entry) bool { return slices.Contains(r.Written, n) })
		refused := s.writeAll(ctx, cancel, shares, stored, r.fresh)
		if r.fresh && len(refused) == len(r.shares) && len(refused) > 0 {
			cancel(errTargetClosed)
			return
		}
		s.writeAll(ctx, cancel, refused, stored, false)
	}()
	if err := stored.saveWrittenUntil(ctx, done); err != nil {
		cancel(err)
	}
	<-done
	return context.Cause(ctx)
}

// writeAll writes the batches of shares, and gives any final error to cancel. If they are fresh, it does not retry those
// that a closed partition refuses at the first attempt, and returns them: they are certainly not in the target.
func (s *session) writeAll(
	ctx context.Context, cancel context.CancelCauseFunc, shares map[int32][]timetable.Entry, stored *storedRound,
	fresh bool,
) (refused map[int32][]timetable.Entry) {
	var writes sync.WaitGroup
	var mu sync.Mutex // guards refused
	refused = map[int32][]timetable.Entry{}
	slots := make(chan struct{}, maxWrites)
	for n, entries := range shares {
		slots <- struct{}{}
		writes.Go(func() {
			defer func() { <-slots }()
			switch err := s.writeShare(ctx, stored, n, entries, fresh); {
			case errors.Is(err, errTargetClosed):
				mu.Lock()
				defer mu.Unlock()
				refused[n] = entries
			case err != nil:
				cancel(err)
			}
		})
	}
	writes.Wait()
	return refused
}

func (s *session) writeShare(
	ctx context.Context, stored *storedRound, n int32, entries []timetable.Entry, fresh bool,
) error {
	err := s.retry(ctx, func() error {
		start := s.partition.Log.StartOffset() // DeleteRecords also takes records out of a round that is stuck
		if deleted := func(e timetable.Entry) bool { return e.Offset < start }; slices.ContainsFunc(entries, deleted) {
			entries = slices.DeleteFunc(slices.Clone(entries), deleted)
		}
		err := s.write(ctx, stored, n, entries)
		if _, closed := errors.AsType[replica.ClosedError](err); closed && fresh {
			return errTargetClosed
		}
		fresh = false
		return err
	})
	if err == nil {
		s.countDelivered(entries)
		stored.markWritten(n)
	}
	return err
}

// write returns nil once a partition of the target has committed its batch of a round, from this attempt or any other.
func (w *worker) write(ctx context.Context, stored *storedRound, n int32, entries []timetable.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	e := w.engine
	now := e.config.Now().UnixMilli()
	in, err := stored.cover(ctx, now)
	if err != nil {
		return err
	}
	target, err := e.findTarget(ctx, in, n)
	if err != nil {
		return err
	}
	records, err := buildBatch(in, entries, target.Topic, now)
	if err != nil {
		return err
	}
	if e.mayBeForgotten(in) {
		if written, err := e.isWritten(ctx, target, in); written || err != nil {
			return err
		}
	}
	err = e.append(ctx, target, records)
	// The target recognizes a repeated batch only if it has as many records as before.
	if code := kafkaerr.Of(err); code == kerr.OutOfOrderSequenceNumber || code == kerr.InvalidProducerEpoch {
		if written, err := e.isWritten(ctx, target, in); written || err != nil {
			return err
		}
	}
	if err != nil {
		return fmt.Errorf("writing to %s: %w", target.ID(), err)
	}
	return nil
}

func (e *Engine) findTarget(ctx context.Context, in *intent, n int32) (*replica.Partition, error) {
	t := e.config.Catalog.ByName(in.Target)
	if t != nil && controller.FormatID(t.ID) == in.TargetID && t.Partition(n) != nil {
		return t.Partition(n), checkTarget(t)
	}
	switch deleted, err := e.config.Store.Deleted(ctx, in.Target, in.TargetID); {
	case err != nil:
		return nil, err
	case deleted:
		return nil, errTargetDeleted
	}
	return nil, kafkaerr.New(kerr.UnknownTopicOrPartition, "this broker does not know %s-%d yet", in.Target, n)
}

func (e *Engine) append(ctx context.Context, target *replica.Partition, records []byte) error {
	if !target.Leadership().IsLeader {
		// The leader's error code would not tell a closed partition from a write that may have succeeded.
		if err := target.CheckOpen(target.Topic.Config().Writable, topickey.WriteEnabled); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, 2*remoteTimeout)
		defer cancel()
		return produce.AppendRemote(ctx, e.config.Peers, target, records, remoteTimeout)
	}
	if err := e.config.Append(ctx, target, records); err != nil {
		return err
	}
	return flush(target)
}

func (w *worker) countDelivered(entries []timetable.Entry) {
	w.counters.delivered.Add(int64(len(entries)))
	if observe := w.engine.config.ObserveLateness; observe != nil {
		now := w.engine.config.Now()
		for _, e := range entries {
			observe(max(0, now.Sub(time.UnixMilli(e.Due))))
		}
	}
}
