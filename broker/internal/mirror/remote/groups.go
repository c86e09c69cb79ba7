package remote

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/prose"
)

const (
	// batchedFetchVersion is the first version of OffsetFetch that takes several groups.
	batchedFetchVersion = 8
	groupsPerRequest    = 50
)

// Groups has the coordinator of each group.
type Groups map[string]int32

func (g Groups) on(broker int32) (ids []string) {
	for id, coordinator := range g {
		if coordinator == broker {
			ids = append(ids, id)
		}
	}
	return ids
}

// Groups returns the groups that match and commit offsets, and after an error those of the other brokers. No broker
// lists a group whose coordinator is moving or down, so it looks up each of expected that is missing.
func (c *Client) Groups(ctx context.Context, match func(string) bool, expected []string) (Groups, error) {
	return c.listGroups(ctx, match, expected, func(g kmsg.ListGroupsResponseGroup) bool { return g.ProtocolType != "share" })
}

// ShareGroups is like Groups for share groups.
func (c *Client) ShareGroups(ctx context.Context, match func(string) bool, expected []string) (Groups, error) {
	return c.listGroups(ctx, match, expected, func(g kmsg.ListGroupsResponseGroup) bool { return g.ProtocolType == "share" })
}

func (c *Client) listGroups(
	ctx context.Context, match func(string) bool, expected []string, ofType func(kmsg.ListGroupsResponseGroup) bool,
) (groups Groups, err error) {
	groups = Groups{}
	err = c.eachBroker(func(broker int32, merge func(func())) error {
		resp, err := request[*kmsg.ListGroupsResponse](ctx, c, broker, kmsg.NewPtrListGroupsRequest(), 5)
		if err != nil {
			return err
		}
		merge(func() {
			for _, g := range resp.Groups {
				if ofType(g) && match(g.Group) {
					groups[g.Group] = broker
				}
			}
		})
		return refusal(resp.ErrorCode, "DESCRIBE on the cluster")
	})
	for _, id := range expected {
		if _, listed := groups[id]; listed || err != nil || !match(id) {
			continue
		}
		var resp *kmsg.FindCoordinatorResponse
		resp, err = request[*kmsg.FindCoordinatorResponse](ctx, c, anyBroker, &kmsg.FindCoordinatorRequest{CoordinatorKey: id}, 3)
		if err == nil {
			err = groupError(id, resp.ErrorCode)
		}
		if err == nil {
			groups[id] = resp.NodeID
		}
	}
	return groups, err
}

func groupError(id string, code int16) error {
	if err := groupRefusal(code); err != nil {
		return fmt.Errorf("group %s: %w", prose.Quote(id), err)
	}
	return nil
}

// groupRefusal takes a missing group for one without progress.
func groupRefusal(code int16) error {
	if code == kerr.GroupIDNotFound.Code {
		return nil
	}
	return refusal(code, "DESCRIBE on it")
}

// Offset is what a group has committed for a partition.
type Offset struct {
	Topic     string
	Partition int32
	Offset    int64
	Metadata  string
}

// OffsetQuery selects committed offsets.
type OffsetQuery struct {
	Groups Groups
	Topic  func(name string) bool
	// Stable makes it an error if an open transaction has offsets. Kafka tells that from 2.5 on.
	Stable bool
	// Reads, which may be nil, is told of every topic in which a group has offsets. The calls do not overlap.
	Reads func(group, topic string)
}

