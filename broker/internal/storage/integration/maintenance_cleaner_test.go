package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/log/batch"
)

// rewritten makes a compacted topic with many small segments, in which three keys have ten values each.
func rewritten(t testing.TB, c *kafkatest.Client, topic string, config ...string) {
	t.Helper()
	c.CreateTopic(topic, 1, append([]string{"segment.bytes", "200", "cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0"}, config...)...)
	for i := range 30 {
		r := kafkatest.NewRecord(fmt.Sprint("k", i%3), fmt.Sprint("v", i), time.Now().UnixMilli())
		if got := c.Produce(topic, 0, kafkatest.Batch(t, batch.None, r)); got.ErrorCode != 0 {
			t.Fatalf("error %d", got.ErrorCode)
		}
	}
}

// awaitCleaner asks until the cleaner's counters are right; the connection has a deadline.
func awaitCleaner(b *brokertest.Broker, c *kafkatest.Client, right func(maintenance.CleanerStats) bool) maintenance.CleanerStats {
	for {
		if s := manager(b).CleanerStats(); right(s) {
			return s
		}
		c.Fetch("none", 0, 0, 0)
	}
}

// read reads a topic as a consumer does, segment by segment.
func read(t testing.TB, c *kafkatest.Client, topic string) string {
	t.Helper()
	var all []string
	for next := int64(0); ; {
		set := c.Fetch(topic, 0, next, 0).RecordBatches
		if len(set) == 0 {
			return strings.Join(all, " ")
		}
		all = append(all, kafkatest.Values(t, set, next)...)
		for len(set) > 0 {
			h, err := batch.ReadHeader(set)
			if err != nil {
				t.Fatal(err)
			}
			set, next = set[h.Size():], h.LastOffset()+1
		}
	}
}

// A compacted topic keeps the newest value of each key, and how far it is clean is remembered.
func TestCleaner(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir, "log.cleaner.backoff.ms", "5", "log.segment.delete.delay.ms", "0")
	c := b.Dial()
	rewritten(t, c, "a")
	kept := ""
	for kept == "" || len(strings.Fields(kept)) > 5 { // the active segment is not compacted
		kept = read(t, c, "a")
	}
	if !strings.HasSuffix(kept, "v27 v28 v29") {
		t.Fatalf("kept %s", kept)
	}
	a := b.Topic("a").Partition(0).Log
	s := awaitCleaner(b, c, func(s maintenance.CleanerStats) bool { return s.RecordsRemoved > 0 && a.CleanBelow() >= 24 })
	if s.Failures != 0 || s.BytesRead == 0 || s.BytesWritten >= s.BytesRead {
		t.Errorf("counters %+v", s)
	}
	if got := c.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "new", time.Now().UnixMilli()))); got.BaseOffset != 30 {
		t.Errorf("next offset is %d", got.BaseOffset)
	}
	b.Stop()
	text, err := os.ReadFile(filepath.Join(dir, "cleaner-offset-checkpoint"))
	if err != nil || !strings.HasPrefix(string(text), "0\n1\na 0 ") {
		t.Errorf("checkpoint %q, %v", text, err)
	}
	b = brokertest.Start(t, dir, "log.cleaner.enable", "false")
	c = b.Dial()
	if got := read(t, c, "a"); !strings.HasSuffix(got, "v27 v28 v29 new") {
		t.Errorf("after a restart: %s", got)
	}
}

