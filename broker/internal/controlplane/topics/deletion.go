package topics

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/log/logdir"
)

// deletion is a topic that is marked in the metadata and has left the catalog. Its name stays taken until all its
// replicas are gone, or their brokers have tombstones for it.
type deletion struct {
	id         [16]byte // zero if the topic has none
	partitions int
	// epoch is the controller epoch of this deletion. Under any other it is void: the next controller starts it again.
	// It is negative, and the deletion void at once, if this broker resigned right after it marked the topic.
	epoch int32
	// waiting are the other brokers that have not deleted their replicas yet.
	waiting map[int32]bool
	// failed are those of them that have tried, or were too slow.
	failed map[int32]bool
	logged bool // see logWait
}

// DeletionEnabled returns delete.topic.enable.
func (a *Admin) DeletionEnabled() bool { return a.policy.Delete }

// delete deletes topics that a request has looked up.
func (a *Admin) delete(ctx context.Context, topics []*replica.Topic, by slog.Attr) error {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	deleted := func([]string) {}
	if a.BeforeDelete != nil {
		deleted = a.BeforeDelete(ctx, topics)
	}
	a.retryLater(a.FinishDeletions(ctx, nil))
	defer a.replicas.Locks().Lock(names...)()
	if !a.announcer.Ready() {
		return controller.ErrNotController // the catalog may lack replicas, which would be left behind
	}
	var current []string
	for _, t := range topics {
		if a.catalog.ByName(t.Name) == t { // another request may have deleted it and created a new one since
			current = append(current, t.Name)
		}
	}
	if err := a.DeleteLocked(ctx, current, by); err != nil {
		return err
	}
	deleted(current)
	return nil
}

// DeleteLocked deletes topics of the catalog whose locks the caller holds. It marks them in the metadata, removes them
// from the catalog, renames their directories and removes them from the metadata. The disk space is freed after
// file.delete.delay.ms. Once they are marked it cannot fail: what is left is done later.
func (a *Admin) DeleteLocked(ctx context.Context, names []string, by slog.Attr) error {
	if err := a.control.DeleteTopics(ctx, names); err != nil {
		return err
	}
	for _, name := range names {
		t := a.catalog.ByName(name)
		marked := controller.Topic{Name: name, ID: t.ID}
		for _, p := range t.Partitions() {
			l := p.Leadership()
			marked.Partitions = append(marked.Partitions, controller.Partition{Replicas: l.Replicas, LeaderEpoch: l.Epoch})
		}
		a.StartDeletion(&marked, by)
	}
	a.retryLater(errors.Join(a.excuseAbsent(ctx, names), a.finishLocked(ctx, names)))
	return nil
}

func (a *Admin) retryLater(err error) {
	if err != nil {
		a.logger.Error("deleted topics are in the metadata still, and are removed later", "error", err)
		a.announcer.RetryDeletions()
	}
}

// StartDeletion takes a topic that is marked in the metadata away from clients and asks the other brokers to delete
// their replicas. FinishDeletions does the rest. The caller holds the topic's lock.
func (a *Admin) StartDeletion(marked *controller.Topic, by slog.Attr) {
	if t := a.catalog.ByName(marked.Name); t != nil {
		a.replicas.Delete(t)
	}
	d := &deletion{
		id: marked.ID, partitions: len(marked.Partitions), epoch: a.control.Epoch(),
		waiting: map[int32]bool{}, failed: map[int32]bool{},
	}
	for _, p := range marked.Partitions {
		for _, id := range p.Replicas {
			if p.LeaderEpoch >= 0 && id != a.replicas.NodeID() { // without an epoch, no replica was ever created
				d.waiting[id] = true
			}
		}
	}
	a.logger.Info("topic deleted", "topic", marked.Name, "id", controller.FormatID(d.id), "partitions", d.partitions, by)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.deletions[marked.Name] = d
	a.announcer.Deleting(marked.Name, d.id)
}