// Offsets calls visit for each group that has selected offsets. The calls do not overlap. It goes on after an error.
func (c *Client) Offsets(ctx context.Context, q OffsetQuery, visit func(group string, offsets []Offset)) error {
	answered := 0
	err := c.eachBroker(func(broker int32, merge func(func())) (first error) {
		for ids := q.Groups.on(broker); len(ids) > 0; {
			groups, asked, err := c.fetchOffsets(ctx, broker, ids[:min(len(ids), groupsPerRequest)], q.Stable)
			if err != nil {
				return err
			}
			ids = ids[asked:]
			for _, g := range groups {
				if _, wanted := q.Groups[g.Group]; !wanted {
					continue
				}
				offsets, code := q.selectFrom(g)
				first = cmp.Or(first, groupError(g.Group, code))
				merge(func() {
					for _, t := range g.Topics {
						if q.Reads != nil {
							q.Reads(g.Group, t.Topic)
						}
					}
					if answered++; len(offsets) > 0 {
						visit(g.Group, offsets)
					}
				})
			}
		}
		return first
	})
	if err == nil && answered < len(q.Groups) {
		return fmt.Errorf("the source has not answered for %s", prose.Count(len(q.Groups)-answered, "group"))
	}
	return err
}

func (q OffsetQuery) selectFrom(g kmsg.OffsetFetchResponseGroup) (offsets []Offset, code int16) {
	for _, t := range g.Topics {
		if !q.Topic(t.Topic) {
			continue
		}
		for _, p := range t.Partitions {
			if code = cmp.Or(code, p.ErrorCode); p.ErrorCode == 0 && p.Offset >= 0 {
				offsets = append(offsets, Offset{t.Topic, p.Partition, p.Offset, *cmp.Or(p.Metadata, new(string))})
			}
		}
	}
	return offsets, cmp.Or(g.ErrorCode, code)
}

// fetchOffsets asks for all the groups, or only for the first if the broker takes one at a time.
func (c *Client) fetchOffsets(
	ctx context.Context, broker int32, ids []string, stable bool,
) (groups []kmsg.OffsetFetchResponseGroup, asked int, err error) {
	req := &kmsg.OffsetFetchRequest{Group: ids[0], RequireStable: stable}
	for _, id := range ids {
		req.Groups = append(req.Groups, kmsg.OffsetFetchRequestGroup{Group: id})
	}
	resp, err := request[*kmsg.OffsetFetchResponse](ctx, c, broker, req, batchedFetchVersion)
	if err != nil {
		return nil, 0, err
	}
	if req.Version == batchedFetchVersion {
		return resp.Groups, len(ids), nil
	}
	only := kmsg.OffsetFetchResponseGroup{Group: ids[0], ErrorCode: resp.ErrorCode}
	for _, in := range resp.Topics {
		t := kmsg.OffsetFetchResponseGroupTopic{Topic: in.Topic}
		for _, p := range in.Partitions {
			t.Partitions = append(t.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(p))
		}
		only.Topics = append(only.Topics, t)
	}
	return append(groups, only), 1, nil
}

// WithMembers returns those of the groups that are known to have members, sorted.
func (c *Client) WithMembers(ctx context.Context, groups Groups) (active []string) {
	_ = c.eachBroker(func(broker int32, merge func(func())) error { // the result is only for a warning
		ids := groups.on(broker)
		if len(ids) == 0 {
			return nil
		}
		states, err := c.groupStates(ctx, broker, ids)
		ids = slices.DeleteFunc(ids, func(id string) bool { return slices.Contains([]string{"", "Empty", "Dead"}, states[id]) })
		merge(func() { active = append(active, ids...) })
		return err
	})
	slices.Sort(active)
	return active
}

// groupStates prefers ListGroups, which knows groups of every protocol but has no states before Kafka 2.6.
func (c *Client) groupStates(ctx context.Context, broker int32, ids []string) (map[string]string, error) {
	states, list := map[string]string{}, kmsg.NewPtrListGroupsRequest()
	if listed, err := request[*kmsg.ListGroupsResponse](ctx, c, broker, list, 4); err == nil && list.Version == 4 {
		for _, g := range listed.Groups {
			states[g.Group] = g.GroupState
		}
		return states, nil
	}
	described, err := request[*kmsg.DescribeGroupsResponse](ctx, c, broker, &kmsg.DescribeGroupsRequest{Groups: ids}, 4)
	if err != nil {
		return nil, err
	}
	for _, g := range described.Groups {
		states[g.Group] = g.State
	}
	return states, nil
}
