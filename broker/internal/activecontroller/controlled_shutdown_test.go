package activecontroller_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/brokertest"
	"gregor/broker/internal/cluster"
	"gregor/broker/internal/kafkatest"
)

// By the controller only, for brokers that live as the controller knows them.
func TestControlledShutdown(t *testing.T) {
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
	b.Controller().Resign()
	kafkatest.WantCode(t, "no controller", shut(3, brokertest.Neighbour, 50), kerr.StaleControllerEpoch)
}
