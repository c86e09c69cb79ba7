package integration_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/wire"
)

// A request for which the configuration of a topic must be read, while ZooKeeper does not answer, ends the connection,
// changes nothing and is repeated.
func TestRequestsWithoutZooKeeper(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		errGone := errors.New("unreachable")
		b.Controller().Resign()
		brokertest.Part[*controlapi.Fence](b.Broker).SetControllerEpoch(0)
		give := func(r kmsg.Request) wire.Reply {
			return b.Handle(t.Context(), &wire.Request{Key: r.Key(), Version: r.GetVersion(), Body: r, Conn: &wire.ConnInfo{}, Wake: func() {}})
		}
		lead := func(name string, id byte, epoch int32) kmsg.Request {
			r := kafkatest.LeaderAndISRRequest(7, name, [16]byte{id}, kafkatest.SoleReplica(0, 0, epoch))
			r.Version, r.BrokerEpoch = 7, -1
			return r
		}
		tell := kafkatest.UpdateMetadataRequest(8, "new", [16]byte{2}, kafkatest.PartitionState(0, 0, 3))
		tell.BrokerEpoch = -1
		give(lead("old", 1, 3))
		b.Session.Intercept(func(brokertest.Call) error { return errGone })
		for _, r := range []kmsg.Request{lead("new", 2, 3), tell} {
			reply := give(r)
			if !strings.Contains(reply.Close, "new") || !strings.Contains(reply.Close, errGone.Error()) {
				t.Errorf("%T: reply is %+v", r, reply)
			}
			if b.Topic("new") != nil {
				t.Errorf("%T: topic is there", r)
			}
		}
		if give(lead("old", 1, 4)); b.Topic("old").Partition(0).LeaderEpoch() != 4 {
			t.Error("what is known is not led under its new epoch")
		}
		b.Session.Intercept(nil)
		for _, r := range []kmsg.Request{tell, lead("new", 2, 3)} {
			if reply := give(r); reply.Body == nil {
				t.Errorf("%T again: reply is %+v", r, reply)
			}
		}
		if got := b.Topic("new"); got == nil || !got.Partition(0).Leadership().IsLeader {
			t.Error("the new topic is not led")
		}
	})
}

// A request can overtake the metadata that the controller wrote before it. A topic that was given the default
// settings then would be trimmed by retention although it is compacted.
func TestNewTopicGetsItsSettingsAlthoughTheMetadataLags(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.Controller().Resign()
		brokertest.Part[*controlapi.Fence](b.Broker).SetControllerEpoch(0)
		b.Session.Intercept(func(c brokertest.Call) error {
			if c.Method == "Sync" {
				b.StoreConfig(meta.TopicConfigPath("new"), map[string]string{"cleanup.policy": "compact"})
			}
			return nil
		})
		r := kafkatest.LeaderAndISRRequest(7, "new", [16]byte{1}, kafkatest.SoleReplica(0, 0, 1))
		r.Version, r.BrokerEpoch = 7, -1
		b.Call(7, r)
		if got := b.Topic("new").Overrides(); got["cleanup.policy"] != "compact" {
			t.Errorf("the topic has the settings %v", got)
		}
	})
}
