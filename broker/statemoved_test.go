package broker

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/group"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/kafkatest"
	"gregor/broker/internal/replica"
	"gregor/broker/txn"
	"gregor/log/batch"
)

// TestOffsetsWhileMoving: a client is told the committed offset or an error, never that there is none, which would make a consumer begin anew.
func TestOffsetsWhileMoving(t *testing.T) {
	b, c := groupBroker(t, t.TempDir(), "offsets.topic.num.partitions", "1")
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
		busy, r := b.dial(), *r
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
		b.ledBy(replica.OffsetsTopic, 0, neighbour, epoch)
		b.settled()
		b.ledBy(replica.OffsetsTopic, 0, b.nodeID, epoch+1)
		b.settled()
	}
	stop.Store(true)
	wg.Wait()
	if n := lost.Load(); n > 0 {
		t.Errorf("%d times there was no offset", n)
	}
}

// TestFoundBeforeTheMove: a request that found its partition just before that went away is sent to look again. The group and the transactional id are not there
// any more then, which would end a member's commit, and a producer for good.
func TestFoundBeforeTheMove(t *testing.T) {
	b, c := txnBroker(t, t.TempDir(), "offsets.topic.num.partitions", "1", "transaction.state.log.num.partitions", "1")
	c.AutoCreate("out")
	j := c.Member("g")
	p := c.InitTxn("t", false)
	if got := p.AddPartitions("out", 0); got != 0 {
		t.Fatalf("add: error %d", got)
	}
	groups, txns := b.groups.at("g"), b.txns.at("t")
	write := p.BatchRequest("out", 0, "a")
	write.SetVersion(9)
	late := b.enlist(write)
	b.ledBy(replica.OffsetsTopic, 0, neighbour, 1)
	b.ledBy(replica.TransactionsTopic, 0, neighbour, 1)
	b.settled()

	commit := &pendingCommit{wake: func() {}}
	groups.event("g", func(g *group.Group, at group.Instant) group.Effects {
		one := group.PartitionOffset{Partition: group.Partition{Topic: "out"}}
		return g.Commit(at, commit, &group.Commit{MemberID: j.MemberID, Generation: j.Generation, Offsets: []group.PartitionOffset{one}})
	})
	if got := commit.result.Load(); got == nil || got.Err != kerr.NotCoordinator {
		t.Errorf("commit of a member: %+v", got)
	}
	add := &txnAnswer{wake: func() {}}
	txns.event("t", func(x *txn.Txn, at txn.Instant) txn.Effects {
		return x.Add(at, add, txn.Producer{ID: p.Producer.ID, Epoch: p.Producer.Epoch}, []txn.Partition{{Topic: "out"}}, 0)
	})
	if got := add.result.Load(); got == nil || got.Err != kerr.NotCoordinator {
		t.Errorf("partition for a transaction: %+v", got)
	}
	late.locked(func() {
		h := batch.Header{ProducerID: p.Producer.ID, ProducerEpoch: p.Producer.Epoch}
		if _, err := late.admit(b.catalog.ByName("out").Partition(0), &h); kafkaerr.Of(err) != kerr.NotEnoughReplicas {
			t.Errorf("batch of a transaction: %v", err)
		}
	})
	if len(groups.slots())+len(txns.list()) > 0 {
		t.Error("something is left in partitions that went away")
	}
}
