package integration_test

import (
	"math"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// oneBatch is a segment.bytes that gives each record of fixture.write a segment.
const oneBatch = "100"

// stopped is the configuration of a broker whose clock stands still, so that the sentences are exact.
func stopped() (broker.Config, time.Time) {
	now := time.Now().Truncate(time.Second)
	return broker.Config{FS: crashfs.New(), Now: func() time.Time { return now }}, now
}

func (f topicPages) says(sentences []string, texts ...string) {
	f.T.Helper()
	for _, text := range texts {
		if all := strings.Join(sentences, "\n"); !strings.Contains(all, text) {
			f.T.Fatalf("%q is not in:\n%s", text, all)
		}
	}
}

func column[T any](p protocol.PartitionPlan, of func(protocol.Segment) T) (values []T) {
	for _, s := range p.Segments {
		values = append(values, of(s))
	}
	return values
}

func reasons(p protocol.PartitionPlan) any {
	return column(p, func(s protocol.Segment) string { return string(s.Reason) })
}

func texts(p protocol.PartitionPlan) []string {
	return column(p, func(s protocol.Segment) string { return s.Text })
}

func TestExplainRetention(t *testing.T) {
	c, now := stopped()
	f := startTopicPagesWith(t, c, "log.retention.hours", "2", "log.retention.check.interval.ms", "3600000")
	manager := brokertest.Part[*maintenance.Manager](f.Broker)
	manager.SetPaused(true) // or a check that the start has asked for could come late
	f.kafka.CreateTopic("t", 1, "segment.bytes", oneBatch, "message.timestamp.after.max.ms", "9223372036854775807")
	f.says(f.explain("t", "").Summary, "There are no records.")
	f.write("t", 0, now.Add(-3*time.Hour), now.Add(-time.Hour), now.Add(24*time.Hour), now.Add(-5*time.Hour), now)

	e := f.explain("t", "")
	p := e.Partitions[0]
	f.want(reasons(p), "[expired within_retention_ms future_timestamp older_segment older_segment]")
	f.want(p.Segments[3].ExpiresAt.Sub(now), "26h0m0s")
	f.says(e.Summary[:2], "are paused", "Segment 2 has a record dated 1 d in the future")
	f.says(e.Summary, "deletes 1 segment with 70 B", "No transaction holds back",
		"2 h after its newest record (retention.ms, from the broker's log.retention.hours)")
	f.says(texts(p), "its newest record is 3 h old", "and expires in 1 h.", "It waits for segment 2",
		"It is the active segment, and rolls after 30 B more, or with the first record dated over 6 d 23 h from now.")

	manager.SetPaused(false)
	manager.CheckRetention()
	waittest.For(t, func() bool { p = f.explain("t", "").Partitions[0]; return len(p.Deleted) == 1 })
	f.want(p.Segments[0].Base, "1")
	f.says([]string{p.Deleted[0].Text}, "removed in 1 min")
	f.Get("/topics/t/why").Want(200, "It waits for segment 2", "Deleted", "Active")

	f.Broker.SetTopicConfig("t", "retention.ms", "-1", "retention.bytes", "1000")
	f.says(f.explain("t", "").Summary, "once newer segments hold 790 B more", "(retention.bytes, set on the topic)")
	f.Broker.SetTopicConfig("t", "retention.bytes", "-1")
	f.says(f.explain("t", "").Summary, "retention is unlimited", "No segment is deleted for its age")

	// Times that RFC 3339 cannot express must not fail the answer.
	f.Broker.SetTopicConfig("t", "retention.ms", "9000000000000000000")
	f.write("t", 0, time.UnixMilli(math.MaxInt64/2))
	f.says(texts(f.explain("t", "").Partitions[0]), "years in the future, and it never expires.")
	f.want(f.list("").Items[0].LastWrite.After(time.Now()), "false")
}

func TestExplainAFailedCheck(t *testing.T) {
	disk := faultfs.New(crashfs.New())
	f := startTopicPagesWith(t, broker.Config{FS: disk})
	f.kafka.CreateAgedTopic("t")
	repair := disk.Add(faultfs.Rule{Kind: faultfs.Create, Err: syscall.ENOSPC})
	f.Broker.SetTopicConfig("t", "retention.ms", "1000")
	waittest.For(t, func() bool { return len(f.explain("t", "").Partitions[0].Warnings) > 0 })
	f.says(f.explain("t", "").Summary[:1], "The last retention check failed", "no space left")
	repair()
	brokertest.Part[*maintenance.Manager](f.Broker).CheckRetention()
	waittest.For(t, func() bool { return len(f.explain("t", "").Partitions[0].Warnings) == 0 })
	f.want(reasons(f.explain("t", "").Partitions[0]), "[empty]")
}

func TestExplainCompactionAndTransactions(t *testing.T) {
	c, now := stopped()
	f := startTopicPagesWith(t, c, kafkatest.QuickGroups("transaction.state.log.num.partitions", "1",
		"log.cleaner.threads", "0", "log.cleaner.backoff.ms", "5")...)
	f.kafka.CreateTopic("t", 1, "segment.bytes", oneBatch)
	f.write("t", 0, now.Add(-3*time.Hour), now.Add(-2*time.Hour), now.Add(-time.Minute))
	f.Broker.SetTopicConfig("t", "message.timestamp.type", "LogAppendTime")
	f.kafka.FindTxnCoordinator("<pay>")
	txn := f.kafka.InitTxn("<pay>", true)
	f.want(txn.Write(12, "t", 0, "v"), "0")
	f.write("t", 0, now)
	f.Broker.SetTopicConfig("t", "cleanup.policy", "compact", "min.compaction.lag.ms", "3600000")
	stages := func(p protocol.PartitionPlan) any {
		return column(p, func(s protocol.Segment) protocol.Stage { return s.Compaction })
	}

	e := f.explain("t", "")
	f.want(stages(e.Partitions[0]), "[dirty dirty min_compaction_lag last_stable_offset active]")
	f.says(e.Summary, "Compaction is due, because 100% of the log is dirty", "nothing is deleted for its age")
	f.says(e.Summary[:1], "<pay>")
	f.want(e.Transactions[0].ID, "<pay>")
	f.Get("/topics/t/why").Want(200, "&lt;pay&gt;").Without("<pay>")
	f.Get("/topics/t/partitions").Want(200, "Held back")

	f.Broker.SetTopicConfig("t", "min.cleanable.dirty.ratio", "1", "max.compaction.lag.ms", "14400000")
	f.says(f.explain("t", "").Summary, "asks for more than 100%. It starts in 1 h at the latest.")
	f.Broker.SetTopicConfig("t", "max.compaction.lag.ms", "7200000")
	f.says(f.explain("t", "").Summary, "a dirty record is older than max.compaction.lag.ms")

	// The cleaner takes exactly the segments that were called dirty.
	f.kafka.IncrementalAlter(kafkatest.BrokerResource, "", false, kafkatest.Set("log.cleaner.threads", "1"))
	waittest.For(t, func() bool {
		e = f.explain("t", "")
		return e.Partitions[0].Compaction.State == "idle"
	})
	f.want(e.Partitions[0].Compaction.FirstDirty, "2")
	f.want(e.Partitions[0].Segments[0].Compaction, "clean")
	f.says(e.Summary, "Compaction waits for segment 2. It is not compacted for another 59 min")
}

func TestExplainWithoutACleaner(t *testing.T) {
	f := startTopicPages(t, "log.cleaner.enable", "false")
	f.kafka.CreateTopic("t", 3, "cleanup.policy", "compact")
	f.want(f.explain("t", "").Summary[0],
		"Partition 0 and 2 others: Nothing is compacted, because log.cleaner.enable is false.")
}

func TestExplanationsAreBounded(t *testing.T) {
	f := startTopicPages(t)
	f.kafka.CreateTopic("t", 20, "segment.bytes", oneBatch)
	f.write("t", 19, slices.Repeat([]time.Time{time.Now()}, 20)...)
	e := f.explain("t", "")
	last := e.Partitions[len(e.Partitions)-1]
	f.want([]any{len(e.Partitions), e.Omitted.Partitions, last.Partition, last.Bytes}, "[16 4 19 1400]")
	f.want(column(last, func(s protocol.Segment) int { return s.Count }), "[1 1 1 1 1 1 1 1 1 1 8 1 1]")
	f.want(len(f.explain("t", "partition=19").Partitions[0].Segments), "20")
	f.Get("/topics/t/why").Want(200, "8 more segments", "leaves out 4 partitions")
	f.Get(topicsAPI+"/t/explain?partition=20").Want(404, "0 to 19")
}
