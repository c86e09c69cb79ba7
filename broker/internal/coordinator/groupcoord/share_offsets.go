package groupcoord

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/coordinator/groupcoord/sharegroup"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
)

// shareLagVersion is the first version of DescribeShareGroupOffsets with the lag (KIP-1226).
const shareLagVersion = 1

// shareLagTimeout bounds the wait for other leaders. The lag of a partition whose leader does not respond is unknown.
const shareLagTimeout = 5 * time.Second

type (
	shareOffsetsQuery     = kmsg.DescribeShareGroupOffsetsRequestGroupTopic
	shareOffsetsTopic     = kmsg.DescribeShareGroupOffsetsResponseGroupTopic
	shareOffsetsPartition = kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition
)

// shareOffsetQueries is the entries of a response that the share coordinator has to fill.
type shareOffsetQueries struct {
	keys    []sharestate.Key
	entries []*shareOffsetsPartition
}

func (c *Coordinator) handleDescribeShareOffsets(
	ctx context.Context, req api.Request, r *kmsg.DescribeShareGroupOffsetsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrDescribeShareGroupOffsetsResponse()
	var queries shareOffsetQueries
	seen := make(map[string]bool)
	for _, asked := range r.Groups {
		if seen[asked.GroupID] {
			continue
		}
		seen[asked.GroupID] = true
		topics, err := c.listShareOffsets(req, asked, &queries)
		resp.Groups = append(resp.Groups, kmsg.DescribeShareGroupOffsetsResponseGroup{
			GroupID: asked.GroupID, Topics: topics, ErrorCode: kafkaerr.Code(err), ErrorMessage: kafkaerr.Message(err),
		})
	}
	if len(queries.keys) > 0 {
		c.fillShareOffsets(ctx, queries, r.Version >= shareLagVersion)
	}
	return resp
}

// listShareOffsets returns the topics of one group for a response, and adds the partitions that have state to queries.
// As in Kafka, a group that does not exist merely has no offsets.
func (c *Coordinator) listShareOffsets(
	req api.Request, asked kmsg.DescribeShareGroupOffsetsRequestGroup, queries *shareOffsetQueries,
) ([]shareOffsetsTopic, error) {
	if err := c.checkShareRequest(req, api.Describe, asked.GroupID); err != nil {
		return nil, err
	}
	var listed []sharegroup.Topic
	err := c.readShareGroup(asked.GroupID, func(g *shareGroup) { listed = g.Topics() })
	if err != nil && kafkaerr.Of(err) != kerr.GroupIDNotFound && asked.GroupID != "" {
		return nil, err
	}
	initialized, wanted := make(map[[16]byte][]int32), asked.Topics
	slices.SortFunc(listed, func(a, b sharegroup.Topic) int { return cmp.Compare(a.Name, b.Name) })
	for _, t := range listed {
		initialized[t.ID] = t.Initialized
		if asked.Topics == nil && len(t.Initialized) > 0 && c.config.Catalog.ByID(t.ID) != nil &&
			req.May(api.Describe, api.Topic(t.Name)) {
			wanted = append(wanted, shareOffsetsQuery{Topic: t.Name, Partitions: t.Initialized})
		}
	}
	var topics []shareOffsetsTopic
	for _, t := range wanted {
		out := shareOffsetsTopic{Topic: t.Topic, Partitions: make([]shareOffsetsPartition, len(t.Partitions))}
		denied := req.Check(api.Describe, api.Topic(t.Topic))
		if known := c.config.Catalog.ByName(t.Topic); known != nil && denied == nil {
			out.TopicID = known.ID
		}
		for i, index := range t.Partitions {
			out.Partitions[i] = shareOffsetsPartition{
				Partition: index, StartOffset: sharestate.Unset, Lag: -1,
				ErrorCode: kafkaerr.Code(denied), ErrorMessage: kafkaerr.Message(denied),
			}
			if _, found := slices.BinarySearch(initialized[out.TopicID], index); found {
				key := sharestate.Key{Group: asked.GroupID, TopicID: out.TopicID, Partition: index}
				queries.keys, queries.entries = append(queries.keys, key), append(queries.entries, &out.Partitions[i])
			}
		}
		topics = append(topics, out)
	}
	return topics, nil
}

