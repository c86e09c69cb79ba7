package replication_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log"
)

// startWithLastInSync has a segment for each record, and leaves broker 2 alone in the ISR.
func startWithLastInSync(t *testing.T) repairCluster {
	c := startClusterWith(t, []int32{2, 1}, "segment.bytes", "100")
	kafkatest.WaitFor(t, func() bool { return c.Brokers[1].Partition(topic, 0).Log.HighWatermark() == 2 })
	c.Brokers[1].Stop()
	c.WaitForISR(topic, 0, 2)
	return c
}

func TestLastInSyncReplicaHandsOverToACompleteOne(t *testing.T) {
	for _, lost := range []string{"00000000000000000000.log", "00000000000000000001.log", "."} {
		t.Run(lost, func(t *testing.T) {
			c := startWithLastInSync(t)
			c.Brokers[2].Stop()
			brokertest.Must(t, os.RemoveAll(filepath.Join(c.dir(2), lost)))
			c.Start(2, broker.Config{})
			c.Start(1, broker.Config{})
			c.wantRepaired("first", "second")
		})
	}
}

// Each replica has a record that the other lacks, so a person decides.
func TestLastInSyncReplicaWaitsForItsSegment(t *testing.T) {
	for _, choice := range []string{"put back", "accepted"} {
		t.Run(choice, func(t *testing.T) {
			c := startWithLastInSync(t)
			c.produce("third")
			c.Brokers[2].Stop()
			first, list := c.read(2), filepath.Join(c.dir(2), log.LossFile)
			brokertest.Must(t, os.Remove(c.segment(2)))
			c.Start(2, broker.Config{})
			c.Start(1, broker.Config{})
			awaitOffline(c, 2)
			got := problems(c.Brokers[2])
			if !strings.Contains(got, "offsets 0 to 0 are missing") || !strings.Contains(got, "delete "+list) {
				t.Fatalf("the problems are %q", got)
			}

			c.Brokers[2].Stop()
			if choice == "accepted" {
				brokertest.Must(t, os.Remove(list))
			} else {
				brokertest.Must(t, os.WriteFile(c.segment(2), first, 0o644))
				defer c.wantRepaired("first", "second", "third")
			}
			c.Start(2, broker.Config{})
			c.WaitForISR(topic, 0, 2, 1)
			if got := problems(c.Brokers[2]); strings.Contains(got, "missing") {
				t.Errorf("the problems are %q", got)
			}
		})
	}
}

func TestEveryReplicaHasLostAnotherSegment(t *testing.T) {
	c := startWithLastInSync(t)
	c.Brokers[2].Stop()
	brokertest.Must(t, os.Remove(c.segment(2)), os.Remove(filepath.Join(c.dir(1), "00000000000000000001.log")))
	c.Start(2, broker.Config{})
	c.Start(1, broker.Config{})
	awaitOffline(c, 2)
	if got := problems(c.Brokers[1]); !strings.Contains(got, "offsets 1 to 1 are missing") || c.setAside(1) > 0 {
		t.Fatalf("%d directories are set aside, and the problems are %q", c.setAside(1), got)
	}

	c.Brokers[2].Stop()
	brokertest.Must(t, os.WriteFile(c.segment(2), c.read(1), 0o644))
	c.Start(2, broker.Config{})
	c.wantRepaired("first", "second")
}
