package kafkatest

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// QuickGroups are settings with which a group of one does not wait for others.
func QuickGroups(more ...string) []string {
	return append([]string{"group.initial.rebalance.delay.ms", "0", "offsets.topic.num.partitions", "4"}, more...)
}

func (c *Client) FindCoordinator(key string) kmsg.FindCoordinatorResponseCoordinator {
	c.T.Helper()
	r := kmsg.NewPtrFindCoordinatorRequest()
	r.CoordinatorKeys = []string{key}
	resp := Do[*kmsg.FindCoordinatorResponse](c, 4, r)
	if len(resp.Coordinators) != 1 || resp.Coordinators[0].ErrorCode != 0 {
		c.T.Fatalf("coordinator of %s: %+v", key, resp)
	}
	return resp.Coordinators[0]
}

func JoinRequest(id, member string) *kmsg.JoinGroupRequest {
	r := kmsg.NewPtrJoinGroupRequest()
	r.Group, r.MemberID, r.ProtocolType = id, member, "consumer"
	r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = 60_000, 60_000
	// A subscription to the topics "t": version, topics, user data.
	r.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: []byte{0, 0, 0, 0, 0, 1, 0, 1, 't', 0xff, 0xff, 0xff, 0xff}}}
	return r
}

func SyncRequest(j *kmsg.JoinGroupResponse, id, assignment string) *kmsg.SyncGroupRequest {
	r := kmsg.NewPtrSyncGroupRequest()
	consumer, protocol := "consumer", "range"
	r.Group, r.Generation, r.MemberID, r.ProtocolType, r.Protocol = id, j.Generation, j.MemberID, &consumer, &protocol
	for _, m := range j.Members {
		r.GroupAssignment = append(r.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: m.MemberID, MemberAssignment: []byte(assignment)})
	}
	return r
}

// LeaveRequest names members by id, or static ones as @instance.
func LeaveRequest(id string, members ...string) *kmsg.LeaveGroupRequest {
	l := kmsg.NewPtrLeaveGroupRequest()
	l.Group, l.MemberID = id, members[0]
	for _, m := range members {
		one := kmsg.NewLeaveGroupRequestMember()
		one.MemberID = m
		if instance, ok := strings.CutPrefix(m, "@"); ok {
			one.MemberID, one.InstanceID = "", &instance
		}
		l.Members = append(l.Members, one)
	}
	return l
}

// Join takes the two steps of version 4 and later.
func (c *Client) Join(version int16, r *kmsg.JoinGroupRequest) *kmsg.JoinGroupResponse {
	c.T.Helper()
	resp := Do[*kmsg.JoinGroupResponse](c, version, r)
	if version >= 4 && resp.ErrorCode == kerr.MemberIDRequired.Code {
		r.MemberID = resp.MemberID
		resp = Do[*kmsg.JoinGroupResponse](c, version, r)
	}
	if resp.ErrorCode != 0 {
		c.T.Fatalf("join v%d: error %d", version, resp.ErrorCode)
	}
	return resp
}

// Member makes c the only member of a stable group.
func (c *Client) Member(id string) *kmsg.JoinGroupResponse {
	c.T.Helper()
	j := c.Join(9, JoinRequest(id, ""))
	if s := Do[*kmsg.SyncGroupResponse](c, 5, SyncRequest(j, id, "all")); s.ErrorCode != 0 || string(s.MemberAssignment) != "all" {
		c.T.Fatalf("sync: %+v", s)
	}
	return j
}

// OffsetCommitRequest commits one offset as a consumer without membership.
func OffsetCommitRequest(id, topic string, partition int32, offset int64) *kmsg.OffsetCommitRequest {
	r := kmsg.NewPtrOffsetCommitRequest()
	r.Group = id
	t := kmsg.NewOffsetCommitRequestTopic()
	t.Topic = topic
	p := kmsg.NewOffsetCommitRequestTopicPartition()
	p.Partition, p.Offset = partition, offset
	t.Partitions = append(t.Partitions, p)
	r.Topics = append(r.Topics, t)
	return r
}

// CommitOffset commits for partition 0; in a group with members it must be the one that the caller has.
func (c *Client) CommitOffset(id, topic string, offset int64) int16 {
	c.T.Helper()
	resp := Do[*kmsg.OffsetCommitResponse](c, 8, OffsetCommitRequest(id, topic, 0, offset))
	return resp.Topics[0].Partitions[0].ErrorCode
}

func OffsetFetchRequest(id, topic string, partitions ...int32) *kmsg.OffsetFetchRequest {
	r := kmsg.NewPtrOffsetFetchRequest()
	r.Group = id
	r.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: partitions}}
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group = id
	g.Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: topic, Partitions: partitions}}
	r.Groups = append(r.Groups, g)
	return r
}

// FetchOffset reads the committed offset of partition 0.
func (c *Client) FetchOffset(id, topic string) kmsg.OffsetFetchResponseTopicPartition {
	c.T.Helper()
	// Version 1 has the coordinator's errors where the offset would be.
	return Do[*kmsg.OffsetFetchResponse](c, 1, OffsetFetchRequest(id, topic, 0)).Topics[0].Partitions[0]
}
