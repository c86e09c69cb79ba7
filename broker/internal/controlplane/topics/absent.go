package topics

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/core/metanode"
	"gregor/internal/meta"
)

// A deletion does not wait for a broker that cannot delete its replicas now, provided that the broker will find them
// by itself: it gets a tombstone instead. Apache Kafka would keep the directories, so it is waited for until it is back
// or has been removed from the cluster. So is a broker whose last registration lacks the capability.

// ReplicasStay records that a broker has failed to delete its replicas of a topic.
func (a *Admin) ReplicasStay(name string, id [16]byte, broker int32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if d := a.deletion(name); d != nil && d.id == id && d.waiting[broker] {
		d.failed[broker] = true
	}
}

// hurryDeletions lets unfinished deletions of some names go on without the brokers that are slow, because new topics
// need those names. It returns the names that were being deleted.
func (a *Admin) hurryDeletions(ctx context.Context, names []string) ([]string, error) {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !a.Deleting(name) })
	if len(names) == 0 {
		return nil, nil
	}
	a.AwaitBrokers(ctx)
	a.mu.Lock()
	for _, name := range names {
		if d := a.deletion(name); d != nil {
			maps.Copy(d.failed, d.waiting)
		}
	}
	a.mu.Unlock()
	return names, a.excuseAbsent(ctx, names)
}

// heldUp returns the deletions among names that wait for brokers which are unavailable or have failed, by broker.
func (a *Admin) heldUp(names []string) map[int32][]metanode.Tombstone {
	a.mu.Lock()
	defer a.mu.Unlock()
	held := map[int32][]metanode.Tombstone{}
	for _, name := range names {
		if d := a.deletion(name); d != nil {
			for broker := range d.waiting {
				if d.failed[broker] || !a.announcer.Available(broker) {
					held[broker] = append(held[broker], metanode.Tombstone{Topic: name, ID: d.id})
				}
			}
		}
	}
	return held
}

// excuseAbsent ends the wait of the named deletions for the brokers that they need not wait for. It needs no topic
// lock, because a tombstone names its topic by id.
func (a *Admin) excuseAbsent(ctx context.Context, names []string) error {
	held := a.heldUp(names)
	if len(held) == 0 {
		return nil
	}
	a.excusing.Lock()
	defer a.excusing.Unlock()
	known, err := metanode.KnownBrokers(ctx, a.tree)
	if err != nil {
		return err
	}
	removed, err := a.removedBrokers(ctx)
	if err != nil {
		return err
	}
	held = a.heldUp(names) // another caller may have been quicker
	for _, broker := range slices.Sorted(maps.Keys(held)) {
		topics := held[broker]
		if !slices.Contains(removed, broker) {
			if !slices.Contains(known[broker].Capabilities, metanode.TombstoneCapability) {
				a.logWait(broker, topics)
				continue
			}
			topics = slices.DeleteFunc(topics, func(t metanode.Tombstone) bool { return t.ID == [16]byte{} })
			written, err := a.writeTombstones(ctx, topics, broker)
			if err != nil {
				return err
			}
			if written {
				a.logger.Info("broker cannot delete its replicas of deleted topics now, and will do so by itself",
					"broker", broker, "topics", len(topics), "first", topics[0].Topic)
			}
		}
		for _, t := range topics {
			a.ReplicasDeleted(t.Topic, t.ID, broker)
		}
	}
	return nil
}

