package integration_test

import (
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// When a laptop wakes, the wall clocks of all brokers and clients have jumped, and their monotonic clocks have not.
func TestClusterFollowsAJumpOfAllClocks(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		wall := shifted(0)
		c := brokertest.NewCluster(t, 3)
		for id := range c.Configs {
			c.Configs[id] = wall.config()
		}
		c.StartAll()
		b := c.Brokers[0]
		waittest.For(t, func() bool { return len(clockOf(b).Offsets()) == 3 })
		c.CreateTopic("t", []int32{0})
		client := b.Dial()
		for range 3 {
			wall.shift.Add(int64(eightDays))
			record := kafkatest.NewRecord("k", "v", wall.config().Now().UnixMilli())
			kafkatest.WantCode(t, "produce", client.Produce("t", 0, kafkatest.Batch(t, batch.None, record)).ErrorCode, nil)
			if differences := clockOf(b).Differences(); len(differences) > 0 {
				t.Errorf("a false alarm: %v", differences)
			}
		}
	})
}