// ResumeDeletions deletes the marked ones of the stored topics at the start of a broker without a cluster.
func (a *Admin) ResumeDeletions(ctx context.Context, stored []controller.Topic) error {
	for _, t := range stored {
		if t.Deleting {
			// Metadata that was imported from a cluster may name other brokers, which must not be waited for.
			t.Partitions = make([]controller.Partition, len(t.Partitions))
			a.StartDeletion(&t, slog.String("source", "interrupted deletion"))
		}
	}
	return a.FinishDeletions(ctx, nil)
}

// Deleting reports whether the deletion of a topic has started and is not finished.
func (a *Admin) Deleting(name string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.deletion(name) != nil
}

// deletion returns the unfinished deletion of a topic, or nil. The caller holds mu.
func (a *Admin) deletion(name string) *deletion {
	if d := a.deletions[name]; d != nil && (d.epoch < 0 || d.epoch != a.control.Epoch()) {
		delete(a.deletions, name)
	}
	return a.deletions[name]
}

func (a *Admin) dropDeletion(name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.deletions, name)
}

// AnnounceDeletions repeats the requests for replicas that are not deleted yet, for brokers that have come back. It
// also has the deletions go on without those that have left.
func (a *Admin) AnnounceDeletions() {
	// Holding mu keeps each deletion from finishing, so a request cannot hit the next topic of the same name.
	a.mu.Lock()
	defer a.mu.Unlock()
	for name := range a.deletions {
		if d := a.deletion(name); d != nil && len(d.waiting) > 0 {
			a.announcer.Deleting(name, d.id)
		}
		a.announcer.RetryDeletions()
	}
}

// ReplicasDeleted records that a broker has deleted all its replicas of a topic.
func (a *Admin) ReplicasDeleted(name string, id [16]byte, broker int32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if d := a.deletion(name); d != nil && d.id == id {
		delete(d.waiting, broker)
	}
}

// FinishDeletions continues the deletions that can make progress. It skips topics that are locked, and calls retry,
// unless that is nil, when they are free. The caller holds no topic lock.
func (a *Admin) FinishDeletions(ctx context.Context, retry func(job string)) error {
	a.mu.Lock()
	names := slices.Collect(maps.Keys(a.deletions))
	a.mu.Unlock()
	err := a.excuseAbsent(ctx, names)
	names = slices.DeleteFunc(names, func(name string) bool {
		logs, done := a.remaining(name)
		return len(logs) == 0 && !done
	})
	locked, unlock := a.replicas.Locks().TryLock(names, "finish deletions", retry)
	defer unlock()
	return errors.Join(err, a.finishLocked(ctx, locked))
}

// finishLocked deletes the local logs of topics, with one sync for all, and removes the topics without replicas from
// the metadata. A directory that cannot be removed is tried again when the disk has room, and by the next creation,
// deletion or start.
func (a *Admin) finishLocked(ctx context.Context, names []string) error {
	var all []logdir.TopicPartition
	for _, name := range names {
		logs, _ := a.remaining(name)
		all = append(all, logs...)
	}
	if err := a.replicas.DeleteLogs(all); err != nil {
		a.logger.Error("partitions of deleted topics cannot be removed yet", "error", err)
		a.replicas.DeleteLater(all, err)
	}
	var finished []string
	for _, name := range names {
		if _, done := a.remaining(name); done {
			finished = append(finished, name)
		}
	}
	if len(finished) == 0 {
		return nil
	}
	if err := a.tellAllBrokers(ctx, finished); err != nil {
		return err
	}
	if err := a.buryRemoteSegments(ctx, finished); err != nil {
		return err
	}
	if err := a.control.CompleteDelete(ctx, finished...); err != nil {
		return err
	}
	for _, name := range finished {
		a.dropDeletion(name)
	}
	a.announcer.Deleted(finished)
	return nil
}

// remaining returns the local logs of a topic that is being deleted, and whether all its replicas are gone.
func (a *Admin) remaining(name string) (logs []logdir.TopicPartition, done bool) {
	a.mu.Lock()
	d := a.deletion(name)
	waiting := d != nil && len(d.waiting) > 0
	a.mu.Unlock()
	if d == nil {
		return nil, false
	}
	logs = a.replicas.LogsOf(name, d.id, d.partitions)
	return logs, len(logs) == 0 && !waiting
}