// tellAllBrokers gives every broker the tombstones of deleted topics, whether or not they name it. It may have a copy
// that was set aside, or a replica that was moved away, and cannot learn whose that is once the topic is gone.
// ZooKeeper does not say which brokers have left for good, so there only the available ones get them.
func (a *Admin) tellAllBrokers(ctx context.Context, names []string) error {
	topics := a.tombstonesOf(names)
	if _, alone := a.announcer.(standalone); alone {
		a.deleteCopies(topics)
		return nil
	}
	a.excusing.Lock()
	defer a.excusing.Unlock()
	known, err := metanode.KnownBrokers(ctx, a.tree)
	if err != nil {
		return err
	}
	isMember := a.announcer.Available
	if a.settings().InQuorum() {
		members, err := metanode.QuorumMembers(ctx, a.tree)
		if err != nil {
			return err
		}
		isMember = func(id int32) bool { return slices.Contains(members, id) }
	}
	brokers := slices.DeleteFunc(slices.Sorted(maps.Keys(known)), func(id int32) bool {
		return !isMember(id) || !slices.Contains(known[id].Capabilities, metanode.TombstoneCapability)
	})
	_, err = a.writeTombstones(ctx, topics, brokers...)
	return err
}

// deleteCopies takes the place of tombstones without a cluster. A failure does not keep the topics' names taken.
func (a *Admin) deleteCopies(topics []metanode.Tombstone) {
	ids := make([][16]byte, len(topics))
	for i, t := range topics {
		ids[i] = t.ID
	}
	if err := a.replicas.DeleteCopies(ids); err != nil {
		a.logger.Error("copies of deleted topics that were set aside may remain; gregor repair deletes them", "error", err)
	}
}

// tombstonesOf returns those of the named deletions whose topics have an id.
func (a *Admin) tombstonesOf(names []string) (topics []metanode.Tombstone) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, name := range names {
		if d := a.deletion(name); d != nil && d.id != [16]byte{} {
			topics = append(topics, metanode.Tombstone{Topic: name, ID: d.id})
		}
	}
	return topics
}

// writeTombstones reports whether the brokers lacked any of them. The caller holds excusing.
func (a *Admin) writeTombstones(ctx context.Context, topics []metanode.Tombstone, brokers ...int32) (bool, error) {
	var all []meta.Op
	for _, broker := range brokers {
		ops, err := metanode.TombstoneOps(ctx, a.tree, broker, topics)
		if err != nil {
			return false, fmt.Errorf("reading the deleted topics of broker %d: %w", broker, err)
		}
		all = append(all, ops...)
	}
	if len(all) == 0 {
		return false, nil
	}
	if err := a.control.Commit(ctx, all...); err != nil {
		return false, fmt.Errorf("recording deleted topics for brokers %v: %w", brokers, err)
	}
	return true, nil
}

// logWait says once for each deletion why it waits for a broker.
func (a *Admin) logWait(broker int32, topics []metanode.Tombstone) {
	a.mu.Lock()
	topics = slices.DeleteFunc(topics, func(t metanode.Tombstone) bool {
		d := a.deletion(t.Topic)
		if d == nil || d.logged {
			return true
		}
		d.logged = true
		return false
	})
	a.mu.Unlock()
	if len(topics) > 0 {
		a.logger.Warn("names of deleted topics stay taken until a broker has deleted its replicas, because it last ran "+
			"as Apache Kafka or an older gregor; start it, or remove it from the cluster",
			"broker", broker, "topics", len(topics), "first", topics[0].Topic)
	}
}

func (a *Admin) removedBrokers(ctx context.Context) ([]int32, error) {
	if !a.settings().InQuorum() {
		return nil, nil
	}
	return metanode.RemovedNodes(ctx, a.tree)
}

// ForgetRemovedBrokers removes the tombstones of the nodes that have left the quorum for good.
func (a *Admin) ForgetRemovedBrokers(ctx context.Context) error {
	removed, err := a.removedBrokers(ctx)
	if err != nil {
		return err
	}
	for _, broker := range removed {
		all, err := metanode.Tombstones(ctx, a.tree, broker)
		if err != nil {
			return err
		}
		if len(all) == 0 {
			continue
		}
		// The controller holds no election meanwhile, and a commit for each of thousands would take minutes.
		ops := make([]meta.Op, len(all))
		for i, t := range all {
			ops[i] = t.DeleteOp(broker)
		}
		if err := a.control.Commit(ctx, ops...); err != nil {
			return fmt.Errorf("forgetting the deleted topics of the removed broker %d: %w", broker, err)
		}
	}
	return nil
}
