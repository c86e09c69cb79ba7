package integration_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/diskturn"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

func TestABacklogIsFetchedDuringASlowSync(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const batches = 14
		c := brokertest.StartCluster(t, 3, "gregor.disk.stall.timeout.ms", "0")
		c.CreateTopic("old", []int32{1, 2, 0})
		c.Brokers[2].Stop()
		client := c.WaitForISR("old", 0, 1, 0).Dial()
		record := kafkatest.NewRecord("", strings.Repeat("v", 600_000), kafkatest.NowMillis())
		for range batches {
			if r := client.Produce("old", 0, kafkatest.Batch(t, batch.None, record)); r.ErrorCode != 0 {
				t.Fatalf("produce: error %d", r.ErrorCode)
			}
		}

		held := make(chan struct{})
		release := sync.OnceFunc(func() { close(held) })
		defer release()
		disk := faultfs.New(vfs.OS())
		// The partition changes to the backlog fetcher only when the first response is durable.
		disk.Add(faultfs.Rule{Kind: faultfs.Sync, Path: "old-0/00000000000000000000.log", After: 1, Block: held})
		returned := c.StartWith(2, broker.Config{FS: disk})
		waittest.Until(t, func() error {
			if end := returned.Partition("old", 0).Log.EndOffset(); end < batches {
				return fmt.Errorf("the follower has %d of %d batches", end, batches)
			}
			return nil
		})
		release()
		c.WaitForISR("old", 0, 0, 1, 2)
	})
}

func TestAcksDoNotWaitForAFollowersBacklog(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const batches = 6
		c := brokertest.StartCluster(t, 3, "gregor.disk.stall.timeout.ms", "0")
		c.CreateTopic("a", []int32{1, 2, 0}, "min.insync.replicas", "3")
		c.CreateTopic("old", []int32{1, 2, 0})
		c.Brokers[2].Stop()
		leader := c.WaitForISR("old", 0, 1, 0)
		record := kafkatest.NewRecord("", strings.Repeat("v", 600_000), kafkatest.NowMillis())
		for range batches {
			if r := leader.Dial().Produce("old", 0, kafkatest.Batch(t, batch.None, record)); r.ErrorCode != 0 {
				t.Fatalf("produce: error %d", r.ErrorCode)
			}
		}

		held, entered := make(chan struct{}), make(chan struct{}, 1)
		release := sync.OnceFunc(func() { close(held) })
		defer release()
		disk := faultfs.New(vfs.OS())
		disk.Add(faultfs.Rule{Kind: faultfs.AwaitWriteback, Path: "old-0", Times: 1, Block: held, Entered: entered})
		returned := c.StartWith(2, broker.Config{FS: disk})
		waittest.For(t, func() bool { return len(entered) > 0 })
		produce(t, c.WaitForISR("a", 0, 0, 1, 2), 3)
		old := returned.Partition("old", 0).Log
		if old.EndOffset() == batches {
			t.Fatal("the backlog was copied before the acknowledgements")
		}

		release()
		c.WaitForISR("old", 0, 0, 1, 2)
		inTurns := old.Disk().Stats().Bytes[diskturn.Replication]
		r := leader.Dial().Produce("old", 0, kafkatest.Batch(t, batch.None, record))
		if now := old.Disk().Stats().Bytes[diskturn.Replication]; r.ErrorCode != 0 || inTurns == 0 || now != inTurns {
			t.Errorf("error %d; %d bytes took turns outside the ISR, and %d in it", r.ErrorCode, inTurns, now-inTurns)
		}
	})
}
