package broker

import (
	"testing"

	"gregor/log/batch"
)

func TestFirstRetentionCheckAfterInitialDelay(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir, "log.retention.ms", "-1")
	c := b.dial()
	c.createTopic("a")
	c.produce("a", 0, batchOf(t, batch.None, record{"k", "v", oldTime}))
	b.stopClean()

	b = startBroker(t, dir, "log.initial.task.delay.ms", "0", "log.retention.check.interval.ms", "86400000")
	if delay := b.conf.FirstRetentionCheck; delay != 0 {
		t.Fatalf("the first check is after %v", delay)
	}
	waitFor(t, func() bool { return b.catalog.ByName("a").Partition(0).Log.StartOffset() == 1 })
}
