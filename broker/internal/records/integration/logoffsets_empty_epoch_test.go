package integration_test

import (
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

// A consumer at the end of a log may hold an epoch that never gets a record. After a crash it asks where that epoch
// ended, and would take a missing result for data loss.
func TestEpochWithoutRecords(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	b.Dial().CreateTopic("a", 1)
	b = afterCrash(t, b, dir)
	if got := epochEndOf(b.Dial(), 4, kafkatest.LeaderEpochRequest("a", 0, 1, 0)); got != "0 0 0" {
		t.Errorf("epoch 0 of a log that is still empty in epoch 1: %s", got)
	}

	b = epochsAtWork(t) // the newest records are of epoch 5
	dir = b.DataDir()
	for range 2 {
		b = afterCrash(t, b, dir)
	}
	c := b.Dial()
	for epoch, want := range map[int32]string{5: "0 5 30", 6: "0 5 30", 7: "0 7 30", 8: "0 -1 -1"} {
		if got := epochEndOf(c, 4, kafkatest.LeaderEpochRequest("a", 0, 7, epoch)); got != want {
			t.Errorf("epoch %d: got %s, want %s", epoch, got, want)
		}
	}
}

// The earliest offset has the epoch that it was written under, however many began since without a record.
func TestEpochOfOldRecords(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	c := b.Dial()
	c.CreateTopic("a", 1)
	c.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", 1)))
	for range 3 {
		b = afterCrash(t, b, dir)
	}
	if got := b.Dial().OffsetAt("a", kafkatest.TimeEarliest); got != "0 -1 0 0" {
		t.Errorf("earliest is %s, want epoch 0", got)
	}
}
