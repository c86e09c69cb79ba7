package discovery

import (
	"context"
	"slices"
	"sort"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
)

// handleDescribeTopicPartitions returns one page of partitions, ordered by topic name, and the cursor of the next page
// (KIP-966). An empty list asks for all topics. It never creates a topic. Unlike in Metadata, a partition without a
// leader has no error.
func (h *Handlers) handleDescribeTopicPartitions(
	ctx context.Context, req api.Request, r *kmsg.DescribeTopicPartitionsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	names, err := h.namesFromCursor(r)
	if err != nil {
		for i := range r.Topics {
			resp.Topics = append(resp.Topics, failedDescription(req, r.Topics[i].Topic, err))
		}
		return resp
	}
	names, denied := describable(req, names, len(r.Topics) > 0)
	left := int(max(min(r.ResponsePartitionLimit, h.MaxPartitionsPerPage), 1))
	for _, name := range names {
		first := 0
		if r.Cursor != nil && r.Cursor.Topic == name {
			first = int(r.Cursor.Partition)
		}
		if left == 0 {
			resp.NextCursor = cursorAt(name, 0)
			break
		}
		t := h.Catalog.ByName(name)
		if !announced(t) {
			if len(r.Topics) > 0 {
				resp.Topics = append(resp.Topics, failedDescription(req, name, missingTopicError(name)))
			}
			continue
		}
		described, next := h.describePartitions(req, t, first, left)
		resp.Topics = append(resp.Topics, described)
		if next >= 0 {
			resp.NextCursor = cursorAt(name, next)
			break
		}
		left -= len(described.Partitions)
	}
	h.addEligible(ctx, resp.Topics)
	resp.Topics = append(resp.Topics, denied...)
	return resp
}

// describable returns the topics that the sender may describe. If it has named the others, it also returns their
// errors.
func describable(
	req api.Request, names []string, named bool,
) (allowed []string, denied []kmsg.DescribeTopicPartitionsResponseTopic) {
	allowed = slices.DeleteFunc(names, func(name string) bool {
		if !named {
			return !req.May(api.Describe, api.Topic(name))
		}
		err := req.Check(api.Describe, api.Topic(name))
		if err != nil {
			denied = append(denied, failedDescription(req, name, err))
		}
		return err != nil
	})
	return allowed, denied
}

// namesFromCursor returns the sorted names of the requested topics, starting at the cursor.
func (h *Handlers) namesFromCursor(r *kmsg.DescribeTopicPartitionsRequest) ([]string, error) {
	var names []string
	for i := range r.Topics {
		names = append(names, r.Topics[i].Topic)
	}
	if len(r.Topics) == 0 {
		for _, t := range h.Catalog.All() {
			names = append(names, t.Name)
		}
	}
	sort.Strings(names)
	names = slices.Compact(names)
	if r.Cursor == nil {
		return names, nil
	}
	at, found := slices.BinarySearch(names, r.Cursor.Topic)
	if len(r.Topics) > 0 && !found {
		return nil, kafkaerr.New(kerr.InvalidRequest, "topic list should contain the cursor topic: %s", r.Cursor.Topic)
	}
	if r.Cursor.Partition < 0 {
		return nil, kafkaerr.New(kerr.InvalidRequest, "cursor partition must be valid: %d", r.Cursor.Partition)
	}
	return names[at:], nil
}

func cursorAt(topic string, partition int) *kmsg.DescribeTopicPartitionsResponseNextCursor {
	c := kmsg.NewDescribeTopicPartitionsResponseNextCursor()
	c.Topic, c.Partition = topic, int32(partition)
	return &c
}

func missingTopicError(name string) error {
	if err := controller.CheckName(name); err != nil {
		return err
	}
	return kerr.UnknownTopicOrPartition
}

func failedDescription(req api.Request, name string, err error) kmsg.DescribeTopicPartitionsResponseTopic {
	out := kmsg.NewDescribeTopicPartitionsResponseTopic()
	out.Topic, out.ErrorCode = &name, kafkaerr.Code(err)
	out.IsInternal = systemtopic.IsInternal(name)
	out.Partitions = []kmsg.DescribeTopicPartitionsResponseTopicPartition{}
	if err := kafkaerr.Of(err); err != kerr.InvalidRequest && err != kerr.TopicAuthorizationFailed {
		out.AuthorizedOperations = req.AuthorizedOperations(api.Topic(name))
	}
	return out
}

// describePartitions describes at most limit partitions. It also returns the index of the next one, or -1.
func (h *Handlers) describePartitions(
	req api.Request, t *replica.Topic, first, limit int,
) (out kmsg.DescribeTopicPartitionsResponseTopic, next int) {
	out = kmsg.NewDescribeTopicPartitionsResponseTopic()
	out.Topic, out.TopicID, out.IsInternal = &t.Name, t.ID, t.Internal
	out.AuthorizedOperations = req.AuthorizedOperations(api.Topic(t.Name))
	parts := t.Announced()
	live := h.Cluster.Snapshot()
	from := min(first, len(parts))
	to := min(from+limit, len(parts))
	out.Partitions = make([]kmsg.DescribeTopicPartitionsResponseTopicPartition, 0, to-from)
	for _, p := range parts[from:to] {
		one := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
		s := p.Metadata(live)
		one.Partition, one.LeaderID, one.LeaderEpoch = p.Index, s.Leader, s.Epoch
		one.Replicas, one.ISR, one.OfflineReplicas = s.Replicas, s.ISR, offlineFor(&s, live, req.Conn.Listener)
		if s.Err == nil && !live.Reachable(s.Leader, req.Conn.Listener) {
			one.LeaderID = replica.NoLeader
		}
		one.EligibleLeaderReplicas, one.LastKnownELR = []int32{}, []int32{}
		out.Partitions = append(out.Partitions, one)
	}
	if to < len(parts) {
		return out, to
	}
	return out, -1
}

// eligibleWait bounds the reads of addEligible, so that an outage of ZooKeeper does not hold up the rest of a response.
const eligibleWait = 2 * time.Second

// addEligible fills in the ELR of the partitions that have replicas outside their ISR. Control requests do not carry
// it, so it is read from the tree. It stays empty if that fails.
func (h *Handlers) addEligible(ctx context.Context, topics []kmsg.DescribeTopicPartitionsResponseTopic) {
	var paths []string
	var partitions []*kmsg.DescribeTopicPartitionsResponseTopicPartition
	for _, t := range topics {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; len(p.Replicas) > 1 && len(p.ISR) < len(p.Replicas) {
				paths, partitions = append(paths, meta.PartitionStatePath(*t.Topic, p.Partition)), append(partitions, p)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, eligibleWait)
	defer cancel()
	_ = controller.InParallel(len(paths), func(i int) error {
		data, _, err := h.Tree.Get(ctx, paths[i])
		if err != nil {
			return ctx.Err()
		}
		if state, err := meta.DecodePartitionState(data); err == nil {
			p := partitions[i]
			for _, id := range state.ELR {
				if !slices.Contains(p.ISR, id) { // the tree may be ahead of the catalog, or behind
					p.EligibleLeaderReplicas = append(p.EligibleLeaderReplicas, id)
				}
			}
			p.LastKnownELR = append(p.LastKnownELR, state.LastKnownELR...)
		}
		return nil
	})
}
