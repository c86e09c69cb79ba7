package integration_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
)

// When all nodes start at once, the quorum can be too busy to commit in time. A node that gave up would stay down.
func TestStartSurvivesTimeoutOfAnyWrite(t *testing.T) {
	for n := range restartWithTimeout(t, -1, false) {
		for _, made := range []bool{false, true} {
			brokertest.Subtest(t, fmt.Sprintf("write %d made %v", n, made), func(t testing.TB) {
				restartWithTimeout(t, n, made)
			})
		}
	}
}

// restartWithTimeout kills both replicas of a partition and starts them again. One write or Sync of the first start
// times out. It returns how many that start has made.
func restartWithTimeout(t testing.TB, failing int64, made bool) int64 {
	c := startOnZooKeeper(t, 2, []int32{0, 1})
	c.WaitForISR("a", 0, 0, 1)
	for _, session := range c.Sessions {
		session.Intercept(func(brokertest.Call) error { return context.Canceled }) // so that neither sees the other die
	}
	for id, b := range c.Brokers {
		b.Kill()
		brokertest.Must(t, c.Sessions[id].Expire())
	}
	c.Brokers[1] = nil
	ops, err := metanode.TombstoneOps(t.Context(), c.ZooKeeper, 0, []metanode.Tombstone{{Topic: "deleted", ID: [16]byte{1}}})
	brokertest.Must(t, err)
	c.change(ops...) // the start removes it

	var writes atomic.Int64
	session := c.ZooKeeper.Session()
	session.Intercept(func(call brokertest.Call) error {
		if call.Method != "Multi" && call.Method != "Sync" || writes.Add(1)-1 != failing {
			return nil
		}
		if made && call.Ops != nil {
			_ = session.Commit(call) // the caller would not learn of an error either
		}
		return context.DeadlineExceeded
	})
	c.Brokers[0] = brokertest.NewMember(t, session, broker.Config{}, c.Dirs[0]).MustStart()
	count := writes.Load()
	if !c.Brokers[0].Exists(meta.BrokerPath(0)) {
		t.Fatal("the broker has started without a registration")
	}
	c.Start(1)
	c.waitForLeader(c.WaitForISR("a", 0, 0, 1).NodeID(), "first")
	return count
}
