package ledger

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/integrity/setaside"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/logend"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
	"gregor/log/logdir"
)

const otherTopic = "the metadata has another topic of this name"

// verdict is what a log needs. The zero value is that of a log which fits the metadata.
type verdict struct {
	setAside string // the reason
	unserved bool   // it stays in place, so that the right metadata brings it back
	minEpoch int32  // the leader epoch that the partition must have at least
	keepTail bool   // records above the checkpointed high watermark may have been committed without the stored ISR
	takeOver bool   // this broker becomes the leader and the only member of the ISR
	version  int32  // of the state that minEpoch and takeOver were chosen for
}

func byName(topics []controller.Topic) map[string]*controller.Topic {
	named := make(map[string]*controller.Topic, len(topics))
	for i := range topics {
		named[topics[i].Name] = &topics[i]
	}
	return named
}

// reviewLogs starts over when a controller or another replica changes a partition meanwhile.
func (l *Ledger) reviewLogs(ctx context.Context, control *controller.Controller, topics []controller.Topic) error {
	for {
		if err := l.reviewOnce(ctx, control, topics); !errors.Is(err, meta.ErrBadVersion) {
			return err
		}
	}
}

func (l *Ledger) reviewOnce(ctx context.Context, control *controller.Controller, topics []controller.Topic) error {
	l.unserved = nil
	loaded := byName(topics)
	var suspects []*logdir.Partition
	var names []string
	for _, dir := range l.dirs.Unsorted() {
		t := loaded[dir.ID().Topic]
		switch v := l.judge(dir, t); {
		case v.unserved:
			l.unserved = append(l.unserved, dir.ID())
		case v != verdict{}:
			suspects, names = append(suspects, dir), append(names, t.Name)
		default:
			l.noteDoubt(dir, v)
			l.Replicas.reviewed(dir.ID())
		}
	}
	if len(suspects) == 0 {
		return nil
	}
	// The topics were read before the logs were opened, and perhaps from a lagging server.
	if err := metatree.Sync(ctx, l.config.Tree); err != nil {
		return err
	}
	slices.Sort(names)
	again, err := control.LoadTopics(ctx, slices.Compact(names)...)
	if err != nil {
		return err
	}
	for i := range again {
		again[i].Deleting = loaded[again[i].Name].Deleting
	}
	current := byName(again)
	return controller.InParallel(len(suspects), func(i int) error {
		dir, name := suspects[i], suspects[i].ID().Topic
		return l.protect(ctx, dir, l.judge(dir, current[name]), loaded[name])
	})
}

// judge compares a log with the topic of its name, which is nil if the metadata has none.
func (l *Ledger) judge(dir *logdir.Partition, t *controller.Topic) verdict {
	c := l.Replicas.changesOf(dir.ID())
	recordEpoch := c.LeaderEpoch
	if dir.Log() != nil {
		if dir.Log().EndOffset() == 0 {
			return verdict{}
		}
		recordEpoch = logend.LastEpoch(dir.Log())
	}
	newer := c.neededFor(recordEpoch) == lost || l.Replicas.justRestored && c.misses(recordEpoch)
	switch {
	case t == nil:
		return verdict{unserved: true}
	case !replica.SameID(dir.TopicID(), t.ID):
		if newer || t.Deleting && l.config.InCluster { // StopReplica names no topic id
			return verdict{setAside: otherTopic}
		}
		return verdict{unserved: true}
	case t.Deleting:
		return verdict{}
	case int(dir.ID().Partition) >= len(t.Partitions):
		return verdict{setAside: "its topic has fewer partitions in the metadata"}
	}
	p := &t.Partitions[dir.ID().Partition]
	newer = newer || l.config.InCluster && c.misses(recordEpoch) && recordEpoch > p.LeaderEpoch
	switch assigned := slices.Contains(p.Replicas, l.config.NodeID); {
	case !assigned && !l.config.InCluster:
		return verdict{unserved: true}
	case !assigned && (newer || c.Shrunk == lost || recordEpoch > p.LeaderEpoch):
		return verdict{setAside: "the metadata has lost changes of the replica, and does not assign it to this broker"}
	case !assigned && c.misses(recordEpoch):
		return verdict{setAside: setaside.Moved} // or the metadata has never known it
	case !assigned:
		return verdict{}
	case p.LeaderEpoch < 0 || dir.Log() == nil:
		return verdict{}
	case len(p.Replicas) == 1:
		if recordEpoch > p.LeaderEpoch {
			return verdict{minEpoch: recordEpoch + 1, version: p.Version}
		}
		return verdict{}
	case !newer || election.Jumped(recordEpoch, p.LeaderEpoch): // another replica has made the jump
		return verdict{keepTail: newer || c.Shrunk == lost}
	case !slices.Contains(p.ISR, l.config.NodeID):
		return verdict{setAside: "another replica may have written other records under the same leader epochs"}
	}
	return verdict{
		minEpoch: max(recordEpoch, p.LeaderEpoch) + election.EpochJump, version: p.Version, keepTail: true,
		takeOver: mayRepeatEpochs(p, c) && len(dir.Log().Losses()) == 0,
	}
}

