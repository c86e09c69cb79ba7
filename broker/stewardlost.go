package broker

import (
	"context"
	"slices"

	"gregor/broker/controller"
	"gregor/broker/internal/replica"
	"gregor/broker/peers"
	"gregor/log/logdir"
)

// Replicas that their broker cannot use although it lives (KIP-112): it answered an order with KAFKA_STORAGE_ERROR, as when a log directory has failed. The
// controller has their partitions led by others or by nobody, takes them out of the in-sync replicas that are left, and tells all that they are offline. They
// count again when their broker has started anew.

// lostReplicas stands for what brokers answered where others stand for nodes of the tree.
const lostReplicas = "replicas that cannot be used"

// lostReplica is one that a broker cannot use, under one of its registrations.
type lostReplica struct {
	at     logdir.TopicPartition
	broker int32
	epoch  int64
}

// lost is which replicas cannot be used: those that the catalog has as offline, without brokers that are back and with what was answered since.
type lost struct {
	topics *replica.Catalog
	back   func(broker int32) bool // nil: nobody
	fresh  map[logdir.TopicPartition][]int32
}

// of are those of a partition. Needs admin.
func (l *lost) of(t *controller.Topic, n int32) []int32 {
	all := slices.Clone(l.fresh[logdir.TopicPartition{Topic: t.Name, Partition: n}])
	known := l.topics.ByName(t.Name)
	if known == nil || !replica.SameID(known.ID, t.ID) {
		return all
	}
	if p := known.Partition(n); p != nil {
		all = append(all, p.Leadership().Offline...)
	}
	return slices.DeleteFunc(all, func(id int32) bool { return l.back != nil && l.back(id) })
}

// placement is all of a topic in the tree.
func (l *lost) placement(t *controller.Topic) placement {
	pl := placementOf(t)
	pl.offline = make(map[int32][]int32)
	for n := range pl.partitions {
		if gone := l.of(t, n); len(gone) > 0 {
			pl.offline[n] = gone
		}
	}
	return pl
}

// tell is topics as the others are told of them.
func (l *lost) tell(topics ...controller.Topic) []peers.Topic {
	var out []peers.Topic
	for i := range topics {
		t := &topics[i]
		all := make([]int32, len(t.Partitions))
		for n := range all {
			all[n] = int32(n)
		}
		out = append(out, l.tellOf(t, all))
	}
	return out
}

func (l *lost) tellChanges(changes []controller.Change) []peers.Topic {
	out := make([]peers.Topic, len(changes))
	for i, c := range changes {
		out[i] = l.tellOf(c.Topic, c.Partitions)
	}
	return out
}

func (l *lost) tellOf(t *controller.Topic, partitions []int32) peers.Topic {
	out := peers.Topic{Name: t.Name, ID: t.ID}
	for _, n := range partitions {
		p := &t.Partitions[n]
		out.Partitions = append(out.Partitions, peers.Partition{
			Number: n, ControllerEpoch: p.ControllerEpoch, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, ISR: p.ISR, Version: p.Version, Replicas: p.Replicas,
			Failed: l.of(t, n),
		})
	}
	return out
}

// lost is what is known now.
func (s *steward) lost() *lost { return &lost{topics: s.b.catalog} }

// noteLost keeps the replicas that a broker answered it cannot use, for followLost.
func (s *steward) noteLost(a *peers.Answer, unusable []peers.PartitionError) {
	if len(unusable) == 0 {
		return
	}
	all := make([]lostReplica, len(unusable))
	for i, p := range unusable {
		all[i] = lostReplica{logdir.TopicPartition{Topic: p.Topic, Partition: p.Partition}, a.Broker, a.Epoch}
	}
	s.keepLost(all)
	s.look(lostReplicas)
}

func (s *steward) keepLost(all []lostReplica) {
	s.mu.Lock()
	s.unusable = append(s.unusable, all...)
	s.mu.Unlock()
}

// followLost gives partitions other leaders whose replicas cannot be used.
func (s *steward) followLost(ctx context.Context) error {
	s.b.admin.Lock()
	defer s.b.admin.Unlock()
	s.mu.Lock()
	told := s.unusable
	s.unusable = nil
	s.mu.Unlock()
	if s.seat == nil {
		return nil
	}
	l, names := s.newlyLost(told)
	topics, err := s.b.control.LoadTopics(ctx, names...)
	if err == nil {
		err = s.lead(ctx, topics, s.b.cluster.Snapshot(), l)
	}
	if err != nil {
		s.keepLost(told)
	}
	return err
}

// newlyLost sorts out what is news of what was answered, and the topics that it is of.
func (s *steward) newlyLost(told []lostReplica) (l *lost, names []string) {
	l = s.lost()
	l.fresh = make(map[logdir.TopicPartition][]int32)
	live := s.b.cluster.Snapshot()
	for _, r := range told {
		i, lives := live.Find(r.broker)
		t := s.b.catalog.ByName(r.at.Topic)
		if !lives || live.Brokers[i].Epoch != r.epoch || t == nil {
			continue // it is asked again when it is back
		}
		p := t.Partition(r.at.Partition)
		if p == nil || slices.Contains(p.Leadership().Offline, r.broker) || slices.Contains(l.fresh[r.at], r.broker) {
			continue
		}
		s.logger.Error("broker cannot use its replica of a partition, which has another leader or none until the broker starts again; look at its log", "broker", r.broker, "topic", r.at.Topic,
			"partition", r.at.Partition)
		l.fresh[r.at] = append(l.fresh[r.at], r.broker)
		if !slices.Contains(names, t.Name) {
			names = append(names, t.Name)
		}
	}
	return l, names
}
