package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/features"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

func TestStreamsGroupSurvivesCompactionAndRestart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, c := brokertest.StartGroups(t, dir, quickStreams()...)
		c.CreateTopic("t", 4)
		c.IncrementalAlter(kafkatest.GroupResource, "g", false, kafkatest.Set("streams.num.standby.replicas", "1"))
		one, two, gone := newThread(c, "one", "store"), newThread(c, "two", "store"), newThread(c, "gone", "store")
		settleThreads(one, two, gone)
		gone.leave()
		if settleThreads(one, two); len(one.active[0].Partitions) != 2 || len(one.standby[0].Partitions) != 2 {
			t.Errorf("active tasks %v, standby tasks %v", one.active, one.standby)
		}
		kafkatest.WantCode(t, "commit", one.commit(one.epoch, 7), nil)
		before, end := describeStreams(c), offsetsEnd(b)
		reload(b)
		wantSameStreams(b, before, one, two)

		brokertest.Must(t, b.Groups().Shards()[0].Compact(t.Context()))
		wantRecords(b, end, 17, 19, 19, 20, 21, 21, 22, 22, 23, 1)
		if start := b.Partition(replica.OffsetsTopic, 0).Log.StartOffset(); start != end {
			t.Errorf("the log starts at %d, want %d", start, end)
		}
		b.Kill()
		b, c = brokertest.StartGroups(t, dir, quickStreams()...)
		wantSameStreams(b, before, one, two)
		wantOffsetOfG(c, 7)
	})
}

func wantOffsetOfG(c *kafkatest.Client, want int64) {
	c.T.Helper()
	if got := c.FetchOffset("g", "t").Offset; got != want {
		c.T.Errorf("the offset is %d, want %d", got, want)
	}
}

func TestStreamsGroupMovesToTheNextCoordinator(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		_, leader, follower := startPair(t, quickStreams()...)
		one := newThread(leader.Dial(), "one", "store")
		settleThreads(one)
		kafkatest.WantCode(t, "heartbeat to a follower", newThread(follower.Dial(), "x").heartbeat(), kerr.NotCoordinator)
		before := describeStreams(one.Client)
		leader.Kill()
		wantSameStreams(follower, before, one)
	})
}

// After KAFKA-20254, in which a group that had been classic was not loaded again.
func TestApplicationChangesItsProtocolAndBack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c, one := startStreams(t)
		kafkatest.WantCode(t, "commit", one.commit(one.epoch, 7), nil)
		join := kafkatest.Do[*kmsg.JoinGroupResponse](c, 9, kafkatest.JoinRequest("g", ""))
		kafkatest.WantCode(t, "classic join", join.ErrorCode, kerr.InconsistentGroupProtocol)
		one.leave()
		end := offsetsEnd(b)
		j := classicConsumer(c)
		wantRecords(b, end, -20, -17, -23, 2, 2) // the classic group is stored empty, and then with its member
		reload(b)
		wantGroups(c, "g classic Stable")

		two := newThread(c, "two", "store") // the old topology is gone with its group
		kafkatest.WantCode(t, "join of a live classic group", two.heartbeat(), kerr.GroupIDNotFound)
		kafkatest.Do[*kmsg.LeaveGroupResponse](c, 1, &kmsg.LeaveGroupRequest{Group: "g", MemberID: j.MemberID})
		end = offsetsEnd(b)
		if settleThreads(two); recordTypes(b, end)[0] != -2 || len(two.active[0].Partitions) != 4 {
			t.Errorf("records %v, tasks %v", recordTypes(b, end), two.active)
		}
		before := describeStreams(c)
		reload(b)
		wantSameStreams(b, before, two)
		wantOffsetOfG(c, 7)
	})
}

func TestStreamsGroupOnFullDisk(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartFaulty(t, t.TempDir(), quickStreams()...)
		c := b.Dial()
		c.FindCoordinator("g")
		c.CreateTopic("t", 4)
		c.CommitOffset("g", "t", 7)
		one, makeRoom := newThread(c, "one"), fillDisk(faults)
		kafkatest.WantCode(t, "first join", one.heartbeat(), kerr.NotCoordinator)
		wantGroups(c, "g classic Empty")
		makeRoom()

		settleThreads(one)
		before, makeRoom := describeStreams(c), fillDisk(faults)
		kafkatest.WantCode(t, "second join", newThread(c, "two").heartbeat(), kerr.NotCoordinator)
		kafkatest.WantCode(t, "leave", one.leave(), kerr.NotCoordinator)
		wantSameStreams(b, before, one)
		makeRoom()

		one.leave()
		defer fillDisk(faults)()
		kafkatest.Do[*kmsg.JoinGroupResponse](c, 9, kafkatest.JoinRequest("g", ""))
		waittest.Until(t, func() error { return waittest.Equal(listGroups(c), "g streams Empty") })
		wantOffsetOfG(c, 7)
	})
}

