package refill

import (
	"context"
	"fmt"
	"math"
	"time"

	"golang.org/x/sync/errgroup"

	"gregor/broker/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/backup"
	"gregor/broker/internal/tiered/seed"
	"gregor/broker/meta"
	"gregor/log"
	"gregor/log/logdir"
)

// CatchUpOldCopies continues those of the logs that end below their backup although they show no loss, as in a log
// directory that was put back from a snapshot. They must have no other replica, and not be in use yet. Nothing hints at
// a loss, so a store that fails does not hold up the start.
func (r *Refiller) CatchUpOldCopies(ctx context.Context, logs []logdir.Spec) error {
	if len(logs) == 0 || !backup.WasMade(ctx, r.Tree) {
		return nil
	}
	s, err := r.openKnown(ctx)
	if err != nil {
		r.Logger.Warn("the logs cannot be compared with the backup; if a log directory is an old copy, stop this broker "+
			"until the store works", "error", err)
		return ctx.Err()
	}
	reading, store, cancel := r.patient(ctx, func(outage time.Duration) bool { return outage >= startPatience })
	defer cancel()
	s.store = store
	var workers errgroup.Group
	workers.SetLimit(parallel)
	for _, id := range logs {
		dir, found := r.Dirs.Get(id.TopicPartition)
		if !found || dir.Log() == nil || !replica.SameID(dir.TopicID(), id.TopicID) || len(dir.Log().Losses()) > 0 {
			continue
		}
		stored := s.Partitions[partitionOf(id)]
		if !stored.Excluded && dir.Log().EndOffset() < stored.To {
			workers.Go(func() error { return r.catchUpOldCopy(reading, s, target{Spec: id, log: dir.Log()}, stored.To) })
		}
	}
	return workers.Wait()
}

func partitionOf(id logdir.Spec) backup.Partition {
	return backup.Partition{Topic: id.Topic, TopicID: controller.FormatID(id.TopicID), Index: id.Partition}
}

// openKnown returns a source without partitions if the metadata is an old copy too. The whole cluster has then been
// rolled back, and its controller leaves the backup alone.
func (r *Refiller) openKnown(ctx context.Context) (source, error) {
	ctx, cancel := context.WithTimeout(ctx, startPatience)
	defer cancel()
	s, err := r.open(ctx, r.Store)
	if err != nil {
		return s, err
	}
	known, err := s.IsKnownTo(ctx, r.Tree)
	if !known {
		s.Backup = new(backup.Backup)
	}
	return s, err
}

// catchUpOldCopy only appends, because a log that differs from the backup may have records that nothing else has.
func (r *Refiller) catchUpOldCopy(ctx context.Context, s source, t target, storedEnd int64) error {
	if t.log.EndOffset() == 0 {
		return r.fillLost(ctx, s, t)
	}
	t.follower = t.log.Follow(math.MaxInt32)
	p, err := s.plan(ctx, t)
	if err == nil {
		err = extend(ctx, s, t, p)
	}
	if ctx.Err() != nil {
		return fmt.Errorf("%s ends below its backup, and reading the rest was interrupted; check the store, and start "+
			"the broker again: %w", t.TopicPartition, ctx.Err())
	}
	if err != nil {
		r.Logger.Error("an old copy of a log cannot be continued from the bucket", "partition", t.TopicPartition.String(),
			"error", err)
		return t.passOver(storedEnd, "the backup has them; to use it, stop the broker and move this log's directory away")
	}
	r.logFilled(s, t, p)
	if r.syncsLate(s, t.Topic) {
		return nil
	}
	if err := t.passOver(storedEnd, "the log was an old copy, and its backup ends there"); err != nil {
		return err
	}
	return s.endTransactions(t.log, p)
}

// syncsLate reports whether any power cut can shorten the logs of a topic, which is then no damage.
func (r *Refiller) syncsLate(s source, topic string) bool {
	keys, err := s.Tree.Config(meta.TopicConfigPath(topic))
	if err != nil {
		return false
	}
	conf, err := replica.EffectiveConfig(r.Settings(), keys)
	return err == nil && conf.FlushMessages > 1
}

// passOver reports a loss at the end of the log, and continues it beyond all offsets that consumers may have seen.
func (t target) passOver(storedEnd int64, reason string) error {
	if err := t.log.ReportLoss(log.Loss{From: t.log.EndOffset(), To: log.UnknownEnd, Reason: reason}); err != nil {
		return err
	}
	if err := seed.SkipTo(t.log, t.follower, storedEnd+reserve(storedEnd)); err != nil {
		return err
	}
	return t.log.Flush()
}
