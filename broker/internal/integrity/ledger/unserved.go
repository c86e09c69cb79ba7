package ledger

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/integrity/setaside"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/log/logdir"
)

// stillUnserved returns the logs that Review has left in place, until they are served or gone.
func (l *Ledger) stillUnserved() (dirs []*logdir.Partition) {
	for _, id := range l.unserved {
		if dir, found := l.dirs.Get(id); found && !l.isServed(id) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

func (l *Ledger) isServed(id logdir.TopicPartition) bool {
	t := l.config.Manager.Catalog().ByName(id.Topic)
	return t != nil && t.Partition(id.Partition) != nil && t.Partition(id.Partition).Log != nil
}

func (l *Ledger) unservedProblems() []problem.Problem {
	var paths []string
	for _, dir := range l.stillUnserved() {
		paths = append(paths, dir.Dir())
	}
	if len(paths) == 0 {
		return nil
	}
	return []problem.Problem{{
		Kind: problem.UnservedLogs, Subject: problem.Broker(l.config.NodeID),
		Cause: fmt.Sprintf("broker %d has %s that the metadata does not know, such as %s, as after a restore "+
			"from a backup", l.config.NodeID, prose.Count(len(paths), "log"), slices.Min(paths)),
		Fix:     "restore newer metadata, or print or delete the records",
		Command: decision.Command(problem.UnservedLogs.Name),
	}}
}

// UnservedItems is the decision.Source of the logs that the metadata does not know.
func (l *Ledger) UnservedItems(context.Context) (items []decision.Item, failure error) {
	for _, dir := range l.stillUnserved() {
		if l.isAssigned(dir) {
			continue
		}
		item, err := setaside.Directory(l.config.FS, dir.Dir())
		if err != nil {
			failure = err
			continue
		}
		item.Topic, item.Partition, item.State = dir.ID().Topic, new(dir.ID().Partition), fmt.Sprint(dir.TopicID())
		item.Stake = "a log that the metadata does not know; it may have the only copy of its records"
		remove := func(ctx context.Context, _ relay.Caller) error { return l.deleteUnserved(ctx, dir) }
		item.Choices = slices.Concat(
			[]decision.Choice{decision.Advice("lose nothing: restore newer metadata, which serves it again")},
			setaside.Choices(&item, remove))
		items = append(items, item)
	}
	return items, failure
}

// isAssigned reports whether a log belongs to a partition on this broker, even if that is offline.
func (l *Ledger) isAssigned(dir *logdir.Partition) bool {
	t := l.config.Manager.Catalog().ByName(dir.ID().Topic)
	if t == nil || t.Partition(dir.ID().Partition) == nil || !replica.SameID(dir.TopicID(), t.ID) {
		return false
	}
	return slices.Contains(t.Partition(dir.ID().Partition).Leadership().Replicas, l.config.NodeID)
}

// deleteUnserved also reads the stored topic, because the catalog may not have heard of newer metadata yet.
func (l *Ledger) deleteUnserved(ctx context.Context, dir *logdir.Partition) error {
	if err := metatree.Sync(ctx, l.config.Tree); err != nil {
		return err
	}
	id := dir.ID()
	data, _, err := l.config.Tree.Get(ctx, meta.TopicPath(id.Topic))
	if err == nil && l.config.InCluster {
		if stored, err := meta.DecodeTopic(data); err != nil || replica.SameID(stored.ID, dir.TopicID()) {
			return errors.Join(errors.New("the metadata has its topic again; restart the broker"), err)
		}
	} else if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	defer l.config.Manager.Locks().Lock(id.Topic)()
	if current, _ := l.dirs.Get(id); current != dir || l.isServed(id) || l.isAssigned(dir) {
		return decision.ErrChanged
	}
	defer l.config.Manager.LogsChanged() // it may have been in the way of another topic
	return l.config.Manager.DeleteLogs([]logdir.TopicPartition{id})
}
