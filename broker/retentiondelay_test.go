package broker

import (
	"testing"

	"gregor/broker/internal/kafkatest"
	"gregor/log/batch"
)

func TestFirstRetentionCheckAfterInitialDelay(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir, "log.retention.ms", "-1")
	c := b.dial()
	c.AutoCreate("a")
	c.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", oldTime)))
	b.stopClean()

	b = startBroker(t, dir, "log.initial.task.delay.ms", "0", "log.retention.check.interval.ms", "86400000")
	if delay := b.conf.FirstRetentionCheck; delay != 0 {
		t.Fatalf("the first check is after %v", delay)
	}
	kafkatest.WaitFor(t, func() bool { return b.catalog.ByName("a").Partition(0).Log.StartOffset() == 1 })
}
