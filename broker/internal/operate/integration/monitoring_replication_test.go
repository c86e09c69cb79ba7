package integration_test

import (
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/skipped"
)

func TestReplicaLag(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{}, listenerKey, anyPort, "min.insync.replicas", "2")
	const first, second = `{topic="r",partition="0",replica="1"}`, `{topic="r",partition="0",replica="2"}`
	b.Write("a", "b", "c")
	b.Claim(3, 1)
	if lag, ok := scrape(t, b.Broker)["gregor_replica_lag"+second]; ok {
		t.Errorf("a follower that has not fetched has lag %v", lag)
	}
	b.Claim(1, 2)
	got := scrape(t, b.Broker)
	expect(t, got, map[string]float64{
		"gregor_replica_lag" + first: 0, "gregor_replica_lag_seconds" + first: 0,
		"gregor_replica_lag" + second: 2, "gregor_replica_max_lag": 2,
		"gregor_replica_max_lag_seconds":     got["gregor_replica_lag_seconds"+second],
		"gregor_partitions_under_replicated": 0, "gregor_partitions_under_min_isr": 0,
	})
	if got["gregor_replica_max_lag_seconds"] <= 0 {
		t.Error("a follower that is behind has no lag in seconds")
	}

	b.Elect(0, 2, 0)
	expect(t, scrape(t, b.Broker), map[string]float64{
		"gregor_partitions_under_replicated": 1, "gregor_partitions_under_min_isr": 1,
		"gregor_replica_max_lag_seconds": 0, // neither follower has caught up under this leadership
	})
	b.Elect(1, 3, 1)
	expect(t, scrape(t, b.Broker), map[string]float64{
		"gregor_partitions_under_replicated": 0, "gregor_partitions_under_min_isr": 0, "gregor_ready": 1,
	})
}

func TestMetricsOfAFailover(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, listenerKey, anyPort).OnZooKeeper().StartAll()
		c.CreateTopic("a", []int32{1, 0})
		c.Brokers[1].Dial().Produce("a", 0, twoRecords(t))
		got := scrape(t, c.Brokers[0])
		expect(t, got, map[string]float64{"gregor_partitions_led": 0, "gregor_partitions_offline": 0, "gregor_ready": 1})

		c.Brokers[1].Kill()
		survivor := c.WaitForISR("a", 0, 0)
		expect(t, scrape(t, survivor), map[string]float64{
			"gregor_partitions_under_replicated": 1, "gregor_follower_fetched_bytes_total": float64(len(twoRecords(t))),
			"gregor_leader_elections_total":         got["gregor_leader_elections_total"] + 1,
			"gregor_unclean_leader_elections_total": 0,
		})
		c.Start(1)
		waittest.For(t, func() bool { return scrape(t, survivor)["gregor_isr_expands_total"] == 1 })
	})
}

// A follower learns the high watermark late, so the group's coordinator must not trust its own replica.
func TestGroupLagOnAFollower(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, kafkatest.QuickGroups(listenerKey, anyPort, "replica.fetch.wait.max.ms", "60000")...).OnZooKeeper()
		coordinator := c.StartWith(0, broker.Config{})
		client := coordinator.Dial()
		client.FindCoordinator("g")
		coordinator.AwaitCoordinators()
		leader := c.StartWith(1, broker.Config{})
		c.CreateTopic("a", []int32{1, 0})
		record := kafkatest.NewRecord("k", "v", kafkatest.NowMillis())
		leader.Dial().Produce("a", 0, kafkatest.Batch(t, batch.None, record, record, record))
		kafkatest.WantCode(t, "commit", client.CommitOffset("g", "a", 1), nil)
		const lag = `gregor_group_lag{group="g",topic="a",partition="0"}`
		waittest.For(t, func() bool { return scrape(t, coordinator)[lag] == 2 })

		// Skipped offsets are no lag, whether the leader reports them or the former follower finds them in its own log.
		p := leader.Partition("a", 0)
		_, err := p.Log.AppendSet(p.LeaderEpoch(), func(end int64) ([]byte, error) {
			return skipped.Filler(end, end+skipped.MinOffsets-1, 0), nil
		})
		brokertest.Must(t, err)
		leader.Dial().Produce("a", 0, kafkatest.Batch(t, batch.None, record))
		waittest.For(t, func() bool { return scrape(t, coordinator)[lag] == 3 })
		leader.Kill()
		c.WaitForISR("a", 0, 0)
		waittest.For(t, func() bool { return scrape(t, coordinator)[lag] == 3 })
	})
}
