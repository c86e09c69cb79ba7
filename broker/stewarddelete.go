package broker

import (
	"context"
	"errors"
	"slices"

	"gregor/broker/controller"
	"gregor/broker/internal/replica"
	"gregor/broker/meta"
	"gregor/broker/peers"
)

// leave has a topic of the tree, marked for deletion, removed. Needs admin.
func (s *steward) leave(t *controller.Topic) {
	if here := s.b.catalog.ByName(t.Name); here != nil {
		s.b.replicas.Delete(here)
	}
	l := leaving{name: t.Name, id: t.ID, partitions: len(t.Partitions)}
	for i := range t.Partitions {
		if p := &t.Partitions[i]; p.LeaderEpoch >= 0 { // else none of its replicas has lived
			l.addRemote(p.Replicas, s.b.nodeID)
		}
	}
	s.b.leaving = append(s.b.leaving, l)
}

// isLeaving says whether a topic is being deleted. Needs admin.
func (s *steward) isLeaving(name string) bool {
	return slices.ContainsFunc(s.b.leaving, func(l leaving) bool { return l.name == name })
}

// retryDeletions has the brokers that live remove their replicas of topics that are leaving. Needs admin and the seat.
func (s *steward) retryDeletions() {
	for i := range s.b.leaving {
		if l := &s.b.leaving[i]; len(l.remote) > 0 {
			s.seat.others.Delete(l.name, s.stopped(l.name, l.id))
		}
	}
}

// removedReplicas is a broker that has removed all its replicas of a topic.
type removedReplicas struct {
	topic  string
	id     [16]byte
	broker int32
}

// stopped hears of the end of a Delete at one broker, on a goroutine of the announcer.
func (s *steward) stopped(topic string, id [16]byte) func(peers.Stopped) {
	return func(r peers.Stopped) {
		failed := r.Code != 0 || slices.ContainsFunc(r.Partitions, func(p peers.PartitionError) bool { return p.Code != 0 })
		switch {
		case errors.Is(r.Err, peers.ErrClosed) || errors.Is(r.Err, peers.ErrLeft):
			return // asked again by whoever has the seat, or when the broker is back
		case r.Err != nil || failed:
			s.logger.Error("replicas of a deleted topic stay on a broker until it starts again", "topic", topic, "broker", r.Broker, "code", r.Code, "error", r.Err)
			return
		}
		s.mu.Lock()
		s.removed = append(s.removed, removedReplicas{topic, id, r.Broker})
		s.mu.Unlock()
		s.look(meta.DeleteTopicsPath)
	}
}

// followDeletions deletes topics that are marked, and completes the deletion of those whose replicas are gone.
func (s *steward) followDeletions(ctx context.Context) error {
	b := s.b
	b.admin.Lock()
	defer b.admin.Unlock()
	if s.seat == nil {
		return nil
	}
	s.mu.Lock()
	removed := s.removed
	s.removed = nil
	s.mu.Unlock()
	for _, r := range removed {
		for i := range b.leaving {
			if b.leaving[i].name == r.topic && b.leaving[i].id == r.id {
				delete(b.leaving[i].remote, r.broker)
			}
		}
	}
	if err := b.finishDeletions(ctx); err != nil {
		return err
	}
	marked, err := s.tree.Children(ctx, meta.DeleteTopicsPath)
	if err != nil {
		return err
	}
	fresh := slices.DeleteFunc(slices.Clone(marked), func(name string) bool { return b.catalog.ByName(name) != nil })
	if err := s.adoptTopics(ctx, fresh); err != nil { // a tool made them just now
		return err
	}
	var wanted []*replica.Topic
	for _, name := range marked {
		t := b.catalog.ByName(name)
		switch {
		case s.isLeaving(name):
		case t != nil && b.conf.DeleteTopics:
			wanted = append(wanted, t)
		default:
			s.logger.Warn("a topic that a tool marked is not deleted", "topic", name, "exists", t != nil, "delete.topic.enable", b.conf.DeleteTopics)
			if err := s.done(ctx, meta.DeleteTopicPath(name)); err != nil {
				return err
			}
		}
	}
	return b.deleteAll(ctx, wanted)
}

// deleting has the other brokers remove their replicas of topics that have just been marked. Needs admin.
func (s *steward) deleting(topics []leaving) {
	if s == nil || s.seat == nil {
		return
	}
	for i := range topics {
		s.unwatch(topics[i].name)
		s.seat.others.Delete(topics[i].name, s.stopped(topics[i].name, topics[i].id))
	}
}

// finishLater looks again at deletions that the tree did not take. Without a steward the next change of topics does, or the next start.
func (s *steward) finishLater() {
	if s != nil {
		s.look(meta.DeleteTopicsPath)
	}
}

// deleted forgets topics. Needs admin.
func (s *steward) deleted(names []string) {
	if s == nil || s.seat == nil {
		return
	}
	for _, name := range names {
		s.seat.others.Forget(name)
		s.unwatch(name)
	}
	if len(names) > 0 {
		s.look(meta.TopicsPath) // others of these names were passed over
	}
}

// dropDeleted forgets topics that were deleted while this broker was not registered, or before it was, when another broker is the controller: that does not
// speak of them any more. Whatever a controller has told of is in the tree. Needs admin.
func (s *steward) dropDeleted(ctx context.Context) error {
	if err := s.b.control.SameCluster(ctx); err != nil {
		return err // committed offsets go with a topic
	}
	if err := s.tree.Sync(ctx); err != nil {
		return err
	}
	names, err := s.tree.Children(ctx, meta.TopicsPath)
	if err != nil {
		return err
	}
	for _, t := range s.b.catalog.All() {
		here := slices.ContainsFunc(t.Partitions(), func(p *replica.Partition) bool { return p.Log != nil || p.Err != nil })
		if _, there := slices.BinarySearch(names, t.Name); !there && !here {
			s.b.replicas.Delete(t)
		}
	}
	return nil
}

// made tells of topics, or of their new partitions, that this broker made as the controller. Needs admin.
func (s *steward) made(topics []controller.Topic) {
	if s == nil || s.seat == nil {
		return
	}
	s.seat.others.Announce(s.lost().tell(topics...)...)
	if err := s.watchTopics(namesOf(topics)); err != nil {
		s.look(meta.TopicsPath) // it finds those that are not watched
	}
}

// done removes what was left for the controller, if it is there and this broker is the controller still.
func (s *steward) done(ctx context.Context, path string) error {
	err := s.b.control.Remove(ctx, path)
	if isNoNode(err) {
		return nil
	}
	return err
}

// drop removes a node that has been looked at, if it is there.
func (s *steward) drop(ctx context.Context, path string) error {
	err := s.tree.Multi(ctx, meta.DeleteOp(path, meta.AnyVersion))
	if isNoNode(err) {
		return nil
	}
	return err
}
