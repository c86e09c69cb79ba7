package integration_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker"
	"gregor/broker/internal/controlplane/activecontroller"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
)

// outage makes some consecutive calls to the tree fail.
type outage struct {
	first, end   int64
	responseLost bool // a write that fails is made all the same
	calls        atomic.Int64
}

func (o *outage) intercept(s *brokertest.Session, c brokertest.Call) error {
	if n := o.calls.Add(1); n < o.first || n >= o.end {
		return nil
	}
	if c.Ops != nil && o.responseLost {
		return cmp.Or(s.Commit(c), context.DeadlineExceeded)
	}
	return context.DeadlineExceeded
}

// Whichever calls of a controller fail, and whether or not their writes were made, the cluster ends in the right state.
func TestOutageAtAnyPoint(t *testing.T) {
	none := &outage{}
	runCluster(t, none)
	const points = 10
	for i := range int64(points) {
		for _, length := range []int64{1, 12} {
			first := 1 + (2*i+length%2)*none.calls.Load()/(2*points)
			o := &outage{first: first, end: first + length, responseLost: i%2 == 0}
			name := fmt.Sprintf("calls %d to %d responses lost %v", o.first, o.end-1, o.responseLost)
			brokertest.Subtest(t, name, func(t testing.TB) { runCluster(t, o) })
		}
	}
}

// runCluster has tools make, grow and delete topics on two brokers, one of which leaves and comes back, and the
// controller's session end.
func runCluster(t testing.TB, o *outage) {
	here, there := withNeighbour(t)
	here.Session.Intercept(func(c brokertest.Call) error { return o.intercept(here.Session, c) })
	here.Controller().Resign()
	here.Events().Notify(meta.ControllerPath)

	seven := meta.BrokerPath(brokertest.Neighbour)
	here.Change(brokertest.ToolTopic("a", `"0":[0],"1":[7]`), brokertest.ToolTopic("b", `"0":[7]`), brokertest.ToolTopic("c", `"0":[0]`))
	here.Until("the topics are led", func() bool {
		return there.Shows("a", "0:0:0 7:0:0")() && there.Shows("b", "7:0:0")() && there.Shows("c", "0:0:0")()
	})
	here.Change(meta.DeleteOp(seven, meta.AnyVersion))
	// The neighbour must not hear of e. Unlike a real member, it cannot find out that e was deleted while it was away.
	here.Until("the other has left", func() bool { return !here.Cluster().Snapshot().IsLive(brokertest.Neighbour) })
	here.Change(brokertest.ToolTopic("d", `"0":[7]`), brokertest.ToolTopic("e", `"0":[7],"1":[0]`))
	here.Until("those of one are found without the other", func() bool { return here.Topic("d") != nil && here.Topic("e") != nil })
	here.MarkForDeletion("e")
	here.MarkForDeletion("c")
	here.Until("one is gone", gone("c", here.Broker))
	here.Change(meta.CreateOp(seven, there.BrokerNode().Encode(), meta.Ephemeral), brokertest.ToolTopic("c", `"0":[7]`))
	tellEpoch(here, there)
	here.Change(meta.SetOp(meta.TopicPath("b"), []byte(`{"version":1,"partitions":{"0":[7],"1":[0]}}`), meta.AnyVersion))
	here.Until("the other is gone too", gone("e", here.Broker, there))
	here.Change(brokertest.ToolTopic("z", `"0":[0],"1":[7]`))
	here.ExpireSession()

	want := "a(0 7) b(7 0) c(7) d(7) z(0 7)"
	for _, b := range []*brokertest.Broker{here.Broker, there} {
		here.Until(fmt.Sprintf("broker %d knows all, now %q", b.NodeID(), leaders(b)), func() bool { return leaders(b) == want })
	}
	here.Until("all topics are watched", func() bool {
		return slices.Equal(watchedTopics(here), []string{"a", "b", "c", "d", "z"})
	})
}

