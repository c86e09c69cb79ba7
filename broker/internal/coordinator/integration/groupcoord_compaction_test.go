package integration_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs/faultfs"
)

// TestCompaction: what is alive is written again, the log begins there, and nothing is lost, with commits going on.
func TestCompaction(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, c := brokertest.StartGroups(t, dir, "offsets.topic.num.partitions", "1")
		c.AutoCreate("t")
		c.Member("live")
		for i := range 50 {
			c.CommitOffset(fmt.Sprint("simple-", i), "t", int64(i))
		}
		var stop atomic.Bool
		var committed atomic.Int64
		var wg sync.WaitGroup
		busy := b.Dial()
		wg.Go(func() {
			for n := int64(1); !stop.Load(); n++ {
				if busy.CommitOffset("busy", "t", n) == 0 {
					committed.Store(n)
				}
			}
		})
		waittest.For(t, func() bool { return committed.Load() > 0 })
		p := b.Groups().Shards()[0]
		for range 5 {
			before := p.Partition.Log.StartOffset()
			brokertest.Must(t, p.Compact(t.Context()))
			if p.Partition.Log.StartOffset() <= before {
				t.Errorf("log start stays at %d", before)
			}
		}
		stop.Store(true)
		wg.Wait()
		b.Kill()
		b, c = brokertest.StartGroups(t, dir)
		b.AwaitCoordinators()
		for i := range 50 {
			if got := c.FetchOffset(fmt.Sprint("simple-", i), "t").Offset; got != int64(i) {
				t.Errorf("group %d has offset %d", i, got)
			}
		}
		if got := c.FetchOffset("busy", "t").Offset; got < committed.Load() {
			t.Errorf("busy group has offset %d, acknowledged was %d", got, committed.Load())
		}
		if d := c.DescribeGroup("live", 0); d.State != "Stable" || len(d.Members) != 1 {
			t.Errorf("group is %+v", d)
		}
	})
}

// TestCompactionAndFirstTransaction: a partition that was to be compacted before it had its first transaction is left
// alone then: what the transaction commits is nowhere else.
func TestCompactionAndFirstTransaction(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, c := brokertest.StartTxns(t, dir, "offsets.topic.num.partitions", "1")
		c.AutoCreate("out")
		c.CommitOffset("g", "out", 1)
		p := c.InitTxn("t", false)
		if got := p.AddOffsets("g"); got != 0 {
			t.Fatalf("add offsets: error %d", got)
		}
		if got := p.CommitTxnOffset(3, "g", "out", 2); got != 0 {
			t.Fatalf("offset commit: error %d", got)
		}
		if err := b.Groups().Shards()[0].Compact(t.Context()); err != nil { // it was asked for before
			t.Fatal(err)
		}
		if got := p.End(true); got != 0 {
			t.Fatalf("end: error %d", got)
		}
		waittest.Until(t, func() error { return waittest.Equal(c.FetchOffset("g", "out").Offset, 2) })
		b.Kill()
		b, c = brokertest.StartGroups(t, dir)
		b.AwaitCoordinators()
		if got := c.FetchOffset("g", "out").Offset; got != 2 {
			t.Errorf("offset is %d after the restart", got)
		}
	})
}

// A load that removes the offsets of a deleted topic can request a compaction before all groups are in the shard.
func TestNoCompactionWhileLoading(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartFaulty(t, t.TempDir(), kafkatest.QuickGroups("offsets.topic.num.partitions", "1")...)
		c := b.Dial()
		c.FindCoordinator("g")
		c.AutoCreate("t")
		c.CommitOffset("g", "t", 5)
		reload := func(epoch int32) {
			b.SetLeader(replica.OffsetsTopic, 0, brokertest.Neighbour, epoch)
			b.SetLeader(replica.OffsetsTopic, 0, b.NodeID(), epoch+1)
		}
		gate, entered := make(chan struct{}), make(chan struct{}, 100)
		rule := faultfs.Rule{Kind: faultfs.Read, Path: replica.OffsetsTopic + "-0/", Block: gate, Entered: entered}
		release := faults.Add(rule)
		reload(1)
		<-entered
		release()
		if err := b.Groups().Shards()[0].Compact(t.Context()); err != nil {
			t.Error(err)
		}
		close(gate)
		b.AwaitCoordinators()
		reload(3)
		b.AwaitCoordinators()
		if got := c.FetchOffset("g", "t").Offset; got != 5 {
			t.Errorf("offset is %d after the next load", got)
		}
	})
}
