package integration_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs/faultfs"
)

func heartbeatRequest(id string, j *kmsg.JoinGroupResponse) *kmsg.HeartbeatRequest {
	h := kmsg.NewPtrHeartbeatRequest()
	h.Group, h.Generation, h.MemberID = id, j.Generation, j.MemberID
	return h
}

// TestGroupMoves: when another broker leads a group's partition, who waits is told so, and clients are sent there;
// other groups go on. When it comes back the group is what it was.
func TestGroupMoves(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir())
		b.AddNeighbour()
		c.AutoCreate("t")
		// "a" and "b" are in partitions of their own.
		at := int32(coordinator.PartitionForKey("a", 4))
		j := c.Member("a")
		c.CommitOffset("a", "t", 5)
		r := kafkatest.OffsetCommitRequest("a", "t", 0, 5)
		r.Generation, r.MemberID = j.Generation, j.MemberID
		if got := kafkatest.Do[*kmsg.OffsetCommitResponse](c, 8, r).Topics[0].Partitions[0].ErrorCode; got != 0 {
			t.Fatalf("commit: error %d", got)
		}
		c.CommitOffset("b", "t", 6)
		parked := b.Dial()
		join := kafkatest.JoinRequest("a", "")
		join.SetVersion(3)
		parked.Send(join)
		waittest.Until(t, func() error { return waittest.Equal(len(c.DescribeGroup("a", 0).Members), 2) })

		b.SetLeader(replica.OffsetsTopic, at, brokertest.Neighbour, 1)
		moved := kerr.NotCoordinator.Code
		if got := parked.Receive(join, parked.CorrelationID).(*kmsg.JoinGroupResponse).ErrorCode; got != moved {
			t.Errorf("parked join: error %d", got)
		}
		if got := kafkatest.Do[*kmsg.HeartbeatResponse](c, 4, heartbeatRequest("a", j)).ErrorCode; got != moved {
			t.Errorf("heartbeat: error %d", got)
		}
		if got := c.CommitOffset("a", "t", 7); got != moved {
			t.Errorf("commit: error %d", got)
		}
		if got := c.DescribeGroup("a", 6).ErrorCode; got != moved {
			t.Errorf("describe: error %d", got)
		}
		for _, version := range []int16{0, 3, 4, 6} {
			if node, where, code := c.Coordinator(version, coordinator.GroupKey, "a"); node != brokertest.Neighbour || where != "there:99" || code != 0 {
				t.Errorf("coordinator v%d is %d at %s, error %d", version, node, where, code)
			}
			if node, where, code := c.Coordinator(version, coordinator.GroupKey, "b"); node != b.NodeID() || where != b.Addr() || code != 0 {
				t.Errorf("coordinator v%d of the other group is %d at %s, error %d", version, node, where, code)
			}
		}
		list := kafkatest.Do[*kmsg.ListGroupsResponse](c, 4, kmsg.NewPtrListGroupsRequest())
		if list.ErrorCode != 0 || len(list.Groups) != 1 || list.Groups[0].Group != "b" {
			t.Errorf("list is %+v", list)
		}
		if got := c.CommitOffset("b", "t", 8); got != 0 {
			t.Errorf("commit of the other group: error %d", got)
		}

		b.SetLeader(replica.OffsetsTopic, at, b.NodeID(), 2)
		b.AwaitCoordinators()
		if got := c.FetchOffset("a", "t").Offset; got != 5 {
			t.Errorf("offset is %d", got)
		}
		d := c.DescribeGroup("a", 0)
		if d.ErrorCode != 0 || len(d.Members) != 1 || d.Members[0].MemberID != j.MemberID {
			t.Errorf("group is %+v", d)
		}
		if got := kafkatest.Do[*kmsg.HeartbeatResponse](c, 4, heartbeatRequest("a", j)).ErrorCode; got != 0 {
			t.Errorf("heartbeat: error %d", got)
		}
		if got := c.CommitOffset("a", "t", 9); got == moved {
			t.Errorf("commit: error %d", got)
		}
		if node, _, code := c.Coordinator(4, coordinator.GroupKey, "a"); node != b.NodeID() || code != 0 {
			t.Errorf("coordinator is %d, error %d", node, code)
		}
	})
}

