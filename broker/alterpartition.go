package broker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/controller"
	"gregor/broker/internal/api"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/meta"
)

// AlterPartition (key 56), versions 0 to 3: the leader of a partition tells the controller which replicas are in sync (KIP-497, KIP-841, KIP-903). Apache Kafka's
// brokers from 2.7 on ask for it, those before write the state themselves and leave a notification. No partition of ours has followers yet.
//
// Each partition is answered as Kafka 3.9 does. What the tree does not take fails the whole request, which leaders repeat.

func (b *Broker) handleAlterPartition(ctx context.Context, _ api.Request, r *kmsg.AlterPartitionRequest) kmsg.Response {
	resp := kmsg.NewPtrAlterPartitionResponse()
	b.admin.Lock()
	defer b.admin.Unlock()
	topics, err := b.alterPartitions(ctx, r)
	if err != nil {
		if b.obedience.inSync.Allow() {
			b.logger.Warn("in-sync replicas are not changed, their leader asks again", "broker", r.BrokerID, "error", err)
		}
		resp.ErrorCode = kafkaerr.Code(err)
		return resp
	}
	resp.Topics = topics
	return resp
}

func (b *Broker) alterPartitions(ctx context.Context, r *kmsg.AlterPartitionRequest) ([]kmsg.AlterPartitionResponseTopic, error) {
	if err := b.checkSender(r.BrokerID, r.BrokerEpoch); err != nil {
		return nil, err
	}
	if b.steward == nil || b.steward.seat == nil {
		return nil, controller.ErrNotController // it is being taken
	}
	known, err := b.control.LoadTopics(ctx, b.namesIn(r)...)
	if err != nil {
		return nil, err
	}
	var changes []controller.InSync
	errs := make(map[*kmsg.AlterPartitionRequestTopicPartition]error)
	for i := range r.Topics {
		in := &r.Topics[i]
		t := topicIn(known, in)
		for j := range in.Partitions {
			p := &in.Partitions[j]
			next, err := b.nextInSync(r, t, p)
			if errs[p] = err; next != nil {
				changes = append(changes, controller.InSync{Topic: t, Partition: p.Partition, Replicas: next})
			}
		}
	}
	changed, err := b.control.ChangeInSync(ctx, changes)
	if err != nil {
		return nil, err
	}
	b.steward.tellInSync(ctx, changed)
	return answerInSync(r, known, errs), nil
}

// namesIn are the topics of a request that are known. Needs admin.
func (b *Broker) namesIn(r *kmsg.AlterPartitionRequest) (names []string) {
	for i := range r.Topics {
		name := r.Topics[i].Topic
		if r.Version > 1 {
			t := b.catalog.ByID(r.Topics[i].TopicID)
			if t == nil {
				continue
			}
			name = t.Name
		}
		names = append(names, name)
	}
	return names
}

// topicIn finds a request's topic among those that were read, nil when it is not there.
func topicIn(known []controller.Topic, in *kmsg.AlterPartitionRequestTopic) *controller.Topic {
	i := slices.IndexFunc(known, func(t controller.Topic) bool { return t.Name == in.Topic || in.Topic == "" && t.ID == in.TopicID })
	if i < 0 {
		return nil
	}
	return &known[i]
}

// nextInSync is what the in-sync replicas of a partition become; nil with an error, or when they are that already.
func (b *Broker) nextInSync(r *kmsg.AlterPartitionRequest, t *controller.Topic, in *kmsg.AlterPartitionRequestTopicPartition) ([]int32, error) {
	if t == nil && r.Version > 1 {
		return nil, kerr.UnknownTopicID
	}
	if t == nil || in.Partition < 0 || int(in.Partition) >= len(t.Partitions) || t.Partitions[in.Partition].LeaderEpoch < 0 {
		return nil, kerr.UnknownTopicOrPartition
	}
	now := &t.Partitions[in.Partition]
	next, usable := b.proposed(r, in, b.steward.lost().of(t, in.Partition))
	switch {
	case in.LeaderEpoch > now.LeaderEpoch || in.PartitionEpoch > now.Version:
		return nil, controller.ErrNotController // a later one said so
	case in.LeaderEpoch < now.LeaderEpoch:
		return nil, kerr.FencedLeaderEpoch
	case r.BrokerID != now.Leader || in.LeaderRecoveryState != 0 || !slices.Contains(next, now.Leader) || !containsAll(now.Replicas, next):
		return nil, kerr.InvalidRequest
	case len(next) == len(now.ISR) && containsAll(now.ISR, next):
		return nil, nil // its answer was lost
	case in.PartitionEpoch < now.Version:
		return nil, kerr.InvalidUpdateVersion
	}
	if slices.ContainsFunc(next, func(id int32) bool { return !slices.Contains(now.ISR, id) && !usable(id) }) {
		if r.Version < 2 {
			return nil, kerr.OperationNotAttempted
		}
		return nil, kerr.IneligibleReplica
	}
	return next, nil
}

// proposed are the replicas that a leader has in sync, and which of them may join: those that live under the registration that it knows, and are not lost.
func (b *Broker) proposed(r *kmsg.AlterPartitionRequest, in *kmsg.AlterPartitionRequestTopicPartition, lost []int32) (next []int32, usable func(int32) bool) {
	next = in.NewISR
	epochs := make(map[int32]int64)
	if r.Version > 2 {
		next = nil
		for _, one := range in.NewEpochISR {
			next = append(next, one.BrokerID)
			epochs[one.BrokerID] = one.BrokerEpoch
		}
	}
	slices.Sort(next)
	next = slices.Compact(next)
	live := b.cluster.Snapshot()
	return next, func(id int32) bool {
		i, lives := live.Find(id)
		epoch, told := epochs[id]
		return lives && !slices.Contains(lost, id) && (!told || epoch == notFenced || epoch == live.Brokers[i].Epoch)
	}
}

func containsAll(all, some []int32) bool {
	return !slices.ContainsFunc(some, func(id int32) bool { return !slices.Contains(all, id) })
}

// tellInSync tells all of other in-sync replicas. Needs admin and the seat.
func (s *steward) tellInSync(ctx context.Context, changes []controller.Change) {
	l := s.lost()
	s.seat.others.Update(l.tellChanges(changes)...)
	if err := s.carryOut(ctx, changes, l); err != nil { // the configuration of a topic that is new here
		for i := range changes {
			s.look(meta.TopicPath(changes[i].Topic.Name))
		}
	}
}

// answerInSync says of each partition what it has now, or why it is not what was asked for.
func answerInSync(r *kmsg.AlterPartitionRequest, known []controller.Topic, errs map[*kmsg.AlterPartitionRequestTopicPartition]error) (out []kmsg.AlterPartitionResponseTopic) {
	for i := range r.Topics {
		in := &r.Topics[i]
		topic := kmsg.NewAlterPartitionResponseTopic()
		topic.Topic, topic.TopidID = in.Topic, in.TopicID
		t := topicIn(known, in)
		for j := range in.Partitions {
			asked := &in.Partitions[j]
			p := kmsg.NewAlterPartitionResponseTopicPartition()
			p.Partition = asked.Partition
			if err := errs[asked]; err != nil {
				p.ErrorCode = kafkaerr.Code(err)
			} else {
				now := &t.Partitions[asked.Partition]
				p.LeaderID, p.LeaderEpoch, p.ISR, p.PartitionEpoch = now.Leader, now.LeaderEpoch, now.ISR, now.Version
			}
			topic.Partitions = append(topic.Partitions, p)
		}
		out = append(out, topic)
	}
	return out
}
