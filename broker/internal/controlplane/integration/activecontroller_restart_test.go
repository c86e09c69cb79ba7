package integration_test

import (
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/meta"
	"gregor/internal/testkit/waittest"
)

// A restarted broker may have lost records, so nobody may hear that it leads under its old epoch.
func TestRestartedBrokerIsAnnouncedAfterItsElections(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there := withNeighbour(t)
		here.Change(brokertest.UnreachableBroker(9), brokertest.ToolTopic("a", `"0":[9]`))
		here.Until("it is led", there.Shows("a", "9:0:0"))

		unlock := here.Replicas().Locks().Lock("a")
		here.Change(meta.DeleteOp(meta.BrokerPath(9), meta.AnyVersion), brokertest.UnreachableBroker(9),
			brokertest.UnreachableBroker(8))
		if err := here.HandleEvent(meta.BrokersPath); err != nil {
			t.Error(err)
		}
		unlock()
		waittest.For(t, func() bool { return there.Cluster().Snapshot().IsLive(8) })
		if there.Shows("a", "9:0:0")() {
			t.Error("the restarted broker leads under its old epoch")
		}
		here.Until("it leads under a new epoch", there.Shows("a", "9:2:0"))
	})
}