// TestNewEpochKeepsGroups: a new leader epoch of the same leader changes nothing for those who wait.
func TestNewEpochKeepsGroups(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir())
		c.AutoCreate("t")
		c.CommitOffset("a", "t", 1)
		at := int32(coordinator.PartitionForKey("a", 4))
		before := b.Groups().At("a")
		b.SetLeader(replica.OffsetsTopic, at, b.NodeID(), 3)
		if b.Groups().At("a") != before || before.Err() != nil {
			t.Error("the partition is loaded again")
		}
		if got := c.CommitOffset("a", "t", 2); got != 0 {
			t.Errorf("commit: error %d", got)
		}
		if got, _ := b.Topic(replica.OffsetsTopic).Partition(at).Log.LatestEpoch(); got != 3 {
			t.Errorf("epoch of the last batch is %d", got)
		}
	})
}

// TestLostWhileStoring: commits and deletions whose sync hangs are answered when the partition goes away.
func TestLostWhileStoring(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartWithoutCommitLog(t, kafkatest.QuickGroups()...)
		c := b.Dial()
		c.FindCoordinator("g")
		c.AutoCreate("t")
		c.CommitOffset("a", "t", 1)
		gate, entered := make(chan struct{}), make(chan struct{}, 100)
		faults.Add(faultfs.Rule{Match: brokertest.SyncsRecords, Block: gate, Entered: entered})
		commit := kafkatest.OffsetCommitRequest("a", "t", 0, 2)
		commit.SetVersion(8)
		c.Send(commit)
		<-entered
		other := b.Dial()
		remove := kmsg.NewPtrDeleteGroupsRequest()
		remove.Groups = []string{"a"}
		remove.SetVersion(2)
		other.Send(remove)
		waittest.Until(t, func() error { return waittest.Equal(b.Groups().At("a").InFlight(), 2) })
		b.SetLeader(replica.OffsetsTopic, int32(coordinator.PartitionForKey("a", 4)), brokertest.Neighbour, 1)
		if got := c.Receive(commit, c.CorrelationID).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode; got != kerr.NotCoordinator.Code {
			t.Errorf("commit: error %d", got)
		}
		if got := other.Receive(remove, other.CorrelationID).(*kmsg.DeleteGroupsResponse).Groups[0].ErrorCode; got != kerr.NotCoordinator.Code {
			t.Errorf("deletion: error %d", got)
		}
		close(gate)
	})
}

// TestLeadershipFlips: commits and joins go on while leadership comes and goes. Each is answered, and what was
// acknowledged is there at the end.
func TestLeadershipFlips(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir(), "offsets.topic.num.partitions", "1")
		c.AutoCreate("t")
		var stop atomic.Bool
		var wg sync.WaitGroup
		acked := make([]int64, 3)
		for i := range acked {
			busy := b.Dial()
			wg.Go(func() {
				for n := int64(1); !stop.Load(); n++ {
					if busy.CommitOffset(fmt.Sprint("g", i), "t", n) == 0 {
						acked[i] = n
					}
				}
			})
		}
		joins := b.Dial()
		wg.Go(func() {
			for !stop.Load() {
				kafkatest.Do[*kmsg.JoinGroupResponse](joins, 3, kafkatest.JoinRequest("members", ""))
			}
		})
		for epoch := int32(1); epoch <= 100; epoch += 2 {
			b.SetLeader(replica.OffsetsTopic, 0, brokertest.Neighbour, epoch)
			if epoch%3 == 0 {
				b.AwaitCoordinators()
			}
			b.SetLeader(replica.OffsetsTopic, 0, b.NodeID(), epoch+1)
			if epoch%5 == 0 {
				b.AwaitCoordinators()
				c.CommitOffset("watch", "t", int64(epoch))
			}
		}
		b.SetLeader(replica.OffsetsTopic, 0, brokertest.Neighbour, 200) // who waits to join is answered
		stop.Store(true)
		b.AwaitCoordinators()
		wg.Wait()
		b.SetLeader(replica.OffsetsTopic, 0, b.NodeID(), 201)
		b.AwaitCoordinators()
		for i := range acked {
			if got := c.FetchOffset(fmt.Sprint("g", i), "t").Offset; got < acked[i] {
				t.Errorf("group %d has offset %d, acknowledged was %d", i, got, acked[i])
			}
		}
	})
}

