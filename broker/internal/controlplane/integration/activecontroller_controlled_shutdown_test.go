package integration_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

// By the controller only, for brokers that live as the controller knows them.
func TestControlledShutdown(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartControlled(t, broker.Config{}, t.TempDir())
		v := *b.Cluster().Snapshot()
		v.Brokers = append(v.Brokers[:1:1], cluster.Broker{ID: brokertest.Neighbour, Epoch: 50})
		b.Cluster().Set(&v)
		c := b.Dial()
		shut := func(version int16, id int32, epoch int64) int16 {
			r := kmsg.NewPtrControlledShutdownRequest()
			r.BrokerID, r.BrokerEpoch = id, epoch
			return kafkatest.Do[*kmsg.ControlledShutdownResponse](c, version, r).ErrorCode
		}
		for version := range int16(4) {
			kafkatest.WantCode(t, "lives", shut(version, brokertest.Neighbour, 50), nil)
			kafkatest.WantCode(t, "unknown", shut(version, 8, 50), kerr.BrokerNotAvailable)
		}
		kafkatest.WantCode(t, "no epoch", shut(3, brokertest.Neighbour, -1), nil)
		kafkatest.WantCode(t, "old epoch", shut(3, brokertest.Neighbour, 49), kerr.StaleBrokerEpoch)
		kafkatest.WantCode(t, "epoch of another cluster", shut(3, brokertest.Neighbour, 51), kerr.StaleBrokerEpoch)
		b.Controller().Resign()
		kafkatest.WantCode(t, "no controller", shut(3, brokertest.Neighbour, 50), kerr.StaleControllerEpoch)
	})
}

// The broker goes on running here, so that the test sees what it has been told.
func TestControlledShutdownDrainsTheBroker(t *testing.T) {
	for _, ids := range [][]int32{{1, 2, 0}, {0, 1, 2}} { // the second is the controller's own
		brokertest.Subtest(t, fmt.Sprint("broker ", ids[0]), func(t testing.TB) {
			id, next := ids[0], ids[1]
			c := startCluster(t, 3, ids)
			c.CreateTopic("followed", []int32{next, id})
			c.CreateTopic("single", []int32{id})
			r := kmsg.NewPtrControlledShutdownRequest()
			r.BrokerID, r.BrokerEpoch = id, -1
			resp := kafkatest.Do[*kmsg.ControlledShutdownResponse](c.admin(), 3, r)
			if resp.ErrorCode != 0 || len(resp.PartitionsRemaining) > 0 {
				t.Fatalf("%+v", resp)
			}
			brokertest.Must(t, c.active().Flush(t.Context()))
			for _, topic := range []string{"a", "followed"} {
				state, local := c.State(topic, 0), c.Brokers[id].Partition(topic, 0).Leadership()
				if state.Leader != next || slices.Contains(state.ISR, id) || local.Active() || local.Leader != next {
					t.Errorf("%s has %+v, and on the broker %+v", topic, state, local)
				}
			}
			if !c.Brokers[id].Partition("single", 0).Leadership().IsLeader {
				t.Error("the only replica of a partition has stopped")
			}
			c.produce("second")

			l := c.Brokers[next].Partition("a", 0).Leadership()
			join := inSyncRequest(2, c.Brokers[next].Topic("a").ID, l.Epoch, l.PartitionEpoch, ids...)
			join.BrokerID = next
			got := c.active().AlterPartition(t.Context(), join).Topics[0].Partitions[0]
			kafkatest.WantCode(t, "joining the ISR", got.ErrorCode, kerr.IneligibleReplica)

			c.Brokers[id].Stop()
			c.Start(id)
			c.WaitForISR("a", 0, ids...)
		})
	}
}

func TestControlledShutdownNamesWhatRemains(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 3, []int32{1, 2})
		c.Brokers[2].Stop()
		r := kmsg.NewPtrControlledShutdownRequest()
		r.BrokerID, r.BrokerEpoch = 1, -1
		resp := kafkatest.Do[*kmsg.ControlledShutdownResponse](c.admin(), 3, r)
		if len(resp.PartitionsRemaining) != 1 || resp.PartitionsRemaining[0].Topic != "a" {
			t.Errorf("%+v", resp)
		}
		c.waitForLeader(1, "first")
		c.Brokers[1].Kill()
	})
}
