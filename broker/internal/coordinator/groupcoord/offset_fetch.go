package groupcoord

import (
	"context"
	"slices"
	"sort"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/leadcheck"
)

// The first versions of OffsetFetch with a feature.
const (
	fetchTopLevelErrorVersion = 2 // one error for the request instead of each partition; null topics ask for all
	fetchBatchedVersion       = 8 // several groups, each with its own error
)

type fetchedOffset = kmsg.OffsetFetchResponseGroupTopicPartition

// handleOffsetFetch reports offset -1 without an error for whatever was never committed, even if the group, topic or
// partition is unknown. It needs DESCRIBE on the group and the topics; a request for all topics leaves out the others.
func (c *Coordinator) handleOffsetFetch(
	ctx context.Context, req api.Request, r *kmsg.OffsetFetchRequest,
) kmsg.Response {
	resp := kmsg.NewPtrOffsetFetchResponse()
	if r.Version < fetchBatchedVersion {
		c.fetchOneGroup(ctx, req, r, resp)
		return resp
	}
	resp.Groups = make([]kmsg.OffsetFetchResponseGroup, 0, len(r.Groups))
	seen := make(map[string]bool, len(r.Groups))
	for i := range r.Groups {
		if seen[r.Groups[i].Group] {
			continue
		}
		seen[r.Groups[i].Group] = true
		resp.Groups = append(resp.Groups, c.fetchGroup(ctx, req, &r.Groups[i], r))
	}
	return resp
}

// fetchGroup returns the result for one group, for version 8 and later.
func (c *Coordinator) fetchGroup(
	ctx context.Context, req api.Request, in *kmsg.OffsetFetchRequestGroup, r *kmsg.OffsetFetchRequest,
) kmsg.OffsetFetchResponseGroup {
	out := kmsg.NewOffsetFetchResponseGroup()
	out.Group = in.Group
	out.Topics = []kmsg.OffsetFetchResponseGroupTopic{}
	byID := r.Version >= topicIDVersion
	p, err := findAuthorized(req, api.Describe, in.Group, c.Find)
	if err == nil {
		err = p.confirmLeadership(ctx)
	}
	if err == nil {
		err = p.checkFetch(in)
	}
	if err == nil {
		err = p.removeReplaced(ctx, in.Group)
	}
	if err != nil {
		out.ErrorCode = err.Code
		return out
	}
	q := offsetQuery{req, p, in.Group, r.RequireStable}
	if in.Topics == nil {
		for _, t := range c.allOffsets(q) {
			if t.id == ([16]byte{}) && byID {
				continue // the topic was deleted just now
			}
			out.Topics = append(out.Topics,
				kmsg.OffsetFetchResponseGroupTopic{Topic: t.name, TopicID: t.id, Partitions: t.parts})
		}
	}
	seen := api.SeenPartitions{}
	for i := range in.Topics {
		t := &in.Topics[i]
		one := kmsg.NewOffsetFetchResponseGroupTopic()
		one.Topic, one.TopicID = t.Topic, t.TopicID
		name, unknown := t.Topic, (*kerr.Error)(nil)
		if byID {
			if known := c.config.Catalog.ByID(t.TopicID); known != nil {
				name = known.Name
			} else {
				unknown = kerr.UnknownTopicID
			}
		}
		one.Partitions = q.partitions(name, seen.Unseen(t.Topic+string(t.TopicID[:]), t.Partitions), unknown)
		out.Topics = append(out.Topics, one)
	}
	if p.Resigned() {
		return c.fetchGroup(ctx, req, in, r) // offsets that were unloaded meanwhile would look as if never committed
	}
	return out
}

// confirmLeadership keeps a coordinator that was replaced during a pause or a cut from giving old offsets.
func (p *shard) confirmLeadership(ctx context.Context) *kerr.Error {
	check := leadcheck.Check{Metadata: p.c.config.Metadata, OutOfTouch: p.c.config.OutOfTouch}
	if !check.Confirms(ctx, p.Partition) {
		return kerr.NotCoordinator // the client looks for the coordinator again, and may find a successor
	}
	return nil
}

// checkFetch fences a member of a consumer or streams group, which names itself from version 9 on.
func (p *shard) checkFetch(in *kmsg.OffsetFetchRequestGroup) (err *kerr.Error) {
	p.Read(in.Group, func(m *machine) {
		if g, ok := m.modern.(committingGroup); ok {
			err = g.CheckFetch(in.MemberID, in.MemberEpoch)
		}
	})
	return err
}