// TestOffsetsWhileMoving: a client is told the committed offset or an error, never that there is none, which would make
// a consumer begin anew.
func TestOffsetsWhileMoving(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir(), "offsets.topic.num.partitions", "1")
		c.AutoCreate("t")
		r := kmsg.NewPtrOffsetFetchRequest()
		for i := range 50 {
			g := kmsg.NewOffsetFetchRequestGroup()
			g.Group, g.Topics = fmt.Sprint("g", i), []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0}}}
			r.Groups = append(r.Groups, g)
			c.CommitOffset(g.Group, "t", 5)
		}
		var stop atomic.Bool
		var lost atomic.Int64
		var wg sync.WaitGroup
		for range 4 {
			busy, r := b.Dial(), *r
			wg.Go(func() {
				for !stop.Load() {
					for _, g := range kafkatest.Do[*kmsg.OffsetFetchResponse](busy, 8, &r).Groups {
						if g.ErrorCode == 0 && g.Topics[0].Partitions[0].Offset != 5 {
							lost.Add(1)
						}
					}
				}
			})
		}
		for epoch := int32(1); epoch <= 600; epoch += 2 {
			b.SetLeader(replica.OffsetsTopic, 0, brokertest.Neighbour, epoch)
			b.AwaitCoordinators()
			b.SetLeader(replica.OffsetsTopic, 0, b.NodeID(), epoch+1)
			b.AwaitCoordinators()
		}
		stop.Store(true)
		wg.Wait()
		if n := lost.Load(); n > 0 {
			t.Errorf("%d times there was no offset", n)
		}
	})
}

// A request that found its shard just before the leadership ended must be sent to find the coordinator again. The
// response of an empty shard would fail a member's commit, and a producer for good.
func TestFoundBeforeTheMove(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartTxns(t, t.TempDir(),
			"offsets.topic.num.partitions", "1", "transaction.state.log.num.partitions", "1")
		c.AutoCreate("out")
		j := c.Member("g")
		p := c.InitTxn("t", false)
		if got := p.AddPartitions("out", 0); got != 0 {
			t.Fatalf("add: error %d", got)
		}
		groups, txns := b.Groups().At("g"), b.Transactions().At("t")
		sender, out := txn.Producer{ID: p.Producer.ID, Epoch: p.Producer.Epoch}, []txn.Partition{{Topic: "out"}}
		guard, err := b.Transactions().Guard(txncoord.Write{TransactionalID: "t", Producer: sender, Partitions: out})
		if err != nil {
			t.Fatal(err)
		}
		b.SetLeader(replica.OffsetsTopic, 0, brokertest.Neighbour, 1)
		b.SetLeader(replica.TransactionsTopic, 0, brokertest.Neighbour, 1)
		b.AwaitCoordinators()

		offsets := []group.PartitionOffset{{Partition: group.Partition{Topic: "out"}}}
		commit := commitTo(groups.Shard, t, &group.Commit{MemberID: j.MemberID, Generation: j.Generation, Offsets: offsets})
		if len(commit.Replies) != 1 || commit.Replies[0].Err != kerr.NotCoordinator {
			t.Errorf("commit of a member: %+v", commit)
		}
		var add txn.Effects
		txns.Event("t", func(x *txn.Txn, at txn.Instant) txn.Effects {
			add = x.Add(at, t, sender, out, 0, false)
			return txn.Effects{}
		})
		if len(add.Replies) != 1 || add.Replies[0].Err != kerr.NotCoordinator {
			t.Errorf("partition for a transaction: %+v", add)
		}
		guard.Begin()
		defer guard.End()
		if err := guard.Enter(b.Topic("out").Partition(0), sender); err != kerr.NotCoordinator {
			t.Errorf("batch of a transaction: %v", err)
		}
		if len(groups.Slots())+len(txns.Slots()) > 0 {
			t.Error("slots are left in shards that were unloaded")
		}
	})
}

// committer is the machine of the group coordinator, whose type is not exported.
type committer interface {
	coordinator.Machine[group.Instant, group.Effects]
	Commit(group.Instant, group.Waiter, *group.Commit) group.Effects
}

// commitTo returns the effects of a commit to the group "g" without carrying them out.
func commitTo[M committer](
	s *coordinator.Shard[M, group.Instant, group.Effects], w group.Waiter, c *group.Commit,
) (e group.Effects) {
	s.Event("g", func(m M, at group.Instant) group.Effects {
		e = m.Commit(at, w, c)
		return group.Effects{}
	})
	return e
}
