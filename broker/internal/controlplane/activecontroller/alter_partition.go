package activecontroller

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// AlterPartition (key 56), versions 0 to 3: a leader changes the ISR of its partitions (KIP-497, KIP-841, KIP-903).
// Kafka's brokers send it from 2.7 on; older ones write the state themselves and leave a notification.
//
// Each partition gets the result that Kafka 3.9 gives, except for an ineligible replica at version 0. If the write
// fails, the whole request does, and the leader repeats it.

func (c *Controller) handleAlterPartition(
	ctx context.Context, req api.Request, r *kmsg.AlterPartitionRequest,
) kmsg.Response {
	if err := req.Check(api.ClusterAction, api.Cluster()); err != nil {
		resp := kmsg.NewPtrAlterPartitionResponse()
		resp.ErrorCode = kafkaerr.Code(err)
		return resp
	}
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
	named := c.namedIn(r)
	names := slices.Collect(maps.Keys(named))
	defer c.replicas.Locks().Lock(names...)()
	if err := c.checkSender(r.BrokerID, r.BrokerEpoch); err != nil {
		return nil, err
	}
	t, err := c.activeTerm()
	if err != nil {
		return nil, err
	}
	names = slices.DeleteFunc(slices.Clone(names), c.topics.Deleting)
	var stored []*partialTopic
	var decisions []isrDecision
	var errs map[*kmsg.AlterPartitionRequestTopicPartition]error
	err = retryConflicts(func() (err error) {
		if stored, err = t.readPartitions(ctx, names, named); err != nil {
			return err
		}
		if decisions, errs, err = t.decideISRs(r, stored); err != nil {
			return err
		}
		return t.commitISRs(ctx, decisions)
	})
	if err == nil {
		err = t.publishPartitions(ctx, changedBy(decisions), t.announcer.Update)
	}
	if err != nil {
		// The write may have been made all the same. A leader on this broker finds that out by itself and updates the
		// catalog, which then no longer shows what the others know.
		own := r.BrokerID == t.nodeID
		t.post(func() {
			for _, name := range names {
				w := t.addToBacklog(name)
				w.announce = w.announce || own
			}
		})
		return nil, err
	}
	for _, topic := range stored {
		t.revisitIfOutdated(topic)
		if t.anyUnsettled(topic) { // handleRecheck may have come too early to see the change
			t.post(func() { t.addToBacklog(topic.Name) })
		}
	}
	return alterPartitionResults(r, stored, errs), nil
}

// decideISRs returns the changes that a request makes, and the error of each of its partitions.
func (t *term) decideISRs(
	r *kmsg.AlterPartitionRequest, stored []*partialTopic,
) (decisions []isrDecision, errs map[*kmsg.AlterPartitionRequestTopicPartition]error, err error) {
	brokers, topics := t.statuses(), indexTopics(stored)
	errs = make(map[*kmsg.AlterPartitionRequestTopicPartition]error)
	changed := make(map[*controller.Partition]bool)
	for i := range r.Topics {
		in := &r.Topics[i]
		topic := topics.find(in)
		var name string
		var effective config.Topic
		if topic != nil {
			name = topic.Name
			if effective, err = replica.EffectiveConfig(t.settings(), topic.Config); err != nil {
				return nil, nil, err
			}
		}
		for j := range in.Partitions {
			p := &in.Partitions[j]
			next, err := t.nextISR(r, topic, p, t.conditions(brokers, name, &effective, nil))
			if errs[p] = err; next == nil {
				continue
			}
			if changed[topic.states[p.Partition]] {
				errs[p] = kerr.InvalidUpdateVersion // the request names the partition twice
				continue
			}
			changed[topic.states[p.Partition]] = true
			d := newISRDecision(topic, p.Partition)
			d.Next = t.conditions(brokers, name, &effective, nil).ChangeISR(d.Next, next)
			d.Next.Recovering = p.LeaderRecoveryState != 0
			d.reasons = []string{"the leader has changed the ISR"}
			decisions = append(decisions, d)
		}
	}
	return decisions, errs, nil
}

// revisitIfOutdated finds what restarted brokers have written without a notification. Until that is announced, the
// requests of the partition's leader are rejected.
func (t *term) revisitIfOutdated(stored *partialTopic) {
	known := t.catalog.ByName(stored.Name)
	for n, state := range stored.states {
		if known == nil || known.Partition(n) == nil ||
			!matches(known.Partition(n).Leadership(), state, t.offline(&stored.Topic, n)) {
			t.events.Notify(meta.TopicPath(stored.Name))
			return
		}
	}
}

// namedIn returns the partitions of a request by the names of their topics, without those whose id is unknown.
func (c *Controller) namedIn(r *kmsg.AlterPartitionRequest) map[string][]int32 {
	named := make(map[string][]int32)
	for i := range r.Topics {
		name := r.Topics[i].Topic
		if r.Version > 1 {
			t := c.catalog.ByID(r.Topics[i].TopicID)
			if t == nil {
				continue
			}
			name = t.Name
		}
		for j := range r.Topics[i].Partitions {
			named[name] = append(named[name], r.Topics[i].Partitions[j].Partition)
		}
	}
	return named
}

