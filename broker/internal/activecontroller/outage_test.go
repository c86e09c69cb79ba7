package activecontroller_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/broker/internal/brokertest"
	"gregor/broker/meta"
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
			t.Run(name, func(t *testing.T) { runCluster(t, o) })
		}
	}
}

// runCluster has tools make, grow and delete topics on two brokers, one of which leaves and comes back, and the
// controller's session end.
func runCluster(t *testing.T, o *outage) {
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
