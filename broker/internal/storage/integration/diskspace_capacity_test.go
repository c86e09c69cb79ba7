package integration_test

import (
	"strings"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/testkit/waittest"
)

func TestCapacityStopsProducersOnALargeDisk(t *testing.T) {
	t.Parallel()
	const capacity = 8 << 20
	dir := t.TempDir()
	b := brokertest.Start(t, dir, "gregor.disk.capacity.bytes", "8388608", "log.segment.delete.delay.ms", "0")
	c := b.Dial()
	c.CreateTopic("large", 1)
	c.CreateTopic("small", 1)
	for produce(c, "large", 0) == 0 {
		if size := segmentBytes(dir); size > capacity {
			t.Fatalf("the segments have %d bytes, and producers go on", size)
		}
	}
	if size := segmentBytes(dir); size < capacity/2 {
		t.Errorf("producers are stopped at %d bytes", size)
	}
	if message := wantRejected(c, "small"); !strings.Contains(message, "of 8.0 MiB free") {
		t.Errorf("the message does not name the capacity: %s", message)
	}
	b.DeleteTopic("large")
	waittest.For(t, func() bool { return produce(c, "small", 0) == 0 })
}
