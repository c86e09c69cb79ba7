package integration_test

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func TestCommitLogMetrics(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), listenerKey, anyPort, "gregor.commit.log.bytes", "1048576")
	c := b.Dial()
	c.CreateTopic("a", 1)
	var got map[string]float64
	waittest.For(t, func() bool {
		c.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
		got = scrape(t, b)
		return got["gregor_commit_log_writes_total"] > 0
	})
	for _, name := range []string{"written_bytes_total", "bypassed_total", "used_bytes"} {
		if got["gregor_commit_log_"+name] == 0 {
			t.Errorf("%s is 0", name)
		}
	}
	file, err := os.Stat(filepath.Join(b.DataDir(), "gregor-commitlog"))
	brokertest.Must(t, err)
	expect(t, got, map[string]float64{"gregor_commit_log_size_bytes": float64(file.Size())})
}

func TestCommitLogTurnedOff(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), listenerKey, anyPort, "gregor.commit.log.bytes", "0")
	c := b.Dial()
	c.CreateTopic("a", 1)
	c.Produce("a", 0, twoRecords(t))
	// With a commit log, the first append would count as one that could not use it.
	expect(t, scrape(t, b), map[string]float64{"gregor_commit_log_bypassed_total": 0, "gregor_commit_log_size_bytes": 0})
}
