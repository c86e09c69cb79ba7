package refill

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/backup/seed"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/logdir"
)

const (
	// pendingNode, followed by a broker's id, exists while that broker has created logs that are not filled yet. After a
	// crash, nothing else would tell them from logs that never had a record.
	pendingNode = "/gregor/refill-"
	// startPatience is how long a start waits for the store if the losses are on record, so that the next can try again.
	startPatience = 10 * time.Second
)

// AtStart fills those of the logs that are gone or have losses. They must have no other replica, and not be in use yet.
// It uses the store only if there are any, and then waits for it rather than let a partition begin again at offset 0.
func (r *Refiller) AtStart(ctx context.Context, logs []logdir.Spec) error {
	node := fmt.Sprint(pendingNode, r.Dirs.BrokerID())
	_, _, err := r.Tree.Get(ctx, node)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	interrupted := err == nil
	missing, suspect := r.findSuspects(logs, interrupted)
	if !interrupted && len(missing) == 0 {
		return r.fillDamaged(ctx, suspect)
	}
	if err := metatree.Ensure(ctx, r.Tree, node, nil); err != nil {
		return err
	}
	r.Logger.Warn("partitions are in no log directory, and get what the bucket has; if log.dirs lacks a directory, stop "+
		"and add it", "partitions", len(missing))
	if _, err := r.Dirs.Create(missing...); err != nil {
		return err
	}
	if err := r.fillAll(ctx, append(suspect, missing...), math.MaxInt64); err != nil {
		return cannotFill(err)
	}
	return r.Tree.Multi(ctx, meta.DeleteOp(node, meta.AnyVersion))
}

func cannotFill(cause error) error {
	return fmt.Errorf("logs are gone, and cannot be read from the bucket: %w; to begin them empty, add --set %s=false",
		cause, config.RemoteBackup.Name())
}

// NotBackedUp returns those of the missing logs that the newest moment lacks. The settings cannot tell: the store may
// keep another scope, and a topic may be newer than the backup. Like AtStart, it waits for the store.
func (r *Refiller) NotBackedUp(ctx context.Context, missing []logdir.Spec) ([]logdir.Spec, error) {
	ctx, store, cancel := r.patient(ctx, func(time.Duration) bool { return false })
	defer cancel()
	s, err := r.open(ctx, store)
	if err != nil {
		return nil, cannotFill(err)
	}
	if s.Moment == nil {
		return missing, nil
	}
	return slices.DeleteFunc(slices.Clone(missing), func(id logdir.Spec) bool {
		stored, found := s.Partitions[partitionOf(id)]
		// A moment deliberately omits the logs of some internal topics.
		return found && !stored.Excluded || systemtopic.Named(id.Topic) != nil
	}), nil
}

// fillDamaged goes on without the store, unless a log would then use offsets again that the backup has.
func (r *Refiller) fillDamaged(ctx context.Context, logs []logdir.Spec) error {
	short, err := r.findShort(ctx, logs)
	if err != nil {
		return err
	}
	if len(short) == 0 {
		if err := r.fillAll(ctx, logs, startPatience); err != nil {
			r.Logger.Error("missing offsets cannot be read from the bucket; the next start tries again", "error", err)
		}
		return ctx.Err()
	}
	if err := r.fillAll(ctx, logs, math.MaxInt64); err != nil {
		return short[0].cannotContinue(err)
	}
	return nil
}

func (r *Refiller) findSuspects(logs []logdir.Spec, interrupted bool) (missing, suspect []logdir.Spec) {
	for _, id := range logs {
		switch dir, found := r.Dirs.Get(id.TopicPartition); {
		case !found && r.Dirs.Offline() == nil:
			missing = append(missing, id)
		case !found || dir.Log() == nil || !replica.SameID(dir.TopicID(), id.TopicID):
		case len(dir.Log().Losses()) > 0, interrupted && dir.Log().EndOffset() == 0:
			suspect = append(suspect, id)
		}
	}
	return missing, suspect
}

func (r *Refiller) fillAll(ctx context.Context, logs []logdir.Spec, patience time.Duration) error {
	if len(logs) == 0 {
		return nil
	}
	ctx, store, cancel := r.patient(ctx, func(outage time.Duration) bool { return outage >= patience })
	defer cancel()
	r.Logger.Info("looking in the bucket for records that this broker has lost", "partitions", len(logs))
	s, err := r.open(ctx, store)
	if err != nil {
		return err
	}
	var workers errgroup.Group
	workers.SetLimit(parallel)
	for _, id := range logs {
		dir, found := r.Dirs.Get(id.TopicPartition)
		if !found || dir.Log() == nil {
			continue
		}
		workers.Go(func() error { return r.fillLost(ctx, s, target{Spec: id, log: dir.Log()}) })
	}
	return workers.Wait()
}