// fillShareOffsets reads the start offsets, and computes the lag: the offsets from there to the high watermark, without
// those that are acknowledged or archived already, or that a restore has skipped.
func (c *Coordinator) fillShareOffsets(ctx context.Context, q shareOffsetQueries, withLag bool) {
	summaries := c.config.ShareState.ReadSummary(ctx, q.keys)
	partitions := make([]*replica.Partition, len(q.keys)) // nil where no lag is computed
	for i, s := range summaries {
		if s.Err != nil {
			q.entries[i].ErrorCode, q.entries[i].ErrorMessage = s.Err.Code, new(s.Err.Description)
			continue
		}
		q.entries[i].StartOffset, q.entries[i].LeaderEpoch = s.StartOffset, s.LeaderEpoch
		if withLag && s.StartOffset != sharestate.Unset && s.DeliveryCompleteCount != sharestate.Unset {
			partitions[i] = c.partitionOf(q.keys[i])
		}
	}
	ctx, cancel := context.WithTimeout(ctx, shareLagTimeout)
	defer cancel()
	ends := lag.HighWatermarks(ctx, c.config.Peers, partitions)
	for i, s := range summaries {
		if end, ok := ends[partitions[i]]; ok {
			q.entries[i].Lag = end.Offset - s.StartOffset - int64(s.DeliveryCompleteCount) // can be negative
			if end.Skips != nil {
				all := lag.Lag{Records: end.Skips.Count(s.StartOffset, end.Offset), Skips: end.Skips}
				q.entries[i].Lag = all.Unfinished(s.StartOffset, int64(s.DeliveryCompleteCount))
			}
		}
	}
}

// partitionOf returns the partition of a key, or nil.
func (c *Coordinator) partitionOf(key sharestate.Key) *replica.Partition {
	if t := c.config.Catalog.ByID(key.TopicID); t != nil {
		return t.Partition(key.Partition)
	}
	return nil
}

// ShareOffset is how far a share group has come in a partition.
type ShareOffset struct {
	Group string
	// Position is at the start offset.
	lag.Position
	// Complete counts the offsets after the start offset that are acknowledged or archived.
	Complete int64
}

// ShareOffsets returns the offsets of all loaded share groups. It leaves out partitions that were never fetched, and
// those whose share coordinator has not responded when ctx ends.
func (c *Coordinator) ShareOffsets(ctx context.Context) []ShareOffset {
	var keys []sharestate.Key
	for _, p := range c.Shards() {
		for _, s := range p.Slots() {
			s.Read(func(m *machine) {
				if g := m.share(); g != nil {
					keys = g.appendKeys(keys)
				}
			})
		}
	}
	if len(keys) == 0 {
		return nil
	}
	var offsets []ShareOffset
	for i, s := range c.config.ShareState.ReadSummary(ctx, keys) {
		if p := c.partitionOf(keys[i]); p != nil && s.Err == nil && s.StartOffset != sharestate.Unset {
			at := lag.Position{Partition: p, Offset: s.StartOffset}
			offsets = append(offsets, ShareOffset{keys[i].Group, at, int64(max(s.DeliveryCompleteCount, 0))})
		}
	}
	return offsets
}

// appendKeys appends the keys of the group's initialized partitions.
func (g *shareGroup) appendKeys(keys []sharestate.Key) []sharestate.Key {
	for _, t := range g.Topics() {
		for _, index := range t.Initialized {
			keys = append(keys, sharestate.Key{Group: g.id, TopicID: t.ID, Partition: index})
		}
	}
	return keys
}