// A damaged log is left alone, with one error; the others are compacted.
func TestCleanerDamage(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir, "log.cleaner.threads", "0")
	c := b.Dial()
	rewritten(t, c, "bad")
	rewritten(t, c, "good")
	b.Stop()
	file := filepath.Join(dir, "bad-0", "00000000000000000000.log")
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	content[70]++
	if err := os.WriteFile(file, content, 0o644); err != nil {
		t.Fatal(err)
	}
	b = brokertest.Start(t, dir, "log.cleaner.threads", "0", "log.cleaner.backoff.ms", "5")
	c = b.Dial()
	if s := manager(b).CleanerStats(); s != (maintenance.CleanerStats{}) {
		t.Fatalf("without threads: %+v", s)
	}
	if got := c.IncrementalAlter(kafkatest.BrokerResource, "", false, kafkatest.Set("log.cleaner.threads", "1")); got != "0 <null>" {
		t.Fatal(got)
	}
	s := awaitCleaner(b, c, func(s maintenance.CleanerStats) bool { return s.Damaged == 1 && s.RecordsRemoved >= 20 })
	if s.Failures != 1 {
		t.Errorf("counters %+v", s)
	}
	if got, err := os.ReadFile(file); string(got) != string(content) {
		t.Errorf("the damaged segment was changed, and has %d of %d bytes: %v", len(got), len(content), err)
	}
	b.AwaitStuck(problem.CompactionStalled, "topic bad partition 0")
	b.DeleteTopic("bad")
	b.AwaitUnstuck(problem.CompactionStalled)
}

// Nothing repairs damage below the log start, so the deletion of its segment must end the pause.
func TestCleanerResumesWhenTheDamagedSegmentIsDeleted(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir, "log.cleaner.threads", "0")
	rewritten(t, b.Dial(), "bad", "cleanup.policy", "compact,delete")
	brokertest.Must(t, b.Partition("bad", 0).Log.MoveStart(1))
	b.Stop()
	file := filepath.Join(dir, "bad-0", "00000000000000000000.log")
	content, err := os.ReadFile(file)
	brokertest.Must(t, err)
	content[70]++
	brokertest.Must(t, os.WriteFile(file, content, 0o644))
	b = brokertest.Start(t, dir, "log.cleaner.backoff.ms", "5")
	b.AwaitStuck(problem.CompactionStalled, "topic bad partition 0")

	trimmed := kafkatest.Do[*kmsg.DeleteRecordsResponse](b.Dial(), 2, kafkatest.DeleteRecordsRequest("bad", 0, 10))
	kafkatest.WantCode(t, "trim", trimmed.Topics[0].Partitions[0].ErrorCode, nil)
	b.AwaitUnstuck(problem.CompactionStalled)
	if s := manager(b).CleanerStats(); s.Damaged != 0 {
		t.Errorf("counters %+v", s)
	}
}

// What is not dirty enough is left alone until it is too old.
func TestCleanerNeeds(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "log.cleaner.backoff.ms", "5")
	c := b.Dial()
	rewritten(t, c, "lag", "min.compaction.lag.ms", "3600000")
	rewritten(t, c, "go")
	awaitCleaner(b, c, func(s maintenance.CleanerStats) bool { return s.RecordsRemoved >= 20 })
	if got := len(strings.Fields(read(t, c, "lag"))); got < 20 {
		t.Errorf("%d records are left of those that are too young", got)
	}
	if got := c.IncrementalAlter(kafkatest.TopicResource, "lag", false, kafkatest.Set("min.compaction.lag.ms", "0"), kafkatest.Set("max.compaction.lag.ms", "1"), kafkatest.Set("min.cleanable.dirty.ratio", "1")); got != "0 <null>" {
		t.Fatal(got)
	}
	for len(strings.Fields(read(t, c, "lag"))) > 6 {
	}
}

// With a thousand logs, a worker claims several at a time.
func TestCleanerAmongManyLogs(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "log.cleaner.backoff.ms", "3600000")
	c := b.Dial()
	c.CreateTopic("idle", 1000)
	rewritten(t, c, "a")
	rewritten(t, c, "b", "flush.messages", "1000")
	rewritten(t, c, "c")
	for _, rounds := range []int64{2, 3, 3} {
		manager(b).CleanOnce(t.Context())
		if s := manager(b).CleanerStats(); s.Rounds != rounds || s.Failures != 0 {
			t.Fatalf("counters %+v, want %d rounds", s, rounds)
		}
	}
	for _, topic := range []string{"a", "b", "c"} {
		if kept := read(t, c, topic); len(strings.Fields(kept)) > 5 {
			t.Errorf("%s kept %s", topic, kept)
		}
	}
}