// leaders are those of all topics that the broker knows.
func leaders(b *brokertest.Broker) string {
	var all []string
	for _, t := range b.Replicas().Catalog().All() {
		var leaders []string
		for _, p := range t.Partitions() {
			leaders = append(leaders, fmt.Sprint(p.Leadership().Leader))
		}
		all = append(all, t.Name+"("+strings.Join(leaders, " ")+")")
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// Whichever calls fail during a reassignment, and even if another controller has to finish it, it ends with the records
// on the target and nowhere else.
func TestOutageDuringReassignment(t *testing.T) {
	none := &outage{}
	runReassignment(t, none, false)
	const points = 12
	for i := range int64(points) {
		first := 1 + i*none.calls.Load()/points
		o := &outage{first: first, end: first + 1 + i%3*4, responseLost: i%2 == 0}
		resign := i%4 == 1
		name := fmt.Sprintf("calls %d to %d responses lost %v resign %v", o.first, o.end-1, o.responseLost, resign)
		brokertest.Subtest(t, name, func(t testing.TB) {
			runReassignment(t, o, resign)
		})
	}
}

func runReassignment(t testing.TB, o *outage, resign bool) {
	c := testCluster{brokertest.NewCluster(t, 3).OnZooKeeper()}
	here := brokertest.StartPausedOn(t, c.ZooKeeper.Session(), broker.Config{}, c.Dirs[0])
	c.Brokers[0] = here.Broker
	for id := int32(1); id < 3; id++ {
		c.Brokers[id] = brokertest.NewMember(t, c.ZooKeeper.Session(), broker.Config{}, c.Dirs[id],
			"broker.id", fmt.Sprint(id), "controlled.shutdown.enable", "false").MustStart()
	}
	here.Until("all have joined", func() bool { return len(here.Cluster().Snapshot().Brokers) == 3 })
	c.CreateTopic("a", []int32{0, 1})
	c.produce("first")

	here.Session.Intercept(func(call brokertest.Call) error { return o.intercept(here.Session, call) })
	wanted := meta.EncodeReassignment([]meta.Reassignment{{Topic: "a", Replicas: []int32{2}}})
	here.Change(meta.CreateOp(meta.ReassignmentPath, wanted, meta.Persistent))
	here.Until("the partition has moved", func() bool {
		if resign && o.calls.Load() >= o.first {
			resign = false
			here.Controller().Resign()
			here.Events().Notify(meta.ControllerPath)
		}
		return c.isOnlyOn(2) && !here.Exists(meta.ReassignmentPath) && c.Brokers[2].Partition("a", 0).Leadership().IsLeader
	})
	c.waitForLeader(2, "first")
}

// A leader on the controller's own broker learns the outcome of a write that has timed out by asking again, and puts
// it into the catalog. The other brokers must hear of it all the same.
func TestLostResponseToISRChangeOfTheController(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there := withNeighbour(t)
		here.Change(brokertest.ToolTopic("a", `"0":[0,7]`))
		here.Until("the topic is led", func() bool { return here.Shows("a", "0:0:0")() && there.Shows("a", "0:0:0")() })
		settle(here)
		here.Session.Intercept(func(c brokertest.Call) error {
			if c.Writes(meta.PartitionStatePath("a", 0)) {
				return cmp.Or(here.Session.Commit(c), context.DeadlineExceeded)
			}
			return nil
		})
		active := brokertest.Part[*activecontroller.Controller](here.Broker)
		shrink := inSyncRequest(3, here.Topic("a").ID, 0, 0, 0)
		shrink.BrokerID = 0
		kafkatest.WantCode(t, "first attempt", active.AlterPartition(t.Context(), shrink).ErrorCode, kerr.RequestTimedOut)
		stored := active.AlterPartition(t.Context(), shrink).Topics[0].Partitions[0]
		here.Partition("a", 0).SetISR(stored.LeaderEpoch, stored.PartitionEpoch, stored.ISR)

		here.Until("the other broker knows the ISR", func() bool {
			return slices.Equal(there.Partition("a", 0).Leadership().ISR, []int32{0})
		})
	})
}
