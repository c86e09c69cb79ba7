package broker

import (
	"context"
	"errors"
	"slices"

	"gregor/broker/controller"
	"gregor/broker/internal/cluster"
	"gregor/broker/internal/replica"
	"gregor/broker/meta"
)

// Who lives, and who leads then: the controller's work when brokers come and leave.

// errNotRegistered is a tree in which this broker does not live: its session has ended, and so has its seat.
var errNotRegistered = errors.New("this broker is not registered")

// live reads who lives. A controller that is not among them does not go on: it would make everything leaderless that it has.
func (s *steward) live(ctx context.Context) (*cluster.Snapshot, error) {
	nodes, err := s.b.control.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	v := &cluster.Snapshot{Self: s.b.nodeID, Controller: s.b.nodeID}
	for id, node := range nodes {
		born, err := s.tree.Born(ctx, meta.BrokerPath(id))
		if isNoNode(err) {
			continue // left meanwhile
		}
		if err != nil {
			return nil, err
		}
		v.Brokers = append(v.Brokers, cluster.Broker{ID: id, Epoch: born, Node: node})
	}
	slices.SortFunc(v.Brokers, func(a, b cluster.Broker) int { return int(a.ID) - int(b.ID) })
	if !v.IsLive(s.b.nodeID) {
		own := meta.BrokerPath(s.b.nodeID)
		if there, err := s.tree.Owns(ctx, own); !there || err != nil { // else somebody wrote it badly, and a look at it would come back here at once
			s.look(own)
		}
		return nil, errNotRegistered
	}
	return v, nil
}

// watchBrokers watches the registrations of brokers that are new, and has all read again: they may have changed before. Needs admin and the seat.
func (s *steward) watchBrokers(live *cluster.Snapshot) error {
	for _, id := range live.IDs() {
		if id == s.b.nodeID || s.seat.brokers[id] { // its own is watched anyway
			continue
		}
		if err := s.watch(s.seat.ctx, meta.BrokerPath(id)); err != nil {
			return err
		}
		s.seat.brokers[id] = true
		s.look(meta.BrokersPath)
	}
	return nil
}

// followBrokers gives partitions new leaders when brokers left or came.
func (s *steward) followBrokers(ctx context.Context) error {
	b := s.b
	b.admin.Lock()
	defer b.admin.Unlock()
	if s.seat == nil {
		return nil
	}
	live, err := s.live(ctx)
	if err != nil {
		return err
	}
	before := b.cluster.Snapshot()
	moved := func(id int32) bool {
		i, was := before.Find(id)
		j, is := live.Find(id)
		return was != is || was && before.Brokers[i].Epoch != live.Brokers[j].Epoch
	}
	topics, err := b.control.LoadTopics(ctx, s.topicsWith(moved)...)
	if err != nil {
		return err
	}
	l := s.lost()
	l.back = moved
	// One that was away so shortly that nobody saw it may have lost records: its partitions begin new epochs, as if it had been seen.
	stayed := slices.DeleteFunc(live.IDs(), func(id int32) bool { return id != b.nodeID && before.IsLive(id) && moved(id) })
	if _, err := b.control.ElectLeaders(ctx, topics, stayed, l.of); err != nil {
		return err
	}
	if err := s.lead(ctx, topics, live, l); err != nil {
		return err
	}
	s.retryDeletions()
	return s.watchBrokers(live)
}

// lead gives partitions of topics the leaders that they should have while those live and those replicas cannot be used, and tells all. Needs admin.
func (s *steward) lead(ctx context.Context, topics []controller.Topic, live *cluster.Snapshot, l *lost) error {
	if _, err := s.b.control.ElectLeaders(ctx, topics, live.IDs(), l.of); err != nil {
		return err
	}
	changes := s.untold(topics, l)
	told := l.tellChanges(changes)
	s.b.cluster.Set(live)
	if err := s.carryOut(ctx, changes, l); err != nil {
		return err
	}
	s.seat.others.SetBrokers(peersOf(live))
	s.seat.others.Announce(told...)
	return nil
}

// untold are the partitions of topics whose leaders the catalog does not have yet: those that have just got others, and those of an earlier look that
// failed after some were written. Needs admin.
func (s *steward) untold(topics []controller.Topic, l *lost) (changes []controller.Change) {
	for i := range topics {
		t := s.b.catalog.ByName(topics[i].Name)
		if t == nil {
			continue // followTopics takes it
		}
		change := controller.Change{Topic: &topics[i]}
		for n := range topics[i].Partitions {
			told := &topics[i].Partitions[n]
			p := t.Partition(int32(n))
			if p == nil || p.Leadership().Leader != told.Leader || p.LeaderEpoch() != told.LeaderEpoch || !slices.Equal(p.Leadership().Offline, l.of(&topics[i], int32(n))) {
				change.Partitions = append(change.Partitions, int32(n))
			}
		}
		if change.Partitions != nil {
			changes = append(changes, change)
		}
	}
	return changes
}

// topicsWith are the topics with a replica on a broker that is asked for.
func (s *steward) topicsWith(wanted func(int32) bool) (names []string) {
	for _, t := range s.b.catalog.All() {
		if slices.ContainsFunc(t.Partitions(), func(p *replica.Partition) bool {
			return slices.ContainsFunc(p.Leadership().Replicas, wanted)
		}) {
			names = append(names, t.Name)
		}
	}
	return names
}

// carryOut does here what changed. Needs admin.
func (s *steward) carryOut(ctx context.Context, changes []controller.Change, l *lost) error {
	all := make([]placement, len(changes))
	for i, c := range changes {
		all[i] = l.placement(c.Topic)
	}
	return s.place(ctx, all)
}