// topicIndex finds the topics of a request among those that were read.
type topicIndex struct {
	byName map[string]*partialTopic
	byID   map[[16]byte]*partialTopic
}

func indexTopics(known []*partialTopic) topicIndex {
	index := topicIndex{map[string]*partialTopic{}, map[[16]byte]*partialTopic{}}
	for _, t := range known {
		index.byName[t.Name], index.byID[t.ID] = t, t
	}
	return index
}

// find returns nil for a topic that is not there.
func (x topicIndex) find(in *kmsg.AlterPartitionRequestTopic) *partialTopic {
	if in.Topic != "" {
		return x.byName[in.Topic]
	}
	return x.byID[in.TopicID]
}

// nextISR returns the new ISR of a partition, or nil if it does not change.
func (t *term) nextISR(
	r *kmsg.AlterPartitionRequest, topic *partialTopic, in *kmsg.AlterPartitionRequestTopicPartition,
	c election.Conditions,
) ([]int32, error) {
	if topic == nil && r.Version > 1 {
		return nil, kerr.UnknownTopicID
	}
	if topic == nil || topic.states[in.Partition] == nil || topic.states[in.Partition].LeaderEpoch < 0 {
		return nil, kerr.UnknownTopicOrPartition
	}
	current := topic.states[in.Partition]
	next, eligible := t.proposedISR(r, in, slices.Concat(c.Offline, t.offline(&topic.Topic, in.Partition)), c.Brokers)
	stalled := c.Stalled(*current, next) // they would be removed again at once
	recovering := in.LeaderRecoveryState != 0
	switch {
	case in.LeaderEpoch > current.LeaderEpoch || in.PartitionEpoch > current.Version:
		return nil, controller.ErrNotController // the leader has heard from a newer controller
	case in.LeaderEpoch < current.LeaderEpoch:
		return nil, kerr.FencedLeaderEpoch
	case r.BrokerID != current.Leader,
		recovering && (!current.Recovering || len(next) > 1),
		!slices.Contains(next, current.Leader) || !containsAll(current.Replicas, next):
		return nil, kerr.InvalidRequest
	case len(next) == len(current.ISR) && containsAll(current.ISR, next) && recovering == current.Recovering:
		return nil, nil // the leader repeats a request whose response was lost
	case in.PartitionEpoch < current.Version:
		return nil, kerr.InvalidUpdateVersion
	}
	if slices.ContainsFunc(next, func(id int32) bool {
		return !slices.Contains(current.ISR, id) && (!eligible(id) || slices.Contains(stalled, id))
	}) {
		switch r.Version {
		case 0:
			// After an error, Kafka 2.8 waits for the replica and changes the ISR no more until the next leader epoch.
			// It takes the ISR of a response without an error, even if that is not the one it has asked for.
			return nil, nil
		case 1:
			return nil, kerr.OperationNotAttempted
		}
		return nil, kerr.IneligibleReplica
	}
	return next, nil
}

// proposedISR returns the ISR that a leader asks for, and which brokers may join it: those that are healthy, registered
// with the epoch that the leader knows, and whose replica is not offline.
func (c *Controller) proposedISR(
	r *kmsg.AlterPartitionRequest, in *kmsg.AlterPartitionRequestTopicPartition, offline []int32,
	brokers map[int32]election.Status,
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
	next = api.Distinct(next)
	live := c.cluster.Snapshot()
	return next, func(id int32) bool {
		i, isLive := live.Find(id)
		epoch, given := epochs[id]
		return isLive && brokers[id] == election.Healthy && !slices.Contains(offline, id) &&
			(!given || epoch == controlapi.NoBrokerEpoch || epoch == live.Brokers[i].Epoch)
	}
}

func containsAll(all, some []int32) bool {
	return !slices.ContainsFunc(some, func(id int32) bool { return !slices.Contains(all, id) })
}

// alterPartitionResults returns each partition's current state or its error.
func alterPartitionResults(
	r *kmsg.AlterPartitionRequest, known []*partialTopic,
	errs map[*kmsg.AlterPartitionRequestTopicPartition]error,
) (out []kmsg.AlterPartitionResponseTopic) {
	topics := indexTopics(known)
	for i := range r.Topics {
		in := &r.Topics[i]
		topic := kmsg.NewAlterPartitionResponseTopic()
		topic.Topic, topic.TopidID = in.Topic, in.TopicID
		t := topics.find(in)
		for j := range in.Partitions {
			asked := &in.Partitions[j]
			p := kmsg.NewAlterPartitionResponseTopicPartition()
			p.Partition = asked.Partition
			if err := errs[asked]; err != nil {
				p.ErrorCode = kafkaerr.Code(err)
			} else {
				current := t.states[asked.Partition]
				p.LeaderID, p.LeaderEpoch = current.Leader, current.LeaderEpoch
				p.ISR, p.PartitionEpoch = current.ISR, current.Version
				if current.Recovering {
					p.LeaderRecoveryState = 1
				}
			}
			topic.Partitions = append(topic.Partitions, p)
		}
		out = append(out, topic)
	}
	return out
}
