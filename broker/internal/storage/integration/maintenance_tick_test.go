package integration_test

import (
	"testing"

	"gregor/broker/internal/testkit/brokertest"
)

func TestSmallFlushMsTicksOnlyItsTopic(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.CreateTopic("synced", 1, "flush.ms", "20")
	c.CreateTopic("unsynced", 1, "flush.messages", "1000")
	c.CreateTopic("timed", 1, "flush.messages", "1000", "flush.ms", "20")
	if got := manager(b).TimedTopics(); len(got) != 1 || got[0].Name != "timed" {
		t.Errorf("%d topics are ticked often", len(got))
	}
}
