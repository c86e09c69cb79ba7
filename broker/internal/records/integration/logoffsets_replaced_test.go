package integration_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/transfer"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

func TestLeaderThatIsOutOfTouchConfirmsItsEnd(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		var outOfTouch atomic.Bool
		c := brokertest.NewCluster(t, 2).OnZooKeeper()
		for id := range int32(2) {
			c.Brokers[id] = c.New(id)
			brokertest.Replace(c.Brokers[id], func(func([]int32) bool) func([]int32) bool {
				return func([]int32) bool { return outOfTouch.Load() }
			})
			c.Brokers[id].MustStart()
		}
		c.CreateTopic("t", []int32{1, 0})
		client := c.Brokers[1].Dial()
		list := func(version int16, timestamp int64) int16 {
			r := kafkatest.ListOffsetsRequest("t", timestamp, 0)
			return kafkatest.Do[*kmsg.ListOffsetsResponse](client, version, r).Topics[0].Partitions[0].ErrorCode
		}
		waittest.For(t, func() bool { return list(7, kafkatest.TimeLatest) == 0 })
		outOfTouch.Store(true)
		kafkatest.WantCode(t, "a broker that still leads", list(7, kafkatest.TimeLatest), nil)

		// The controller has stored a new leader, and the old one has not heard of it.
		state := c.State("t", 0)
		state.Leader, state.LeaderEpoch = 0, state.LeaderEpoch+1
		c.Brokers[0].Change(meta.SetOp(meta.PartitionStatePath("t", 0), state.Encode(), meta.AnyVersion))
		for version, want := range map[int16]*kerr.Error{
			0: kerr.LeaderNotAvailable, 1: kerr.LeaderNotAvailable, 7: kerr.OffsetNotAvailable,
		} {
			kafkatest.WantCode(t, fmt.Sprint("the end in version ", version), list(version, kafkatest.TimeLatest), want)
		}
		kafkatest.WantCode(t, "a time after the last record", list(7, 1), kerr.OffsetNotAvailable)

		outOfTouch.Store(false)
		kafkatest.WantCode(t, "a leader in touch does not ask the metadata", list(7, kafkatest.TimeLatest), nil)
	})
}

func TestLeaderThatIsBeingMovedConfirmsItsEnd(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 3).OnZooKeeper()
		faults := faultfs.New(vfs.OS())
		c.Configs[1].FS = faults
		c.StartAll()
		c.CreateTopic("t", []int32{1, 2})
		value := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("key", "value", kafkatest.NowMillis()))
		old := c.WaitForISR("t", 0, 1, 2).Dial()
		kafkatest.WantCode(t, "the first write", old.Produce("t", 0, value).ErrorCode, nil)

		// Broker 1 takes no further control request before it has created the replica of another topic.
		slowDisk, entered := make(chan struct{}), make(chan struct{}, 8)
		defer close(slowDisk)
		faults.Add(faultfs.Rule{Kind: faultfs.MkdirAll, Path: "slow-0", Block: slowDisk, Entered: entered})
		c.Brokers[0].Change(brokertest.ToolTopic("slow", `"0":[1]`))
		<-entered

		move := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		move.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
			Topic: "t", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{2}}},
		}}
		kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](c.Brokers[0].Dial(), 0, move)
		successor := c.Brokers[2].Dial()
		waittest.For(t, func() bool { return successor.Produce("t", 0, value).ErrorCode == 0 })

		// The disk outlasts the time for which the controller has prepared the move.
		moved := time.Now()
		waittest.For(t, func() bool {
			isLate := time.Since(moved) > transfer.MaxWait+transfer.Window
			r := kafkatest.ListOffsetsRequest("t", kafkatest.TimeLatest, 0)
			if got := kafkatest.Do[*kmsg.ListOffsetsResponse](old, 7, r).Topics[0].Partitions[0]; got.ErrorCode == 0 {
				t.Fatalf("after %v, the former leader lists the end %d, although writes up to 2 were acknowledged",
					time.Since(moved), got.Offset)
			}
			return isLate
		})
		write := kafkatest.ProduceRequest("t", 0, 1, value)
		write.TimeoutMillis = 100
		if got := kafkatest.Do[*kmsg.ProduceResponse](old, 7, write).Topics[0].Partitions[0]; got.ErrorCode == 0 {
			t.Errorf("the former leader acknowledges offset %d with acks=1, which its successor has used", got.BaseOffset)
		}
	})
}
