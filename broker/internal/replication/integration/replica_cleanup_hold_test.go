package integration_test

import (
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
)

// The backup ends the delay when it has repeated its upload, but it asks the next leader for that.
func TestDelayOfCompactionEndsWithTheLeadership(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Partition().DelayCompaction(time.Hour)
	if !b.Partition().CompactionDelayed() {
		t.Fatal("the leader does not delay compaction")
	}
	b.Elect(1, 2, 0, 1, 2)
	if b.Partition().CompactionDelayed() {
		t.Error("the follower delays compaction")
	}
	b.Elect(0, 3, 0, 1, 2)
	if b.Partition().CompactionDelayed() {
		t.Error("the delay has returned with the next leadership")
	}
}
