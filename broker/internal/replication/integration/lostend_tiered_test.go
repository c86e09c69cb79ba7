package integration_test

import (
	"context"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/testkit/waittest"
)

// missTrimOfRemoteGap leaves node 1 stopped, without a trim that ends in a gap which is only in the store. The gap
// begins at offset 1.
func missTrimOfRemoteGap(t testing.TB) lossCluster {
	settings := tieredtest.Settings(t.TempDir(), "min.insync.replicas", "1", "log.retention.check.interval.ms", "100")
	c := lossCluster{brokertest.NewCluster(t, 4, settings...).OnZooKeeper().StartAll()}
	c.CreateTopic("__consumer_offsets", []int32{0}, "cleanup.policy", "compact")
	c.CreateTopic(events, []int32{1, 2}, tieredtest.TopicConfig("segment.bytes", "100")...)
	c.WaitForISR(events, 0, 1, 2)
	c.write("trimmed")
	c.Brokers[2].Stop()
	c.WaitForISR(events, 0, 1)
	c.replaceLeader(1, 2)
	c.Start(1)
	c.WaitForISR(events, 0, 1, 2)
	afterGap := c.write("kept")
	c.write("local")
	waittest.For(t, func() bool { return c.Brokers[1].Partition(events, 0).Log.LocalStart() >= afterGap })
	c.Brokers[1].Stop()
	leader := c.WaitForISR(events, 0, 2)
	r := kafkatest.Do[*kmsg.DeleteRecordsResponse](leader.Dial(), 2, kafkatest.DeleteRecordsRequest(events, 0, 100))
	kafkatest.WantCode(t, "trimming", r.Topics[0].Partitions[0].ErrorCode, nil)
	return c
}

func TestRepeatedTrimKeepsThePositionBeforeARemoteGap(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := missTrimOfRemoteGap(t)
		leader := cluster.replaceLeader(2, 1)
		cluster.write("new")
		if start := leader.Partition(events, 0).Log.StartOffset(); start != 1 {
			t.Errorf("the log starts at %d, want 1, where the gap begins", start)
		}
	})
}

// hangingReads is a store that never answers a read.
type hangingReads struct{ objectstore.Store }

func (hangingReads) Get(ctx context.Context, _ string, _, _ int64) (io.ReadCloser, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestReplicaLeadsAlthoughTheStoreHangsDuringARepeatedTrim(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := missTrimOfRemoteGap(t)
		cluster.Brokers[2].Kill()
		cluster.Brokers[1] = cluster.New(1)
		brokertest.Replace(cluster.Brokers[1], func(s objectstore.Store) objectstore.Store { return hangingReads{s} })
		cluster.Brokers[1].MustStart()
		leader := cluster.electUncleanly(1)
		cluster.write("new")
		kafkatest.WantCode(t, "fetching", leader.Dial().Fetch(events, 0, 0, 0).ErrorCode, kerr.OffsetOutOfRange)
	})
}
