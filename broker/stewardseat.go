package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/broker/controller"
	"gregor/broker/internal/replica"
	"gregor/broker/meta"
	"gregor/broker/peers"
)

// seat is the controller's work under one epoch.
type seat struct {
	epoch  int32
	ctx    context.Context // of the watches
	end    context.CancelFunc
	others *peers.Announcer
	known  map[string]context.CancelFunc // topics that are watched, with what ends that
	// brokers are those whose registrations are watched: they may get other addresses.
	brokers map[int32]bool
}

// takeSeat begins the controller's work: everything is read, leaders are set for who lives, and all are told. Needs admin.
func (s *steward) takeSeat(ctx context.Context) (err error) {
	b := s.b
	seat := &seat{epoch: b.control.Epoch(), known: map[string]context.CancelFunc{}, brokers: map[int32]bool{}}
	seat.ctx, seat.end = context.WithCancel(s.ctx)
	defer func() {
		if err != nil {
			seat.end()
		}
	}()
	follow := []string{meta.BrokersPath, meta.TopicsPath, meta.DeleteTopicsPath, meta.ReassignmentPath, meta.PreferredElectionPath, meta.ISRChangesPath, meta.LogDirEventsPath}
	for _, path := range follow {
		if err := s.watch(seat.ctx, path); err != nil {
			return err
		}
	}
	live, err := s.live(ctx)
	if err != nil {
		return err
	}
	topics, err := b.control.Load(ctx)
	if err != nil {
		return fmt.Errorf("reading the topics: %w", err)
	}
	if !b.dir.WasClean() && !b.bumped {
		if err := b.control.BumpLeaderEpochs(ctx, topics); err != nil {
			return fmt.Errorf("beginning new leader epochs: %w", err)
		}
		b.bumped = true
	}
	if _, err := b.control.ElectLeaders(ctx, topics, live.IDs(), nil); err != nil {
		return err
	}
	nobody := lost{topics: replica.NewCatalog()} // brokers are asked anew
	seat.others = peers.New(peers.Config{
		ControllerID: b.nodeID, ControllerEpoch: seat.epoch, Topics: nobody.tell(topics...), Dialer: b.dialer(), Answered: s.answered, Logger: s.logger,
	})
	b.cluster.Set(live)
	if err := s.settle(ctx, topics); err != nil {
		seat.others.Close()
		return err
	}
	for i := range b.leaving { // before anybody is told of them: nobody is to lead them again
		seat.others.Delete(b.leaving[i].name, nil)
	}
	seat.others.SetBrokers(peersOf(live))
	s.seat = seat
	s.retryDeletions()
	if err := errors.Join(s.watchTopics(namesOf(topics)), s.watchBrokers(live)); err != nil {
		s.leaveSeat()
		return err
	}
	s.look(follow[1:]...)
	b.obedience.epoch.Store(seat.epoch) // older ones are not obeyed any more, also when the seat is lost again
	s.logger.Info("this broker is the controller", "controller epoch", seat.epoch, "topics", len(topics), "brokers", len(live.Brokers))
	return nil
}

// leaveSeat ends the controller's work. Needs admin.
func (s *steward) leaveSeat() {
	if s.seat == nil {
		return
	}
	s.seat.end()
	s.seat.others.Close()
	s.seat = nil
	s.b.leaving = nil // whoever has the seat goes on with them
}

// settle makes the catalog what the tree says of all topics. Needs admin.
func (s *steward) settle(ctx context.Context, topics []controller.Topic) error {
	b := s.b
	var here []placement
	b.leaving = nil
	there := make(map[string]bool, len(topics))
	for i := range topics {
		t := &topics[i]
		there[t.Name] = true
		if t.Deleting && b.conf.DeleteTopics { // else followDeletions takes the mark away
			s.leave(t)
			continue
		}
		s.identify(t)
		here = append(here, placementOf(t))
	}
	if err := s.place(ctx, here); err != nil {
		return err
	}
	for i := range topics {
		if t := b.catalog.ByName(topics[i].Name); t != nil {
			b.reconfigure(t, topics[i].Config)
		}
	}
	for _, t := range b.catalog.All() {
		if !there[t.Name] && s.isGone(ctx, t.Name) {
			b.logger.Warn("topic is not in the metadata any more; its data stays", "topic", t.Name)
			b.replicas.Forget(t)
		}
	}
	return nil
}

// place carries out what this broker says as the controller. Needs admin.
func (s *steward) place(ctx context.Context, all []placement) error {
	failed, err := s.b.place(ctx, all)
	for id, err := range failed {
		s.logger.Error("partition is offline", "topic", id.Topic, "partition", id.Partition, "error", err)
	}
	return err
}

// isGone says whether a topic is not in the tree. One that is there and cannot be read is served as before, until it can.
func (s *steward) isGone(ctx context.Context, name string) bool {
	_, _, err := s.tree.Get(ctx, meta.TopicPath(name))
	return isNoNode(err)
}

// identify has a topic of the catalog that got its id from the tree just now, as those of Kafka before 2.8 do, taken anew, unless it is in use or on a disk that is not.
func (s *steward) identify(in *controller.Topic) {
	t := s.b.catalog.ByName(in.Name)
	if t == nil || t.ID != [16]byte{} || slices.ContainsFunc(t.Partitions(), func(p *replica.Partition) bool { return p.Leadership().IsLeader || p.Err != nil }) {
		return
	}
	s.b.replicas.Forget(t)
}