// fetchOneGroup fills in the response for versions 0 to 7.
func (c *Coordinator) fetchOneGroup(
	ctx context.Context, req api.Request, r *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse,
) {
	resp.Topics = []kmsg.OffsetFetchResponseTopic{}
	p, err := findAuthorized(req, api.Describe, r.Group, c.Find)
	if err == nil {
		err = p.confirmLeadership(ctx)
	}
	if err == nil {
		err = p.removeReplaced(ctx, r.Group)
	}
	if err != nil && r.Version >= fetchTopLevelErrorVersion {
		resp.ErrorCode = err.Code
		return
	}
	q := offsetQuery{req, p, r.Group, r.RequireStable}
	if r.Topics == nil && r.Version >= fetchTopLevelErrorVersion {
		for _, t := range c.allOffsets(q) {
			resp.Topics = append(resp.Topics, unbatchedTopic(t.name, t.parts))
		}
	}
	seen := api.SeenPartitions{}
	for i := range r.Topics {
		t := &r.Topics[i]
		offsets := q.partitions(t.Topic, seen.Unseen(t.Topic, t.Partitions), err)
		resp.Topics = append(resp.Topics, unbatchedTopic(t.Topic, offsets))
	}
	if err == nil && p.Resigned() {
		c.fetchOneGroup(ctx, req, r, resp) // as in fetchGroup
	}
}

// offsetQuery reads the offsets of one group. With stable (version 7, KIP-447), an offset that an open transaction may
// change is reported as UNSTABLE_OFFSET_COMMIT.
type offsetQuery struct {
	req    api.Request
	p      *shard
	id     string
	stable bool
}

// partitions returns the offsets of some partitions of a topic, or err for each if that is not nil.
func (q offsetQuery) partitions(topic string, partitions []int32, err *kerr.Error) []fetchedOffset {
	if err == nil {
		err = kafkaerr.Of(q.req.Check(api.Describe, api.Topic(topic)))
	}
	out := make([]fetchedOffset, len(partitions))
	for i, n := range partitions {
		out[i] = noOffset(n)
		if err != nil {
			out[i].ErrorCode = err.Code
		}
	}
	if err != nil {
		return out
	}
	q.p.Read(q.id, func(m *machine) {
		for i, n := range partitions {
			at := group.Partition{Topic: topic, Number: n}
			if o, ok := m.Committed(at); ok || q.stable && m.Unstable(at) {
				out[i] = q.one(m, at, o)
			}
		}
	})
	return out
}

// one returns the result for a partition with a committed or pending offset.
func (q offsetQuery) one(m *machine, at group.Partition, o group.Offset) fetchedOffset {
	if q.stable && m.Unstable(at) {
		out := noOffset(at.Number)
		out.ErrorCode = kerr.UnstableOffsetCommit.Code
		return out
	}
	return fetched(at.Number, o)
}

func noOffset(n int32) fetchedOffset {
	return fetchedOffset{Partition: n, Offset: -1, LeaderEpoch: -1, Metadata: new(string)}
}

func fetched(n int32, o group.Offset) fetchedOffset {
	return fetchedOffset{Partition: n, Offset: o.Offset, LeaderEpoch: max(o.LeaderEpoch, -1), Metadata: &o.Metadata}
}

// unbatchedTopic converts offsets to the types of versions 0 to 7.
func unbatchedTopic(name string, offsets []fetchedOffset) kmsg.OffsetFetchResponseTopic {
	partitions := make([]kmsg.OffsetFetchResponseTopicPartition, len(offsets))
	for i := range offsets {
		partitions[i] = kmsg.OffsetFetchResponseTopicPartition(offsets[i])
	}
	return kmsg.OffsetFetchResponseTopic{Topic: name, Partitions: partitions}
}

// topicOffsets are all offsets that a group has for one topic.
type topicOffsets struct {
	name  string
	id    [16]byte
	parts []fetchedOffset
}

// allOffsets returns all offsets of a group that the sender may see, sorted by topic and partition.
func (c *Coordinator) allOffsets(q offsetQuery) []topicOffsets {
	byTopic := make(map[string][]fetchedOffset)
	q.p.Read(q.id, func(m *machine) {
		for at, o := range m.AllCommitted {
			byTopic[at.Topic] = append(byTopic[at.Topic], q.one(m, at, o))
		}
		if !q.stable {
			return
		}
		// To leave out a partition whose first offset is in an open transaction would say that it has none.
		listed := make(map[group.Partition]bool)
		for at := range m.AllUnstable {
			if _, committed := m.Committed(at); !committed && !listed[at] {
				listed[at] = true
				byTopic[at.Topic] = append(byTopic[at.Topic], q.one(m, at, group.Offset{}))
			}
		}
	})
	all := make([]topicOffsets, 0, len(byTopic))
	for name, parts := range byTopic {
		if !q.req.May(api.Describe, api.Topic(name)) {
			continue
		}
		sort.Slice(parts, func(i, j int) bool { return parts[i].Partition < parts[j].Partition })
		t := topicOffsets{name: name, parts: parts}
		if known := c.config.Catalog.ByName(name); known != nil {
			t.id = known.ID
		}
		all = append(all, t)
	}
	slices.SortFunc(all, func(x, y topicOffsets) int { return strings.Compare(x.name, y.name) })
	return all
}