func TestTransactionOfAStreamsGroupSurvivesALoad(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c, one := startStreams(t)
		p := c.InitTxn("t", false)
		kafkatest.WantCode(t, "adding offsets", p.AddOffsets("g"), nil)
		kafkatest.WantCode(t, "commit", commitInTxn(c, p, one.id, one.epoch, 3), nil)
		kafkatest.WantCode(t, "commit with another epoch", commitInTxn(c, p, one.id, one.epoch+1, 4), kerr.IllegalGeneration)
		kafkatest.WantCode(t, "commit of a stranger", commitInTxn(c, p, "gone", one.epoch, 5), kerr.UnknownMemberID)
		reload(b)
		wantOffsetOfG(c, -1)
		kafkatest.WantCode(t, "end", p.End(true), nil)
		waittest.Until(t, func() error { return waittest.Equal(c.FetchOffset("g", "t").Offset, 3) })
	})
}

func TestStreamsGroupIsDeletedOrExpires(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c, one := startStreams(t, "offsets.retention.minutes", "10080")
		kafkatest.WantCode(t, "deleting a live group", deleteGroupG(c), kerr.NonEmptyGroup)
		one.leave()
		kafkatest.WantCode(t, "deleting an empty group", deleteGroupG(c), nil)
		reload(b)
		wantGroups(c, "")

		c.CreateTopic("unused", 1)
		commitLongAgo(c, "t", "unused")
		two := newThread(c, "two")
		settleThreads(two)
		reload(b) // what the group reads must be known before any heartbeat
		b.Groups().Expire()
		waittest.Until(t, func() error { return waittest.Equal(c.FetchOffset("g", "unused").Offset, -1) })
		wantOffsetOfG(c, 1)
		two.leave()
		b.DeleteTopic("t") // without offsets, the group need not wait for the retention
		waittest.For(t, func() bool { b.Groups().Expire(); return listGroups(c) == "" })
		reload(b)
		wantGroups(c, "")
	})
}

func TestStreamsGroupsCanBeOff(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		wantOff := func(c *kafkatest.Client, cause string) {
			newThread(c, "new").awaitStatus(cause)
			kafkatest.WantCode(t, cause, describeStreams(c).ErrorCode, kerr.UnsupportedVersion)
		}
		const protocols = "group.coordinator.rebalance.protocols"
		wantOff(brokertest.Start(t, t.TempDir(), protocols, "classic,consumer").Dial(), protocols)

		cluster, leader, _ := startPair(t, quickStreams()...)
		c := leader.Dial()
		leader.Change(brokertest.UnreachableBroker(7))
		wantOff(c, "broker 7 is an Apache Kafka or an older gregor")
		leader.Change(meta.DeleteOp(meta.BrokerPath(7), meta.AnyVersion))
		settleThreads(newThread(c, "new"))

		kafkatest.Do[*kmsg.UpdateFeaturesResponse](cluster.Controller().Dial(), 2, &kmsg.UpdateFeaturesRequest{
			FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{
				{Feature: features.StreamsVersion, UpgradeType: kafkatest.SafeDowngrade},
			},
		})
		wantOff(c, "--feature streams.version=1")
	})
}

func TestMirrorLeavesARunningStreamsGroupAlone(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c, one := startStreams(t)
		offsets := []group.PartitionOffset{{Partition: group.Partition{Topic: "t"}, Offset: group.Offset{Offset: 9}}}
		if err := <-b.Groups().CommitCopied("g", offsets, nil); err != kerr.UnknownMemberID {
			t.Errorf("copying into a running group: %v", err)
		}
		one.leave()
		if err := <-b.Groups().CommitCopied("g", offsets, nil); err != nil {
			t.Errorf("copying into an empty group: %v", err)
		}
		wantOffsetOfG(c, 9)
	})
}
