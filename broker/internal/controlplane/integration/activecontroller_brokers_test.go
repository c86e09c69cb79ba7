package integration_test

import (
	"errors"
	"fmt"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/controlplane/activecontroller"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/log/batch"
)

// The controller before made a topic on another broker, and was gone before it told that.
func TestNewControllerLeads(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there := withNeighbour(t)
		state := meta.PartitionState{ControllerEpoch: 1, Leader: brokertest.Neighbour, ISR: []int32{brokertest.Neighbour}}
		here.Change(brokertest.ToolTopic("a", `"0":[7]`), meta.CreateOp(meta.PartitionsPath("a"), nil, meta.Persistent), meta.CreateOp(meta.PartitionPath("a", 0), nil, meta.Persistent),
			meta.CreateOp(meta.PartitionStatePath("a", 0), state.Encode(), meta.Persistent))
		here.Controller().Resign()
		here.Events().Notify(meta.ControllerPath)
		here.Until("it is led", there.Shows("a", "7:0:0"))
	})
}

// A broker was killed and is back before the controller looked. Its leader epochs grow all the same (KIP-320).
func TestBouncedBrokerBeginsEpoch(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there := withNeighbour(t)
		here.Change(brokertest.ToolTopic("a", `"0":[7]`))
		here.Until("it is led", there.Shows("a", "7:0:0"))
		own := meta.BrokerPath(brokertest.Neighbour)
		here.Change(meta.DeleteOp(own, meta.AnyVersion), meta.CreateOp(own, there.BrokerNode().Encode(), meta.Ephemeral))
		tellEpoch(here, there)
		here.Until("it is led under another epoch", there.Shows("a", "7:2:0"))
	})
}

// A broker that stays registered has another address, as when its listeners are changed. All are told.
func TestBrokerMoves(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there := withNeighbour(t)
		for i, id := range []int32{brokertest.Neighbour, 0, brokertest.Neighbour} {
			node, name := there.BrokerNode(), fmt.Sprint("NEW", i)
			node.Endpoints = append(node.Endpoints, meta.Endpoint{Listener: name, Protocol: "PLAINTEXT", Host: "new", Port: 1})
			here.Change(meta.SetOp(meta.BrokerPath(id), node.Encode(), meta.AnyVersion))
			for _, b := range []*brokertest.Broker{here.Broker, there} {
				here.Until("all know where it is", func() bool {
					v := b.Cluster().Snapshot()
					i, ok := v.Find(id)
					return ok && v.Brokers[i].Endpoint(name) != nil
				})
			}
		}
	})
}

// This broker's registration ends while it reads, as the controller, who lives. What it leads stays led.
func TestSessionEndsDuringEvent(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.Dial().CreateTopic("a", 1)
		b.Session.Intercept(func(c brokertest.Call) error {
			if c.Method == "Born" {
				return meta.ErrNoNode
			}
			return nil
		})
		if err := b.HandleEvent(meta.BrokersPath); err == nil {
			t.Error("it went on")
		}
		topics, err := b.Controller().LoadTopics(t.Context(), "a")
		if err != nil || topics[0].Partitions[0].Leader != b.NodeID() {
			t.Errorf("%+v, %v", topics, err)
		}
	})
}

// A change of leaders that was made although its answer was lost is made known by the next event.
func TestLeaderOfLostAnswer(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.Dial().CreateTopic("a", 1)
		b.Reelect()
		topics, err := b.Controller().LoadTopics(t.Context(), "a")
		brokertest.Must(t, err)
		if _, err := b.Controller().ElectLeaders(t.Context(), topics, nil, nil); err != nil {
			t.Fatal(err)
		}
		register(b, b.Broker)
		if _, err := b.Controller().ElectLeaders(t.Context(), topics, []int32{b.NodeID()}, nil); err != nil {
			t.Fatal(err)
		}
		brokertest.Must(t, b.HandleEvent(meta.BrokersPath))
		if got, want := b.Topic("a").Partition(0).LeaderEpoch(), topics[0].Partitions[0].LeaderEpoch; got != want {
			t.Errorf("leader epoch %d is known, the tree has %d", got, want)
		}
	})
}

// A controller whose session ended unnoticed, as after it stood still, finds everybody alive but itself. It must not
// make leaderless what it leads.
func TestUnregisteredControllerStands(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.Dial().CreateTopic("a", 1)
		b.Reelect()
		brokertest.Must(t, b.Tree().Multi(t.Context(), meta.DeleteOp(meta.BrokerPath(b.NodeID()), meta.AnyVersion)))
		if err := b.HandleEvent(meta.BrokersPath); !errors.Is(err, activecontroller.ErrNotRegistered) {
			t.Errorf("followed with %v", err)
		}
		if p := b.Topic("a").Partition(0); !p.Leadership().IsLeader || !b.Cluster().Snapshot().IsLive(b.NodeID()) {
			t.Error("its own partition has no leader")
		}
	})
}

// The session has ended and the controller role is not given up yet when a tool's topic is found. It is led when the
// broker is back.
func TestTopicOfAToolWhileNotRegistered(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.Reelect()
		own := meta.BrokerPath(b.NodeID())
		for _, op := range []meta.Op{
			meta.DeleteOp(own, meta.AnyVersion), meta.CreateOp(meta.TopicPath("a"), []byte(`{"version":2,"partitions":{"0":[0]}}`), meta.Persistent),
		} {
			brokertest.Must(t, b.Tree().Multi(t.Context(), op))
		}
		c := b.Dial()
		if err := b.HandleEvent(meta.TopicsPath); !errors.Is(err, activecontroller.ErrNotRegistered) {
			t.Errorf("the look ends with %v", err)
		}
		for _, path := range []string{own, meta.TopicsPath} {
			brokertest.Must(t, b.HandleEvent(path))
		}
		if got := c.TopicMetadata("a"); got != "0:0:0" {
			t.Errorf("the topic is %s", got)
		}
		if got := c.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.Record{Value: "x"})); got.ErrorCode != 0 {
			t.Errorf("produced with code %d", got.ErrorCode)
		}
	})
}
