package integration_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/produce"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// The source of a dead letter or a scheduled record is finished once its copy is written, so one replica is not enough.
func TestRemoteAppendNeedsTheInSyncReplicas(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3)
		c.CreateTopic("t", []int32{1, 2}, "min.insync.replicas", "2")
		source := c.Brokers[0]
		waittest.For(t, func() bool { return source.Partition("t", 0) != nil })
		write := func() error {
			records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
			peers := brokertest.Part[cluster.Client](source)
			return produce.AppendRemote(t.Context(), peers, source.Partition("t", 0), records, time.Minute)
		}
		waittest.Until(t, write)

		c.Brokers[2].Stop()
		c.WaitForISR("t", 0, 1)
		if err := write(); kafkaerr.Of(err) != kerr.NotEnoughReplicas {
			t.Errorf("with one replica left, the append returned %v", err)
		}
	})
}
