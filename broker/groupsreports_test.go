package broker

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/kafkatest"
	"gregor/broker/internal/replica"
)

// What clients in the field did to other brokers.

// TestRetriedJoins: a client of old does not know its member id when its connection ends; what it leaves is gone when it joins again, time after time.
func TestRetriedJoins(t *testing.T) {
	b, _ := groupBroker(t, t.TempDir(), "group.initial.rebalance.delay.ms", "60000")
	for range 20 {
		c := b.dial()
		r := kafkatest.JoinRequest("g", "")
		r.SetVersion(2)
		c.Send(r)
		kafkatest.WaitFor(t, func() bool { return membersOf(b, "g") == 1 })
		c.Conn.Close()
		kafkatest.WaitFor(t, func() bool { return membersOf(b, "g") == 0 })
	}
}

// TestHalfVanish: of 50 members that join again half vanish in the middle of it; the others get their generation, again and again.
func TestHalfVanish(t *testing.T) {
	const members = 50
	b, _ := groupBroker(t, t.TempDir(), "group.initial.rebalance.delay.ms", "50", "group.min.session.timeout.ms", "100")
	const session = 2 * time.Second
	for range 5 {
		began := time.Now()
		var clients []*kafkatest.Client
		var joins []*kmsg.JoinGroupRequest
		for i := range members {
			c, r := b.dial(), kafkatest.JoinRequest("g", "")
			r.SetVersion(3)
			if i < members/2 { // these vanish; the others have all the time that a slow machine takes
				r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = int32(session.Milliseconds()), int32(session.Milliseconds())
			}
			c.Send(r)
			clients, joins = append(clients, c), append(joins, r)
			kafkatest.WaitFor(t, func() bool { return membersOf(b, "g") > min(i, members/2) || time.Since(began) > session })
		}
		for _, c := range clients[:members/2] {
			c.Conn.Close()
		}
		var generation int32
		for i := members / 2; i < members; i++ {
			j := clients[i].Receive(joins[i], clients[i].CorrelationID).(*kmsg.JoinGroupResponse)
			if j.ErrorCode != 0 {
				t.Fatalf("member %d: error %d", i, j.ErrorCode)
			}
			generation = max(generation, j.Generation)
			joins[i].MemberID = j.MemberID
		}
		// Those that vanished after they were answered are lost with their session; what is left joins again without them.
		for i := members / 2; i < members; i++ {
			clients[i].Send(joins[i])
		}
		for i := members / 2; i < members; i++ {
			if j := clients[i].Receive(joins[i], clients[i].CorrelationID).(*kmsg.JoinGroupResponse); j.ErrorCode != 0 || j.Generation < generation {
				t.Fatalf("member %d again: error %d, generation %d", i, j.ErrorCode, j.Generation)
			}
		}
		for i := members / 2; i < members; i++ {
			kafkatest.Do[*kmsg.LeaveGroupResponse](clients[i], 0, kafkatest.LeaveRequest("g", joins[i].MemberID))
			clients[i].Conn.Close()
		}
		kafkatest.WaitFor(t, func() bool { return membersOf(b, "g") == 0 })
	}
}

// TestOffsetsOfARecreatedTopic: version 10 names topics by id, so that what belongs to a topic of before is not taken for one of now.
func TestOffsetsOfARecreatedTopic(t *testing.T) {
	b, c := groupBroker(t, t.TempDir())
	c.AutoCreate("t")
	old := b.catalog.ByName("t").ID
	commit := func(id [16]byte) int16 {
		r := kafkatest.OffsetCommitRequest("g", "t", 0, 5)
		r.Topics[0].TopicID = id
		return kafkatest.Do[*kmsg.OffsetCommitResponse](c, 10, r).Topics[0].Partitions[0].ErrorCode
	}
	fetch := func(id [16]byte) kmsg.OffsetFetchResponseGroupTopicPartition {
		r := kafkatest.OffsetFetchRequest("g", "t", 0)
		r.Groups[0].Topics[0].TopicID = id
		return kafkatest.Do[*kmsg.OffsetFetchResponse](c, 10, r).Groups[0].Topics[0].Partitions[0]
	}
	if code := commit(old); code != 0 || fetch(old).Offset != 5 {
		t.Fatalf("commit: error %d, then %+v", code, fetch(old))
	}
	if err := b.deleteTopics(t.Context(), []*replica.Topic{b.catalog.ByName("t")}); err != nil {
		t.Fatal(err)
	}
	c.AutoCreate("t")
	if code := commit(old); code != kerr.UnknownTopicID.Code {
		t.Errorf("commit for the old topic: error %d", code)
	}
	if got := fetch(old); got.ErrorCode != kerr.UnknownTopicID.Code || got.Offset != -1 {
		t.Errorf("offset of the old topic: %+v", got)
	}
	kafkatest.WaitFor(t, func() bool { return fetch(b.catalog.ByName("t").ID).Offset == -1 })
	if got := fetch(b.catalog.ByName("t").ID); got.ErrorCode != 0 {
		t.Errorf("offset of the new topic: %+v", got)
	}
}
