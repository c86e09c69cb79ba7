package ledger

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/integrity/setaside"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/logend"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/limits/backoff"
	"gregor/internal/meta"
	"gregor/log"
	"gregor/log/logdir"
)

// A node that has run as a single broker has written under leader epochs that its cluster gives to other leaders, so
// equal epochs do not prove equal records. The metadata of that single broker tells which epochs these are.

const (
	ranAlone = "this node may have written these records as a single broker, outside its cluster"
	// waitForOthers is how long a start waits for another electable replica, as an unverified replica does.
	waitForOthers = 10 * time.Second
)

// outsideWrite is a log that has records of a single broker's leader epochs.
type outsideWrite struct {
	dir  *logdir.Partition
	from int64 // the offset of the first
}

// findOutsideWrites compares the logs with the topics of the single broker.
func (l *Ledger) findOutsideWrites(single []controller.Topic) (found []outsideWrite) {
	for _, t := range single {
		for n, p := range t.Partitions {
			dir, ok := l.dirs.Get(logdir.TopicPartition{Topic: t.Name, Partition: int32(n)})
			if !ok || dir.Log() == nil {
				continue // a missing or damaged log is copied from the leader anyway
			}
			// The single broker began above the log's last epoch, and each later epoch has changed the state once.
			first := p.LeaderEpoch - p.Version
			from, to := endOfEpoch(dir.Log(), first-1), endOfEpoch(dir.Log(), p.LeaderEpoch)
			if from < to {
				found = append(found, outsideWrite{dir, from})
			}
		}
	}
	return found
}

// endOfEpoch returns the first offset that has a later leader epoch, or the log end.
func endOfEpoch(l *log.Log, epoch int32) int64 {
	if epoch < 0 {
		return l.StartOffset()
	}
	if _, end, ok := l.EpochEnd(epoch); ok {
		return max(end, l.StartOffset())
	}
	return l.EndOffset()
}

// reviewOutsideWrites settles each log that a single broker has written to. It may be repeated after a crash.
func (l *Ledger) reviewOutsideWrites(ctx context.Context, control *controller.Controller, single []controller.Topic) error {
	left := l.findOutsideWrites(single)
	deadline := time.Now().Add(waitForOthers)
	for len(left) > 0 {
		var err error
		if left, err = l.settleAll(ctx, control, left, time.Now().Before(deadline)); err != nil || len(left) == 0 {
			return err
		}
		if err := backoff.Sleep(ctx, retryInterval); err != nil {
			return err
		}
	}
	return nil
}

// settleAll returns the logs that need another attempt.
func (l *Ledger) settleAll(
	ctx context.Context, control *controller.Controller, writes []outsideWrite, mayWait bool,
) (left []outsideWrite, err error) {
	if err := metatree.Sync(ctx, l.config.Tree); err != nil {
		return nil, err
	}
	brokers, err := control.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	topics, err := control.Load(ctx)
	if err != nil {
		return nil, err
	}
	named := byName(topics)
	for _, w := range writes {
		t, n := named[w.dir.ID().Topic], int(w.dir.ID().Partition)
		if t == nil || t.Deleting || !replica.SameID(w.dir.TopicID(), t.ID) || n >= len(t.Partitions) {
			continue // judge decides about a log that belongs to no partition
		}
		p := t.Partitions[n]
		if slices.Equal(p.Replicas, []int32{l.config.NodeID}) {
			continue // there is no other history
		}
		others := slices.DeleteFunc(slices.Concat(p.ISR, p.ELR), func(id int32) bool { return id == l.config.NodeID })
		otherRuns := slices.ContainsFunc(others, func(id int32) bool {
			_, registered := brokers[id]
			return registered
		})
		switch {
		case !election.Electable(p, l.config.NodeID), otherRuns:
			err = l.giveUp(ctx, w, t, p)
		case len(others) > 0 && len(w.dir.Log().Losses()) > 0: // it must not replace them
			err = l.giveUp(ctx, w, t, p)
		case len(others) > 0 && mayWait:
			left = append(left, w)
			continue
		default:
			err = l.keepAndLead(ctx, w, t, p)
		}
		if errors.Is(err, meta.ErrBadVersion) {
			left = append(left, w)
		} else if err != nil {
			return nil, fmt.Errorf("%s was written by a single broker, and cannot return to its cluster yet: %w", w.dir.Dir(), err)
		}
	}
	return left, nil
}

// keepAndLead is for a log that has all committed records while no other such log runs. Its records become the
// partition's. The jump of the epoch makes the other replicas truncate to their high watermarks, and compare nothing.
func (l *Ledger) keepAndLead(ctx context.Context, w outsideWrite, t *controller.Topic, p controller.Partition) error {
	epoch := max(logend.LastEpoch(w.dir.Log()), p.LeaderEpoch) + election.EpochJump
	if err := l.raiseEpoch(ctx, t, w.dir.ID().Partition, verdict{minEpoch: epoch, version: p.Version, takeOver: true}); err != nil {
		return err
	}
	l.config.Logger.Warn("no other in-sync replica runs, so the partition keeps the records that this node may have "+
		"written as a single broker", "partition", w.dir.ID().String(), "from", w.from, "to", w.dir.Log().EndOffset())
	return nil
}

// giveUp takes a replica out of the ISR and the ELR, and then moves the single broker's records out of its log. Like
// raiseEpoch, it leaves no notification.
func (l *Ledger) giveUp(ctx context.Context, w outsideWrite, t *controller.Topic, p controller.Partition) error {
	id, records := w.dir.ID(), w.dir.Log()
	if next, changed := election.LostRecords(p, l.config.NodeID); changed {
		op := meta.SetOp(meta.PartitionStatePath(t.Name, id.Partition), next.State().Encode(), p.Version)
		if err := l.config.Tree.Multi(ctx, op); err != nil {
			return err
		}
	}
	copyDir := filepath.Join(filepath.Dir(records.Dir()), setaside.Name(id, l.run+ranAlone))
	l.dirs.NoteStray(copyDir)
	stray := setaside.Stray{Dir: copyDir, Reason: ranAlone, TopicID: w.dir.TopicID()}
	if _, err := setaside.Copy(l.config.FS, records, w.from, math.MaxInt64, stray); err != nil {
		// A rename needs no disk space.
		l.config.Logger.Warn("cannot copy records, so their whole log is set aside", "partition", id.String(), "error", err)
		return errors.Join(l.config.FS.RemoveAll(copyDir), l.setAside(w.dir, verdict{setAside: ranAlone}))
	}
	l.aside.Add(copyDir)
	l.config.Logger.Warn("part of a log is set aside; "+setaside.Advice,
		"command", setaside.Command(),
		"partition", id.String(), "dir", copyDir, "reason", ranAlone)
	// The single broker may also have compacted or trimmed the older records. They stay until the leader's are copied.
	follower := records.Follow(replica.NoEpoch)
	if err := follower.SetNeedsRebuild(true); err != nil {
		return err
	}
	return l.dirs.Truncate(id, follower, w.from)
}