// followTopics finds topics that tools made.
func (s *steward) followTopics(ctx context.Context) error {
	names, err := s.tree.Children(ctx, meta.TopicsPath)
	if err != nil {
		return err
	}
	s.b.admin.Lock()
	defer s.b.admin.Unlock()
	if s.seat == nil {
		return nil
	}
	there := make(map[string]bool, len(names))
	var fresh []string
	for _, name := range names {
		there[name] = true
		if s.seat.known[name] == nil && !s.isLeaving(name) {
			fresh = append(fresh, name)
		}
	}
	for name := range s.seat.known {
		if !there[name] {
			s.unwatch(name)
		}
	}
	return s.adoptTopics(ctx, fresh)
}

// followTopic finds partitions that tools added.
func (s *steward) followTopic(ctx context.Context, name string) error {
	s.b.admin.Lock()
	defer s.b.admin.Unlock()
	if s.seat == nil || s.isLeaving(name) {
		return nil
	}
	return s.adoptTopics(ctx, []string{name})
}

// adoptTopics takes topics as they are in the tree, and tells all. Those that cannot be read are watched too: they may be mended. Needs admin and the seat.
func (s *steward) adoptTopics(ctx context.Context, names []string) error {
	names = slices.DeleteFunc(slices.Clone(names), s.isLeaving)
	if len(names) == 0 {
		return nil
	}
	topics, err := s.b.control.LoadTopics(ctx, names...)
	if err != nil {
		return err
	}
	if err := s.electAnew(ctx, topics); err != nil {
		return err
	}
	var here []placement
	var changed []controller.Topic
	for i := range topics {
		if s.differs(&topics[i]) {
			here = append(here, s.lost().placement(&topics[i]))
			changed = append(changed, topics[i])
		}
	}
	if err := s.place(ctx, here); err != nil {
		return err
	}
	s.seat.others.Announce(s.lost().tell(changed...)...)
	return s.watchTopics(s.present(ctx, names, topics))
}

// electAnew gives topics that were just read the leaders that they should have: one that could not be read when brokers left or came has those of before.
// Needs admin and the seat.
func (s *steward) electAnew(ctx context.Context, topics []controller.Topic) error {
	live := s.b.cluster.Snapshot()
	stranger := func(id int32) bool { return !live.IsLive(id) }
	if slices.ContainsFunc(topics, func(t controller.Topic) bool {
		return slices.ContainsFunc(t.Partitions, func(p controller.Partition) bool { return stranger(p.Leader) || slices.ContainsFunc(p.ISR, stranger) })
	}) {
		var err error
		if live, err = s.live(ctx); err != nil { // it may be one that has just come
			return err
		}
	}
	_, err := s.b.control.ElectLeaders(ctx, topics, live.IDs(), s.lost().of)
	return err
}

// present are the names that are in the tree: of topics that were read, and of those that cannot be.
func (s *steward) present(ctx context.Context, names []string, read []controller.Topic) (all []string) {
	all = namesOf(read)
	was := make(map[string]bool, len(all))
	for _, name := range all {
		was[name] = true
	}
	for _, name := range names {
		if !was[name] && !s.isGone(ctx, name) {
			all = append(all, name)
		}
	}
	return all
}

// differs says whether the catalog has a topic otherwise than the tree.
func (s *steward) differs(in *controller.Topic) bool {
	t := s.b.catalog.ByName(in.Name)
	if t == nil || t.ID != in.ID || len(t.Partitions()) != len(in.Partitions) {
		return true
	}
	for i, p := range t.Partitions() {
		l, told := p.Leadership(), &in.Partitions[i]
		if l.Leader != told.Leader || l.Epoch != told.LeaderEpoch || !slices.Equal(l.Replicas, told.Replicas) || !slices.Equal(l.ISR, told.ISR) {
			return true
		}
	}
	return false
}

// watchTopics watches topics that are not watched yet and stay. Needs admin and the seat.
func (s *steward) watchTopics(names []string) error {
	var fresh []string
	for _, name := range names {
		if s.seat.known[name] == nil && !s.isLeaving(name) {
			fresh = append(fresh, name)
		}
	}
	ends := make([]context.CancelFunc, len(fresh))
	err := controller.InParallel(len(fresh), func(i int) error {
		ctx, end := context.WithCancel(s.seat.ctx)
		ends[i] = end
		return s.watch(ctx, meta.TopicPath(fresh[i]))
	})
	if err != nil {
		for _, end := range ends {
			if end != nil {
				end()
			}
		}
		return err
	}
	for i, name := range fresh {
		s.seat.known[name] = ends[i]
	}
	return nil
}

// unwatch ends the watch of a topic, if there is one. It is to be called before the topic's node is removed: else the watch is set again, for the next of its
// name. Needs admin and the seat.
func (s *steward) unwatch(name string) {
	if end := s.seat.known[name]; end != nil {
		end()
		delete(s.seat.known, name)
	}
}

func namesOf(topics []controller.Topic) []string {
	names := make([]string, len(topics))
	for i := range topics {
		names[i] = topics[i].Name
	}
	return names
}

func isNoNode(err error) bool { return errors.Is(err, meta.ErrNoNode) }
