package refill

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/meta"
	"gregor/log"
	"gregor/log/logdir"
)

// NotConnected is the reason of the loss in a log that cannot be continued from its backup. It is stored with the loss,
// and gregor repair finds such a log by it.
const NotConnected = "the backup has them; to use it, stop the broker and run gregor repair with its --config"

// CatchUpOldCopies continues those of the logs that end below their backup although they show no loss, as in a log
// directory that was put back from a snapshot. They must have no other replica, and not be in use yet. It uses the store
// only if there are any, and then waits for it rather than let them use offsets again.
func (r *Refiller) CatchUpOldCopies(ctx context.Context, logs []logdir.Spec) error {
	short, err := r.findShort(ctx, logs)
	short = slices.DeleteFunc(short, func(t target) bool { return len(t.log.Losses()) > 0 }) // AtStart has done its best
	if len(short) == 0 {
		return err
	}
	r.Logger.Warn("logs end below their backup, and get the rest from the bucket; "+giveUpAdvice, "partitions", len(short))
	ctx, store, cancel := r.patient(ctx, func(time.Duration) bool { return false })
	defer cancel()
	s, err := r.openKnown(ctx, store)
	if err != nil {
		return short[0].cannotContinue(err)
	}
	var workers errgroup.Group
	workers.SetLimit(parallel)
	for _, t := range short {
		if stored := s.Partitions[partitionOf(t.Spec)]; !stored.Excluded && t.log.EndOffset() < stored.To {
			workers.Go(func() error { return r.catchUpOldCopy(ctx, s, t, stored.To) })
		}
	}
	return workers.Wait()
}

const giveUpAdvice = "to give those records up and use their offsets again, add --set gregor.remote.backup=false"

func (t target) cannotContinue(cause error) error {
	return fmt.Errorf("%s ends below its backup, which cannot be read: %w; %s", t.TopicPartition, cause, giveUpAdvice)
}

// findShort returns the logs that end below their backup, as the metadata knows it.
func (r *Refiller) findShort(ctx context.Context, logs []logdir.Spec) (short []target, _ error) {
	if len(logs) == 0 {
		return nil, nil
	}
	ends, err := backup.ReadEnds(ctx, r.Tree)
	for _, id := range logs {
		dir, found := r.Dirs.Get(id.TopicPartition)
		if found && dir.Log() != nil && replica.SameID(dir.TopicID(), id.TopicID) &&
			dir.Log().EndOffset() < ends.Of(id.TopicID, id.Partition) {
			short = append(short, target{Spec: id, log: dir.Log()})
		}
	}
	return short, err
}

func partitionOf(id logdir.Spec) backup.Partition {
	return backup.Partition{Topic: id.Topic, TopicID: controller.FormatID(id.TopicID), Index: id.Partition}
}

// openKnown returns a source without partitions if the metadata is an old copy too. The whole cluster has then been
// rolled back, and its controller leaves the backup alone.
func (r *Refiller) openKnown(ctx context.Context, store objectstore.Store) (source, error) {
	s, err := r.open(ctx, store)
	if err != nil {
		return s, err
	}
	known, err := s.IsKnownTo(ctx, r.Tree)
	if !known {
		s.Backup = new(backup.Backup)
	}
	return s, err
}

// catchUpOldCopy only appends to a log with records, because if it differs from the backup, nothing else may have them.
func (r *Refiller) catchUpOldCopy(ctx context.Context, s source, t target, storedEnd int64) error {
	if t.log.EndOffset() == 0 && !r.mayLackUnsynced(s, t) {
		return r.fillLost(ctx, s, t)
	}
	defer r.warnIfSkipped(t, storedEnd)
	t.follower = t.log.Follow(math.MaxInt32)
	start := t.log.StartOffset()
	isEmpty := start == t.log.EndOffset()
	p, err := s.plan(ctx, t)
	if err == nil {
		err = extend(ctx, s, t, p)
	}
	if isEmpty && errors.Is(err, errNoPrefix) {
		// The log's own start may be the only record of the last trim.
		err = r.replace(ctx, s, t, p, func(l *log.Log) error { return l.MoveStart(start) })
	}
	if err == nil { // only now is it known that the backup's trims were of these records
		err = r.followStart(t, p)
	}
	if ctx.Err() != nil {
		return fmt.Errorf("%s ends below its backup, and reading the rest was interrupted; check the store, and start "+
			"the broker again: %w", t.TopicPartition, ctx.Err())
	}
	if err != nil {
		r.Logger.Error("an old copy of a log cannot be continued from the bucket", "partition", t.TopicPartition.String(),
			"error", err)
		return t.passOver(storedEnd, NotConnected)
	}
	r.logFilled(s, t, p)
	if r.mayLackUnsynced(s, t) {
		return nil
	}
	if err := t.passOver(storedEnd, "the log was an old copy, and its backup ends there"); err != nil {
		return err
	}
	return s.endTransactions(t.log, p)
}

// mayLackUnsynced reports whether a power cut can have shortened a log, which is then no damage. The last run knows of
// one after which the syncs were turned on. It does not know of every other, such as one before a disk was absent.
func (r *Refiller) mayLackUnsynced(s source, t target) bool {
	if r.LastRun.PowerCut(t.TopicPartition, r.BootID) {
		return true
	}
	keys, err := s.Tree.Config(meta.TopicConfigPath(t.Topic))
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
	if err := lostend.Skip(t.log, t.follower, lostend.Beyond(storedEnd)); err != nil {
		return err
	}
	return t.log.Flush()
}