// mayRepeatEpochs reports whether another replica may have led, since the restore, under a lost epoch of the local log.
// It has committed nothing while this broker was in the ISR, so it gives up those records once it has to follow.
func mayRepeatEpochs(p *controller.Partition, c changes) bool {
	mayLead := func(id int32) bool { return !slices.Contains(p.Unverified, id) }
	return (c.Earlier == lost || p.LeaderEpoch >= c.LeaderEpoch) && slices.ContainsFunc(p.ISR, mayLead)
}

// protect carries out a verdict.
func (l *Ledger) protect(ctx context.Context, dir *logdir.Partition, v verdict, t *controller.Topic) error {
	if v.setAside != "" {
		if err := l.setAside(dir, v); err != nil {
			return fmt.Errorf("setting %s aside, because %s: %w; correct that, or move it out of the log directory",
				dir.Dir(), v.setAside, err)
		}
	} else {
		l.noteDoubt(dir, v)
	}
	if v.keepTail { // a follower does not truncate below its high watermark
		if err := dir.Log().Follow(replica.NoEpoch).SetHighWatermark(dir.Log().EndOffset()); err != nil {
			return err
		}
	}
	if v.minEpoch > 0 {
		if err := l.raiseEpoch(ctx, t, dir.ID().Partition, v); err != nil {
			return fmt.Errorf("raising the leader epoch of %s: %w", dir.ID(), err)
		}
	}
	l.Replicas.reviewed(dir.ID())
	return nil
}

func (l *Ledger) setAside(dir *logdir.Partition, v verdict) error {
	if dir.Log() != nil {
		if err := dir.Log().Flush(); err != nil { // the commit log is never replayed into it again
			return err
		}
	}
	// A replica may have been moved because the disk is full, and that must not stop the start.
	if err := setaside.Mark(l.config.FS, dir.Dir(), v.setAside); err != nil && v.setAside != setaside.Moved {
		return err
	}
	path, err := l.dirs.SetAside(dir.ID())
	if err != nil {
		return err
	}
	l.aside.Add(path)
	l.config.Logger.Warn("log may be newer than the metadata and is set aside; "+setaside.Advice,
		"command", setaside.Command(),
		"partition", dir.ID().String(), "dir", path, "reason", v.setAside)
	return nil
}

// SetAsideIfForgotten is for a log that is in the way of another topic of its name. Unless the metadata has known the
// log, nobody has deleted its topic, so it is set aside and reported.
func (l *Ledger) SetAsideIfForgotten(dir *logdir.Partition) (forgotten bool, err error) {
	c := l.Replicas.changesOf(dir.ID())
	forgotten = !c.exists() || c.latest() == lost
	if dir.Log() != nil {
		forgotten = dir.Log().EndOffset() > 0 && (forgotten || c.misses(logend.LastEpoch(dir.Log())))
	}
	if !forgotten {
		return false, nil
	}
	return true, l.setAside(dir, verdict{setAside: otherTopic})
}

// raiseEpoch leaves no notification: a controller reads the state when it handles this broker's arrival.
// It returns meta.ErrBadVersion if the state has changed since the verdict.
func (l *Ledger) raiseEpoch(ctx context.Context, t *controller.Topic, n int32, v verdict) error {
	path := meta.PartitionStatePath(t.Name, n)
	data, _, err := l.config.Tree.Get(ctx, path)
	if err != nil {
		return err
	}
	state, err := meta.DecodePartitionState(data)
	if err != nil {
		return err
	}
	if state.UncleanEpoch == nil && l.config.InCluster { // or the new epoch would count as an unclean election
		state.UncleanEpoch = new(state.LeaderEpoch)
	}
	state.LeaderEpoch = v.minEpoch
	if v.takeOver {
		state.Leader, state.ISR = l.config.NodeID, []int32{l.config.NodeID}
		state.ELR, state.LastKnownELR, state.Unverified = nil, nil, nil
	}
	err = l.config.Tree.Multi(ctx, meta.SetOp(path, state.Encode(), v.version))
	if err == nil && !l.config.InCluster { // a single broker does not read its topics again
		t.Partitions[n].SetState(state, v.version+1)
	}
	return err
}
