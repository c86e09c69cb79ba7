package activecontroller

import (
	"context"
	"maps"
	"slices"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// work is what has happened to a topic that reading the tree would not show. It stays in the backlog until the topic
// has been reconciled, however long the topic is locked or ZooKeeper fails.
type work struct {
	// left are brokers whose registration has ended. They lose their leadership even if they are back already, because
	// they may have lost records (KIP-320).
	left []int32
	// reset are brokers that have left or come. Their replicas no longer count as offline.
	reset []int32
	// offline has the replicas that were reported offline (true) or usable again (false).
	offline map[replicaID]bool
	// requests wait for changes of partitions, in the order of their arrival.
	requests map[int32][]*request
	// announce asks to send the whole topic to the brokers even if it has not changed.
	announce bool
}

// addToBacklog returns the entry of a topic, which it adds if needed.
func (t *term) addToBacklog(name string) *work {
	if t.backlog[name] == nil {
		t.backlog[name] = &work{offline: map[replicaID]bool{}, requests: map[int32][]*request{}}
	}
	return t.backlog[name]
}

// handleBacklog reconciles the topics of the backlog, and makes the live brokers known together with the new leaders.
func (t *term) handleBacklog(ctx context.Context) error {
	t.runPosted()
	names, unlock := t.replicas.Locks().TryLock(slices.Sorted(maps.Keys(t.backlog)), backlogEvent, t.events.Notify)
	defer unlock()
	return t.reconcile(ctx, names, t.live.Load())
}

// handleTopics finds the topics that tools have created or removed.
func (t *term) handleTopics(ctx context.Context) error {
	listing, err := metatree.List(ctx, t.tree, meta.TopicsPath)
	if err != nil {
		return err
	}
	return t.reconcileFree(ctx, meta.TopicsPath, t.wronglyWatched(listing))
}

// reconcileFree reconciles the topics that are not locked. The event is repeated when the others are free.
func (t *term) reconcileFree(ctx context.Context, event string, names []string) error {
	names, unlock := t.replicas.Locks().TryLock(names, event, t.events.Notify)
	defer unlock()
	return t.reconcile(ctx, names, t.announced)
}

// reconcile reads topics whose locks the caller holds, elects their leaders, and brings the catalog and the other
// brokers up to date with them and with brokers. It compares with the catalog instead of using the result of the
// election, so it also completes an earlier attempt that failed after its write.
func (t *term) reconcile(ctx context.Context, names []string, brokers *cluster.Snapshot) error {
	wanted := slices.DeleteFunc(slices.Clone(names), t.topics.Deleting)
	var stored []controller.Topic
	err := retryConflicts(func() (err error) {
		stored, err = t.loadAndElect(ctx, wanted)
		return err
	})
	if err != nil {
		return err
	}
	if err := t.publishBrokers(ctx, brokers); err != nil {
		return err
	}
	var changes []controller.Change
	for i := range stored {
		if change := t.difference(&stored[i]); change.Partitions != nil {
			t.logIfNew(change.Topic)
			t.noteRemovedReplicas(change.Topic)
			changes = append(changes, change)
		}
	}
	news := announcements(changes, t.nextOffline)
	if err := t.apply(ctx, updates(changes, t.nextOffline)); err != nil {
		return err
	}
	for i := range stored {
		t.trackReassignments(stored[i].Name, stored[i].Partitions)
	}
	t.stopFollowing(wanted)
	answered := t.takeFromBacklog(names)
	t.announceBrokers(brokers)
	t.announcer.Announce(news...)
	t.deleteRemovedReplicas(names)
	for _, r := range answered {
		r.result <- r.err
	}
	t.completeReassignments(wanted)
	return t.updateWatches(ctx, wanted, stored)
}

// loadAndElect reads topics and writes the leaders that they should have now.
func (t *term) loadAndElect(ctx context.Context, names []string) ([]controller.Topic, error) {
	stored, err := t.control.LoadTopics(ctx, names...)
	if err != nil {
		return nil, err
	}
	if t.namesDeadBroker(stored) { // it may be one that has just registered
		if err := t.refreshBrokers(ctx); err != nil {
			return nil, err
		}
	}
	return stored, t.elect(ctx, stored, t.nextOffline)
}

// takeFromBacklog removes topics from the backlog and returns their requests.
func (t *term) takeFromBacklog(names []string) (requests []*request) {
	for _, name := range names {
		if w := t.backlog[name]; w != nil {
			for _, some := range w.requests {
				requests = append(requests, some...)
			}
			delete(t.backlog, name)
		}
	}
	return requests
}

// namesDeadBroker reports whether a leader or ISR member is missing from the latest reading of the brokers.
func (t *term) namesDeadBroker(stored []controller.Topic) bool {
	live := t.live.Load()
	dead := func(id int32) bool { return !live.IsLive(id) }
	for i := range stored {
		for _, p := range stored[i].Partitions {
			if dead(p.Leader) || slices.ContainsFunc(p.ISR, dead) {
				return true
			}
		}
	}
	return false
}

// difference returns the partitions of a stored topic that must be applied and announced. After a failure or a change
// of brokers, those are the ones that differ from the catalog. Any other difference counts for the whole topic, which
// the brokers may never have heard of.
func (t *term) difference(stored *controller.Topic) controller.Change {
	known, w := t.catalog.ByName(stored.Name), t.backlog[stored.Name]
	if known == nil || w != nil && w.announce {
		return wholeTopic(stored)
	}
	change := controller.Change{Topic: stored}
	for n := range int32(len(stored.Partitions)) {
		if p := known.Partition(n); p == nil || !matches(p.Leadership(), &stored.Partitions[n], t.nextOffline(stored, n)) {
			change.Partitions = append(change.Partitions, n)
		}
	}
	if w == nil && (change.Partitions != nil || known.ID != stored.ID) {
		return wholeTopic(stored)
	}
	return change
}

func matches(l *replica.Leadership, p *controller.Partition, offline []int32) bool {
	return l.Leader == p.Leader && l.Epoch == p.LeaderEpoch && l.PartitionEpoch == p.Version &&
		slices.Equal(l.Replicas, p.Replicas) && slices.Equal(l.ISR, p.ISR) && slices.Equal(l.Offline, offline)
}

// logIfNew logs a topic or partitions that the catalog does not have yet.
func (t *term) logIfNew(stored *controller.Topic) {
	before := 0
	if known := t.catalog.ByName(stored.Name); known != nil {
		before = len(known.Partitions())
	}
	t.topics.LogCreated(stored, before, t.byTool())
}

// updates returns the changed topics in the form of the replica manager.
func updates(changes []controller.Change, offline offlineFunc) []replica.Update {
	all := make([]replica.Update, len(changes))
	for i, change := range changes {
		all[i] = replica.UpdateOf(change.Topic)
		for n, p := range all[i].Partitions {
			p.Offline = offline(change.Topic, n)
			all[i].Partitions[n] = p
		}
	}
	return all
}

// apply carries out the controller's decisions on this broker.
func (t *term) apply(ctx context.Context, updates []replica.Update) error {
	if err := t.checkNotReplaced(ctx); err != nil {
		return err
	}
	failed, err := t.replicas.Apply(ctx, updates)
	for tp, err := range failed {
		t.logger.Error("partition is offline", "topic", tp.Topic, "partition", tp.Partition, "error", err)
	}
	for i := range updates {
		if known := t.catalog.ByName(updates[i].Name); known != nil {
			for n := range updates[i].Partitions {
				if p := known.Partition(n); p != nil {
					t.reportOwnReplica(p)
				}
			}
		}
	}
	return err
}
