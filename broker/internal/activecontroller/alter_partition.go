package activecontroller

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/controller"
	"gregor/broker/internal/api"
	"gregor/broker/internal/control"
	"gregor/broker/internal/kafkaerr"
)

// AlterPartition (key 56), versions 0 to 3: a leader changes the ISR of its partitions (KIP-497, KIP-841, KIP-903).
// Kafka's brokers send it from 2.7 on; older ones write the state themselves and leave a notification. Partitions that
// gregor leads have no followers yet.
//
// Each partition gets the result that Kafka 3.9 gives. If the write fails, the whole request does, and the leader
// repeats it.

func (c *Controller) handleAlterPartition(
	ctx context.Context, _ api.Request, r *kmsg.AlterPartitionRequest,
) kmsg.Response {
	return c.AlterPartition(ctx, r)
}

// AlterPartition serves a request of this broker or another, at the request's version. It takes the locks of the
// request's topics.
func (c *Controller) AlterPartition(ctx context.Context, r *kmsg.AlterPartitionRequest) *kmsg.AlterPartitionResponse {
	resp := kmsg.NewPtrAlterPartitionResponse()
	topics, err := c.alterPartitions(ctx, r)
	if err != nil {
		if c.isrRejections.Allow() {
			c.logger.Warn("in-sync replicas are not changed, their leader asks again", "broker", r.BrokerID, "error", err)
		}
		resp.ErrorCode = kafkaerr.Code(err)
		return resp
	}
	resp.Topics = topics
	return resp
}

func (c *Controller) alterPartitions(
	ctx context.Context, r *kmsg.AlterPartitionRequest,
) ([]kmsg.AlterPartitionResponseTopic, error) {
	names := c.namesIn(r)
	defer c.replicas.Locks().Lock(names...)()
	if err := c.checkSender(r.BrokerID, r.BrokerEpoch); err != nil {
		return nil, err
	}
	t := c.term.Load()
	if t == nil {
		return nil, controller.ErrNotController // elected, but not active yet
	}
	known, err := c.control.LoadTopics(ctx, slices.DeleteFunc(names, c.topics.Deleting)...)
	if err != nil {
		return nil, err
	}
	var changes []controller.InSync
	errs := make(map[*kmsg.AlterPartitionRequestTopicPartition]error)
	for i := range r.Topics {
		in := &r.Topics[i]
		topic := topicIn(known, in)
		for j := range in.Partitions {
			p := &in.Partitions[j]
			next, err := t.nextISR(r, topic, p)
			if errs[p] = err; next != nil {
				changes = append(changes, controller.InSync{Topic: topic, Partition: p.Partition, Replicas: next})
			}
		}
	}
	changed, err := c.control.ChangeInSync(ctx, changes)
	if err != nil {
		return nil, err
	}
	t.announcer.Update(announcements(changed, t.offline)...)
	if err := t.apply(ctx, updates(changed, t.offline)); err != nil {
		return nil, err
	}
	return alterPartitionResults(r, known, errs), nil
}

// namesIn returns the names of a request's topics, without those whose id is unknown.
func (c *Controller) namesIn(r *kmsg.AlterPartitionRequest) (names []string) {
	for i := range r.Topics {
		name := r.Topics[i].Topic
		if r.Version > 1 {
			t := c.catalog.ByID(r.Topics[i].TopicID)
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
	i := slices.IndexFunc(known, func(t controller.Topic) bool {
		return t.Name == in.Topic || in.Topic == "" && t.ID == in.TopicID
	})
	if i < 0 {
		return nil
	}
	return &known[i]
}

// nextISR returns the new ISR of a partition, or nil if it does not change.
func (t *term) nextISR(
	r *kmsg.AlterPartitionRequest, topic *controller.Topic, in *kmsg.AlterPartitionRequestTopicPartition,
) ([]int32, error) {
	if topic == nil && r.Version > 1 {
		return nil, kerr.UnknownTopicID
	}
	if topic == nil || in.Partition < 0 || int(in.Partition) >= len(topic.Partitions) ||
		topic.Partitions[in.Partition].LeaderEpoch < 0 {
		return nil, kerr.UnknownTopicOrPartition
	}
	current := &topic.Partitions[in.Partition]
	next, eligible := t.proposedISR(r, in, t.offline(topic, in.Partition))
	switch {
	case in.LeaderEpoch > current.LeaderEpoch || in.PartitionEpoch > current.Version:
		return nil, controller.ErrNotController // the leader has heard from a newer controller
	case in.LeaderEpoch < current.LeaderEpoch:
		return nil, kerr.FencedLeaderEpoch
	case r.BrokerID != current.Leader || in.LeaderRecoveryState != 0,
		!slices.Contains(next, current.Leader) || !containsAll(current.Replicas, next):
		return nil, kerr.InvalidRequest
	case len(next) == len(current.ISR) && containsAll(current.ISR, next):
		return nil, nil // the leader repeats a request whose response was lost
	case in.PartitionEpoch < current.Version:
		return nil, kerr.InvalidUpdateVersion
	}
	if slices.ContainsFunc(next, func(id int32) bool { return !slices.Contains(current.ISR, id) && !eligible(id) }) {
		if r.Version < 2 {
			return nil, kerr.OperationNotAttempted
		}
		return nil, kerr.IneligibleReplica
	}
	return next, nil
}

// proposedISR returns the ISR that a leader asks for, and which brokers may join it: those that are registered with the
// epoch that the leader knows and whose replica is not offline.
func (c *Controller) proposedISR(
	r *kmsg.AlterPartitionRequest, in *kmsg.AlterPartitionRequestTopicPartition, offline []int32,
) (next []int32, eligible func(int32) bool) {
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
	live := c.cluster.Snapshot()
	return next, func(id int32) bool {
		i, isLive := live.Find(id)
		epoch, given := epochs[id]
		return isLive && !slices.Contains(offline, id) &&
			(!given || epoch == control.NoBrokerEpoch || epoch == live.Brokers[i].Epoch)
	}
}

func containsAll(all, some []int32) bool {
	return !slices.ContainsFunc(some, func(id int32) bool { return !slices.Contains(all, id) })
}

// alterPartitionResults returns each partition's current state or its error.
func alterPartitionResults(
	r *kmsg.AlterPartitionRequest, known []controller.Topic,
	errs map[*kmsg.AlterPartitionRequestTopicPartition]error,
) (out []kmsg.AlterPartitionResponseTopic) {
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
				current := &t.Partitions[asked.Partition]
				p.LeaderID, p.LeaderEpoch = current.Leader, current.LeaderEpoch
				p.ISR, p.PartitionEpoch = current.ISR, current.Version
			}
			topic.Partitions = append(topic.Partitions, p)
		}
		out = append(out, topic)
	}
	return out
}
