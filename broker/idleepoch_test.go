package broker

import (
	"testing"

	"gregor/broker/internal/kafkatest"
	"gregor/log/batch"
)

// TestEpochWithoutRecords: a reader who waits at the end of a log has the epoch of then, under which nothing may ever be written. After the next crash it asks where
// that epoch ended; without an answer it takes its records for lost.
func TestEpochWithoutRecords(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir)
	b.dial().CreateTopic("a", 1)
	b = afterCrash(t, b, dir)
	if got := epochEndOf(b.dial(), 4, kafkatest.LeaderEpochRequest("a", 0, 1, 0)); got != "0 0 0" {
		t.Errorf("epoch 0 of a log that is still empty in epoch 1: %s", got)
	}

	b = epochsAtWork(t) // the newest records are of epoch 5
	dir = b.DataDir()
	for range 2 {
		b = afterCrash(t, b, dir)
	}
	c := b.dial()
	for epoch, want := range map[int32]string{5: "0 5 30", 6: "0 5 30", 7: "0 7 30", 8: "0 -1 -1"} {
		if got := epochEndOf(c, 4, kafkatest.LeaderEpochRequest("a", 0, 7, epoch)); got != want {
			t.Errorf("epoch %d: got %s, want %s", epoch, got, want)
		}
	}
}

// TestEpochOfOldRecords: the earliest offset has the epoch that it was written under, however many began since without a record.
func TestEpochOfOldRecords(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir)
	c := b.dial()
	c.CreateTopic("a", 1)
	c.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", 1)))
	for range 3 {
		b = afterCrash(t, b, dir)
	}
	if got := b.listed(b.dial(), timeEarliest); got != "0 -1 0 0" {
		t.Errorf("earliest is %s, want epoch 0", got)
	}
}
