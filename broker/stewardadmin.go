package broker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/meta"
	"gregor/broker/peers"
)

// What tools and brokers leave for the controller. Each node is looked at and removed, as Kafka's controller does.

// followReassignments answers kafka-reassign-partitions --zookeeper: what is there already is done, the rest needs copies on other brokers.
func (s *steward) followReassignments(ctx context.Context) error {
	data, _, err := s.tree.Get(ctx, meta.ReassignmentPath)
	if isNoNode(err) {
		return nil
	}
	if err != nil {
		return err
	}
	wanted, err := meta.DecodeReassignment(data)
	if err != nil {
		s.logger.Error("reassignment of partitions is not carried out", "error", err)
		return s.done(ctx, meta.ReassignmentPath)
	}
	for _, r := range wanted {
		if err := s.b.reassign(r.Topic, r.Partition, r.Replicas); err != nil {
			s.logger.Error("reassignment of a partition is not carried out", "topic", r.Topic, "partition", r.Partition, "replicas", r.Replicas, "error", err)
		}
	}
	return s.done(ctx, meta.ReassignmentPath)
}

// followISRChanges reads again the partitions whose in-sync replicas their leaders changed, and tells all.
func (s *steward) followISRChanges(ctx context.Context) error {
	names, err := s.tree.Children(ctx, meta.ISRChangesPath)
	if err != nil {
		return err
	}
	var topics []string
	for _, name := range names {
		path := meta.ISRChangesPath + "/" + name
		data, _, err := s.tree.Get(ctx, path)
		if err != nil && !isNoNode(err) {
			return err
		}
		changed, err := meta.DecodeISRChange(data)
		if err != nil {
			s.logger.Warn("notification of changed in-sync replicas cannot be read", "node", path, "error", err)
		}
		for _, c := range changed {
			topics = append(topics, c.Topic)
		}
	}
	slices.Sort(topics)
	if err := s.readAgain(ctx, slices.Compact(topics)); err != nil {
		return err
	}
	for _, name := range names {
		if err := s.done(ctx, meta.ISRChangesPath+"/"+name); err != nil {
			return err
		}
	}
	return nil
}

// readAgain takes topics as they are in the tree and tells all.
func (s *steward) readAgain(ctx context.Context, names []string) error {
	s.b.admin.Lock()
	defer s.b.admin.Unlock()
	if s.seat == nil || len(names) == 0 {
		return nil
	}
	return s.adoptTopics(ctx, names)
}

// followLogDirs asks the brokers that lost a directory what they have: they answer for each partition, see answered.
func (s *steward) followLogDirs(ctx context.Context) error {
	names, err := s.tree.Children(ctx, meta.LogDirEventsPath)
	if err != nil {
		return err
	}
	lost := map[int32]bool{}
	for _, name := range names {
		path := meta.LogDirEventsPath + "/" + name
		data, _, err := s.tree.Get(ctx, path)
		if err != nil && !isNoNode(err) {
			return err
		}
		if event, err := meta.DecodeLogDirEvent(data); err != nil {
			s.logger.Warn("notification of a lost log directory cannot be read", "node", path, "error", err)
		} else {
			lost[event.Broker] = true
		}
	}
	if err := s.askFor(ctx, func(id int32) bool { return lost[id] }); err != nil {
		return err
	}
	for _, name := range names {
		if err := s.done(ctx, meta.LogDirEventsPath+"/"+name); err != nil {
			return err
		}
	}
	return nil
}

// askFor tells brokers again of all partitions that they have replicas of.
func (s *steward) askFor(ctx context.Context, brokers func(int32) bool) error {
	s.b.admin.Lock()
	defer s.b.admin.Unlock()
	if s.seat == nil {
		return nil
	}
	topics, err := s.b.control.LoadTopics(ctx, s.topicsWith(brokers)...)
	if err != nil {
		return err
	}
	s.seat.others.Announce(s.lost().tell(topics...)...)
	return nil
}

// ownLogs stands for the logs of this broker where others stand for nodes of the tree.
const ownLogs = "logs of this broker"

// lostLog takes note of a log that went offline, of a partition that is led here.
func (b *Broker) lostLog() {
	if b.steward != nil {
		b.steward.look(ownLogs)
	}
}

// tellOfLostLog leaves word for the controller that logs of this broker cannot be used any more, whichever those are: it asks for all, as after Kafka's
// failures of whole directories.
func (s *steward) tellOfLostLog(ctx context.Context) error {
	event := meta.LogDirEvent{Broker: s.b.nodeID}
	return s.tree.Multi(ctx, meta.SequentialOp(meta.LogDirEventPrefix, event.Encode()))
}

// answered hears what another broker answered to the controller, on a goroutine of the announcer.
func (s *steward) answered(a peers.Answer) {
	if a.SeatLost() {
		s.logger.Warn("another broker has heard of a later controller", "broker", a.Broker)
		s.b.control.Resign()
		s.look(meta.ControllerPath)
		return
	}
	if a.Code != 0 {
		s.logger.Error("broker refuses what the controller says", "broker", a.Broker, "request", a.Key, "code", a.Code)
	}
	lost := a.Unusable()
	s.noteLost(&a, lost)
	for _, p := range a.Partitions {
		if p.Failed() && !slices.Contains(lost, p) {
			s.logger.Error("broker cannot do what the controller says of a partition", "broker", a.Broker, "topic", p.Topic, "partition", p.Partition,
				"error", kerr.ErrorForCode(p.Code))
		}
	}
}

// seeController makes a broker the controller that clients are told of. Needs admin.
func (b *Broker) seeController(id int32) {
	v := *b.cluster.Snapshot()
	v.Controller = id
	b.cluster.Set(&v)
}
