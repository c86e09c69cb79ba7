package activecontroller

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// errNotRegistered means that this broker's session has ended, and its controller role with it.
var errNotRegistered = errors.New("this broker is not registered")

// handleBrokers elects new leaders after brokers have left or come.
func (t *term) handleBrokers(ctx context.Context) error {
	if err := t.refreshBrokers(ctx); err != nil {
		return err
	}
	if err := t.handleBacklog(ctx); err != nil {
		return err
	}
	// A registration may get new endpoints. Package membership watches this broker's own.
	for _, id := range t.live.Load().IDs() {
		if path := meta.BrokerPath(id); id != t.nodeID && !t.isWatched(path) {
			if err := t.watch(path); err != nil {
				return err
			}
			t.events.Notify(meta.BrokersPath) // it may have changed before the watch was set
		}
	}
	return nil
}

// readBrokers reads the live brokers. It fails if this broker is not among them, because going on would take the
// leader from all its partitions.
func (t *term) readBrokers(ctx context.Context) (*cluster.Snapshot, error) {
	nodes, err := t.control.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	live := &cluster.Snapshot{Self: t.nodeID, Controller: t.nodeID}
	for _, id := range slices.Sorted(maps.Keys(nodes)) {
		epoch, err := t.tree.Born(ctx, meta.BrokerPath(id))
		if errors.Is(err, meta.ErrNoNode) {
			continue // it has left meanwhile
		}
		if err != nil {
			return nil, err
		}
		live.Brokers = append(live.Brokers, cluster.Broker{ID: id, Epoch: epoch, Node: nodes[id]})
	}
	if !live.IsLive(t.nodeID) {
		// If the node is ours but unreadable, its event would lead straight back here.
		path := meta.BrokerPath(t.nodeID)
		if own, err := t.tree.Owns(ctx, path); !own || err != nil {
			t.events.Notify(path)
		}
		return nil, errNotRegistered
	}
	return live, nil
}

// refreshBrokers reads the live brokers, and adds the topics of those that have left or come to the backlog.
func (t *term) refreshBrokers(ctx context.Context) error {
	live, err := t.readBrokers(ctx)
	if err != nil {
		return err
	}
	before := t.setLive(live)
	left := missingFrom(live, before)
	arrived := missingFrom(before, live)
	for _, id := range arrived {
		t.arrivals[id] = time.Now()
	}
	changed := slices.Concat(left, arrived)
	if len(changed) == 0 {
		return nil
	}
	left = slices.DeleteFunc(left, func(id int32) bool { return id == t.nodeID })
	// A change in flight may be placing partitions on these brokers. The locks are read before the catalog, so that one
	// which ends in between is found too.
	busy := t.replicas.Locks().Busy()
	busy = slices.DeleteFunc(busy, func(name string) bool { return controller.CheckName(name) != nil })
	for _, name := range append(busy, t.topicsOn(changed)...) {
		w := t.addToBacklog(name)
		w.left, w.reset = append(w.left, left...), append(w.reset, changed...)
		maps.DeleteFunc(w.offline, func(r replicaID, _ bool) bool { return slices.Contains(changed, r.broker) })
	}
	t.events.Notify(backlogEvent)
	return nil
}

// setLive replaces the reading of the brokers and returns the one before.
func (t *term) setLive(live *cluster.Snapshot) (before *cluster.Snapshot) {
	legacy := slices.DeleteFunc(slices.Clone(*t.legacy.Load()), live.IsLive)
	for _, b := range live.Brokers {
		if !slices.Contains(b.Node.Capabilities, election.Capability) {
			legacy = append(legacy, b.ID)
		}
	}
	t.legacy.Store(&legacy)
	return t.live.Swap(live)
}

// missingFrom returns the brokers of other whose registration is not in s.
func missingFrom(s, other *cluster.Snapshot) (ids []int32) {
	for _, b := range other.Brokers {
		if !isRegistered(s, b.ID, b.Epoch) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

func isRegistered(s *cluster.Snapshot, id int32, epoch int64) bool {
	i, ok := s.Find(id)
	return ok && s.Brokers[i].Epoch == epoch
}

// topicsOn returns the topics that have a replica on one of the brokers.
func (t *term) topicsOn(brokers []int32) (names []string) {
	isOn := func(p *replica.Partition) bool {
		return slices.ContainsFunc(p.Leadership().Replicas, func(id int32) bool { return slices.Contains(brokers, id) })
	}
	for _, topic := range t.catalog.All() {
		if slices.ContainsFunc(topic.Partitions(), isOn) {
			names = append(names, topic.Name)
		}
	}
	return names
}

// publishBrokers shows the live brokers to this broker's clients.
func (t *term) publishBrokers(ctx context.Context, live *cluster.Snapshot) error {
	if live == t.announced || t.fence.Publish(t.epoch, live) {
		return nil
	}
	if err := t.checkNotReplaced(ctx); err != nil {
		return err
	}
	t.cluster.Set(live)
	return nil
}

// checkNotReplaced keeps the term from undoing what a newer controller has sent to this broker, which that one would
// not send again. The tree decides which of the two is the controller, and this broker's copy of it may lag.
func (t *term) checkNotReplaced(ctx context.Context) error {
	if !t.fence.HasSeenNewer(t.epoch) {
		return nil
	}
	if err := t.tree.Sync(ctx); err != nil {
		return err
	}
	return t.control.CheckSeat(ctx)
}

// announceBrokers tells the other brokers who is live, and asks those that are back to delete what they have missed.
// A restarted broker is withheld while a topic of the backlog may still name it as the leader: it would be told to lead
// under its old epoch, and its followers would drop the records that it has lost.
func (t *term) announceBrokers(live *cluster.Snapshot) {
	if live == t.announced && len(t.withheld) == 0 {
		return
	}
	withheld := map[int32]bool{}
	for _, w := range t.backlog {
		for _, id := range w.left {
			if live.IsLive(id) {
				withheld[id] = true
			}
		}
	}
	if live == t.announced && maps.Equal(withheld, t.withheld) {
		return
	}
	var brokers []peers.Broker
	for _, b := range live.Brokers {
		if !withheld[b.ID] {
			brokers = append(brokers, peers.Broker{ID: b.ID, Epoch: b.Epoch, Endpoints: b.Node.Endpoints, Rack: b.Node.Rack})
		}
	}
	t.announcer.SetBrokers(brokers)
	t.topics.AnnounceDeletions()
	// A new reading often has the same brokers. A retry leads to the next reading, so it would repeat without a pause.
	if t.announced == nil || len(missingFrom(t.announced, live)) > 0 || !maps.Equal(withheld, t.withheld) {
		t.retryRemovals()
	}
	t.announced, t.withheld = live, withheld
}
