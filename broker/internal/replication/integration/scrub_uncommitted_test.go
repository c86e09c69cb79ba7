package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker"
	"gregor/broker/internal/integrity/scrub"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/virtualtime"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// startWithFollowersBehind returns a cluster in which broker 0 leads, and has a fourth record that the brokers in
// behind have not fetched. They stay in the ISR, and go on after release.
func startWithFollowersBehind(t testing.TB, minISR string, behind ...int32) (c repairCluster, release func()) {
	c.Cluster = brokertest.NewCluster(t, 3, "min.insync.replicas", minISR, "auto.leader.rebalance.enable", "false",
		"replica.lag.time.max.ms", "3600000").OnZooKeeper()
	c.replicas = []int32{0, 1, 2}
	var disks []*faultfs.FS
	for _, id := range c.replicas {
		disks = append(disks, faultfs.New(vfs.OS()))
		c.StartWith(id, broker.Config{FS: disks[id]})
	}
	c.CreateTopic(topic, c.replicas)
	c.produce("first")
	c.produce("second")

	held, entered := make(chan struct{}), make(chan struct{}, len(behind))
	for _, id := range behind {
		disks[id].Add(faultfs.Rule{Kind: faultfs.Write, Path: c.segment(id), Times: 1, Block: held, Entered: entered})
	}
	produce := func(value string) {
		records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("key", value, kafkatest.NowMillis()))
		c.Brokers[0].Dial().Send(kafkatest.ProduceRequest(topic, 0, 1, records))
	}
	produce("third")
	for range behind {
		<-entered
	}
	produce("fourth")
	for _, id := range c.replicas {
		if l := c.Brokers[id].Partition(topic, 0).Log; !slices.Contains(behind, id) {
			waittest.Until(t, func() error { return waittest.Equal(l.EndOffset(), 4) })
		}
	}
	return c, func() { close(held) }
}

// The followers reject the damage, so it is never committed, and no replica serves an intact copy of it.
func TestLeaderWithDamageAboveTheHighWatermarkHandsOver(t *testing.T) {
	for _, tc := range []struct {
		minISR string
		behind []int32
		want   []string
	}{
		{minISR: "2", behind: []int32{2}, want: []string{"first", "second", "third", "fourth", "fifth"}},
		{minISR: "2", behind: []int32{1, 2}, want: []string{"first", "second", "third", "fifth"}},
		{minISR: "3", behind: []int32{1, 2}, want: []string{"first", "second", "third", "fifth"}},
	} {
		brokertest.Subtest(t, fmt.Sprint(tc.minISR, tc.behind), func(t testing.TB) {
			c, release := startWithFollowersBehind(t, tc.minISR, tc.behind...)
			c.flip(0, "fourth")
			release()
			if tc.minISR == "3" {
				waittest.For(t, func() bool { return strings.Contains(problems(c.Brokers[0]), "min.insync.replicas=2") })
				code := c.Brokers[0].Dial().SetTopicConfig(topic, "min.insync.replicas", "2")
				brokertest.Must(t, kerr.ErrorForCode(code))
			}
			waittest.Until(t, func() error { return waittest.Equal(c.State(topic, 0).Leader, 1) })
			waittest.Until(t, func() error { return waittest.Equal(c.scrubbed(0).Damaged, 0) })
			c.WaitForISR(topic, 0, c.replicas...)
			c.produce("fifth")
			c.wantRepaired(tc.want...)
		})
	}
}

func TestLeaderKeepsLeadingIfTheFollowersHadFetchedTheDamagedRecords(t *testing.T) {
	if !virtualtime.Available {
		t.Skip("on the real clock, the followers may need longer than the leader waits")
	}
	brokertest.Run(t, func(t testing.TB) {
		c, release := startWithFollowersBehind(t, "2", 1, 2)
		epoch := c.State(topic, 0).LeaderEpoch
		c.flip(0, "third")
		brokertest.Part[*scrub.Scrubber](c.Brokers[0]).Refetched(c.Brokers[0].Partition(topic, 0).Log, 2, 1<<20)
		waittest.Until(t, func() error { return waittest.Equal(c.scrubbed(0).Damaged, 1) })
		release()
		waittest.Until(t, func() error { return waittest.Equal(c.scrubbed(0).Repairs, 1) })
		c.wantRepaired("first", "second", "third", "fourth")
		if state := c.State(topic, 0); state.LeaderEpoch != epoch {
			t.Errorf("the repair has changed the state to %+v", state)
		}
	})
}

func TestAScrubUpToTheHighWatermarkDoesNotClearDamageAboveIt(t *testing.T) {
	if !virtualtime.Available {
		t.Skip("on the real clock, the leader may hand over first")
	}
	brokertest.Run(t, func(t testing.TB) {
		c, release := startWithFollowersBehind(t, "2", 1, 2)
		defer release()
		c.flip(0, "fourth")
		brokertest.Part[*scrub.Scrubber](c.Brokers[0]).Refetched(c.Brokers[0].Partition(topic, 0).Log, 3, 1<<20)
		waittest.Until(t, func() error { return waittest.Equal(c.scrubbed(0).Damaged, 1) })
		if result := scrubNow(t, c.Brokers[0], "1"); result.Damaged != 1 || c.scrubbed(0).Damaged != 1 {
			t.Errorf("the scrub has found %+v, and left %+v", result, c.scrubbed(0))
		}
	})
}