// fillLost leaves a log that cannot be filled with a loss on record, so that it does not keep the others from starting.
func (r *Refiller) fillLost(ctx context.Context, s source, t target) error {
	if t.Topic == systemtopic.RemoteMetadata && s.Moment != nil { // the leaders find their segments in the bucket again
		return t.log.AcceptLosses()
	}
	p, err := s.plan(ctx, t)
	if p != nil {
		defer r.warnIfSkipped(t, max(p.End, t.log.EndOffset()))
	}
	if err == nil && makesUpFor(p, t.log) {
		if p.Segments == nil { // otherwise the leader inherits the start from __remote_log_metadata
			p.Start = max(p.Start, min(t.log.StartOffset(), t.log.FirstMissing(0)))
		}
		t.follower = t.log.Follow(math.MaxInt32)
		if err = r.replace(ctx, s, t, p, func(l *log.Log) error { return s.complete(l, t, p) }); err == nil {
			r.logFilled(s, t, p)
		}
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	r.Logger.Error("lost records cannot be read from the bucket; the next start tries again",
		"partition", t.TopicPartition.String(), "error", err)
	if t.log.EndOffset() > 0 {
		return nil
	}
	if p.End == 0 {
		return err
	}
	return skip(t.log, lostend.Beyond(p.End), "the log was gone, and could not be read from the bucket")
}

// complete continues l, which has the records of a plan, with what is known of the rest of the old log.
func (s source) complete(l *log.Log, old target, p *seed.Plan) (err error) {
	end := old.log.EndOffset()
	switch {
	case end >= p.End:
		err = copyRest(l, old.log)
		if end == p.End || old.log.FirstMissing(end-1) != end-1 {
			return err // the old log has its newest records
		}
	default:
		err = passUnknownEnd(l, old.log)
	}
	if err != nil {
		return err
	}
	return s.endTransactions(l, p)
}

// endTransactions makes up for lost markers. A transaction would stay open for ever, or end with its producer's next.
func (s source) endTransactions(l *log.Log, p *seed.Plan) error {
	var committing []int64
	if p.Stored != nil && !slices.Contains(s.Moment.Behind, p.Partition) {
		committing = s.Moment.Committing
	}
	epoch, _ := l.LatestEpoch()
	if err := l.Lead(epoch, log.NoLimit); err != nil {
		return err
	}
	return seed.EndTransactions(l, epoch, committing)
}

// passUnknownEnd leaves out the offsets that consumers may have seen, or else they would skip new records.
func passUnknownEnd(l, old *log.Log) error {
	const reason = "the log was gone, and its backup ends there"
	end := l.EndOffset()
	if err := old.ReportLoss(log.Loss{From: end, To: log.UnknownEnd, Reason: reason}); err != nil {
		return err
	}
	return lostend.Skip(l, l.Follow(math.MaxInt32), lostend.Beyond(end))
}

// hasLostAll reports whether a log has no record on the disk that a plan could overwrite.
func hasLostAll(l *log.Log) bool {
	return l.Size() <= batch.HeaderSize && l.FirstMissing(l.EndOffset()-1) < l.EndOffset() // see log.Log.SkipLostEnd
}

// makesUpFor reports whether a plan has offsets that a log has lost, and may replace all that precedes them.
func makesUpFor(p *seed.Plan, l *log.Log) bool {
	lost := l.FirstMissing(0)
	switch {
	case l.EndOffset() == 0:
		return p.End > 0
	case p.Stored != nil && lost < p.End && hasLostAll(l):
		return true
	case min(lost, l.EndOffset()) >= p.End, p.Start > max(lost, l.StartOffset()):
		return false
	case l.CleanBelow() > p.End: // the tombstones that follow the plan may be gone
		return false
	}
	// Records that were written after a loss of unknown extent may have the offsets of the plan's.
	if slices.ContainsFunc(l.Losses(), func(m log.Loss) bool {
		return m.To == log.UnknownEnd && m.From < min(p.End, l.EndOffset())
	}) {
		return false
	}
	if p.End > l.EndOffset() || l.FirstMissing(p.End-1) == p.End-1 {
		return true
	}
	stored := p.Extents(p.End - 1)
	if len(stored) == 0 {
		return false
	}
	same, _ := extents.EndsWith(l, p.End, stored[0].Last)
	return same
}
