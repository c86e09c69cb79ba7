package integration_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// A follower that is being rebuilt is the first to read the leader's damaged batch.
func TestDamagedLeaderIsRepaired(t *testing.T) {
	for _, leader := range []int32{0, 1} { // broker 0 is the controller
		brokertest.Subtest(t, fmt.Sprint("broker ", leader), func(t testing.TB) {
			c := startCluster(t, leader, 1-leader, 2)
			c.Brokers[2].Kill()
			c.flip(leader, "second")
			losses()["wiped"](c, 2)
			c.Start(2)
			waittest.Until(t, func() error { return waittest.Equal(c.scrubbed(leader).Repairs, 1) })
			c.wantRepaired("first", "second")
			c.produce("third")
			c.wantRepaired("first", "second", "third")
		})
	}
}

func TestDamagedFollowerIsRepaired(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 1, 2)
		c.flip(2, "first")
		if c.Brokers[2].Partition(topic, 0).Log.Verify(0, 1) == nil {
			t.Fatal("the batch is not damaged")
		}
		waittest.Until(t, func() error { return waittest.Equal(c.scrubbed(2).Repairs, 1) })
		c.wantRepaired("first", "second")
	})
}

func TestDamagedOnlyInSyncReplicaGoesOnServing(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 1, 2)
		c.Brokers[2].Kill()
		c.WaitForISR(topic, 0, 1)
		c.Brokers[1].Stop()
		var lines kafkatest.LogBuffer
		c.StartWith(1, broker.Config{Logger: slog.New(slog.NewTextHandler(&lines, nil))})
		c.flip(1, "first")
		if c.Leader(topic, 0).Partition(topic, 0).Log.Verify(0, 1) == nil {
			t.Fatal("the batch is not damaged")
		}
		waittest.For(t, func() bool { return strings.Contains(lines.String(), "no other in-sync replica") })
		c.produce("third")
		if c.setAside(1) > 0 {
			t.Fatal("the only copy is set aside")
		}
	})
}
