package integration_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
)

const deleteKey = "gregor.disk.delete.percent"

// segmented creates a topic with a segment for each age in hours.
func segmented(c *kafkatest.Client, topic string, hours []time.Duration, config ...string) {
	c.T.Helper()
	c.CreateTopic(topic, 1, append([]string{"segment.bytes", "11000", "retention.ms", "-1"}, config...)...)
	write(c, topic, hours...)
}

// wantStarts runs some rounds, of which only the first should delete, and checks the log start offsets.
func (f *fixture) wantStarts(want string, topics ...string) {
	f.T.Helper()
	var starts []int64
	for range 3 {
		f.guard().Round(f.T.Context())
	}
	for _, topic := range topics {
		starts = append(starts, f.Partition(topic, 0).Log.StartOffset())
	}
	if got := fmt.Sprint(starts); got != want {
		f.T.Errorf("%v start at %s, want %s", topics, got, want)
	}
}

func TestOldestSegmentsGoFirst(t *testing.T) {
	t.Parallel()
	f := start(t, append(webtest.Settings(), deleteKey, "80", "log.segment.delete.delay.ms", "0")...)
	f.guard().Stop()
	c := f.Dial()
	ancient := []time.Duration{99, 99, 99}
	segmented(c, "a", []time.Duration{20, 18, 16, 5, 0, 30, 0})
	segmented(c, "b", []time.Duration{19, 17, 15, 14, 13}, "gregor.retention.schedule", "@yearly")
	segmented(c, "compacted", ancient, "cleanup.policy", "compact,delete", "min.compaction.lag.ms", "999999999")
	segmented(c, "young", slices.Repeat([]time.Duration{0}, 10))
	topics := []string{"a", "b", "compacted", "young"}

	f.fill(799)
	f.wantStarts("[0 0 0 0]", topics...)
	f.fill(805)
	f.wantStarts("[2 2 0 0]", topics...)
	f.wantLog(2, "reason="+deleteKey+" segments=2")

	// What is young stays, and so do the segments after it and the active one.
	f.fill(900)
	f.wantStarts("[4 4 0 0]", topics...)
	f.wantLog(1, "no more segments may be deleted")
	if s := f.guard().Stats()[0]; s.DeletedSegments != 8 || s.DeletedBytes/percent != 8 {
		t.Errorf("%+v", s)
	}
	console := webtest.For(f.Broker)
	console.Get("/api/v1/topics/b/explain").Want(200, "over 80% full", "@yearly", "next scheduled run, in ")
	console.Get("/api/v1/topics/compacted/explain").Want(200).Without("over 80% full")
}

func TestDeletedBytesCountUntilTheyAreFreed(t *testing.T) {
	t.Parallel()
	f := start(t, deleteKey, "80", "log.segment.delete.delay.ms", "3600000")
	f.guard().Stop()
	c := f.Dial()
	segmented(c, "a", slices.Repeat([]time.Duration{9}, 16))
	f.fill(805)
	f.disk.keepRemoved(f.dir)
	f.wantStarts("[4]", "a")
	write(c, "a", 0, 0, 0)
	f.wantStarts("[4]", "a")
	write(c, "a", 0)
	f.wantStarts("[8]", "a")
}

func TestNothingGoesForOtherFiles(t *testing.T) {
	t.Parallel()
	f := start(t, deleteKey, "80")
	f.guard().Stop()
	segmented(f.Dial(), "a", []time.Duration{9, 9, 9, 9})
	f.fill(900)
	f.wantStarts("[0]", "a")
	f.wantLog(1, "files other than the logs fill it")
}

func TestNeededSegmentsStay(t *testing.T) {
	t.Parallel()
	f := start(t, kafkatest.QuickGroups(deleteKey, "80", "gregor.disk.delete.keep.ms", "0",
		"offsets.topic.num.partitions", "1", "offsets.topic.segment.bytes", "200", "log.cleaner.enable", "false")...)
	f.guard().Stop()
	c := f.Dial()
	segmented(c, "target", []time.Duration{9, 9, 9})
	segmented(c, "waiting", []time.Duration{0, 0, 0},
		"gregor.deliver.to", "target", "gregor.deliver.after.ms", "3600000")
	segmented(c, "restoring", []time.Duration{99, 99, 99})
	f.SetTopicConfig("restoring", "gregor.restoring", "true")
	c.FindCoordinator("g")
	for offset := range int64(5) {
		kafkatest.Retry(t, func() int16 { return c.CommitOffset("g", "target", offset) })
	}
	f.SetTopicConfig(replica.OffsetsTopic, "cleanup.policy", "delete")
	f.fill(820)
	f.wantStarts("[2 0 0 0]", "target", "waiting", "restoring", replica.OffsetsTopic)
}

func TestDeletionIsOffUntilItIsSet(t *testing.T) {
	t.Parallel()
	f := start(t, "log.segment.delete.delay.ms", "1")
	c := f.Dial()
	segmented(c, "a", slices.Repeat([]time.Duration{9}, 12))
	f.fill(980)
	wantRejected(c, "a")
	f.wantLog(0, "segments deleted")
	c.MustAlter(kafkatest.BrokerResource, "", kafkatest.Set(deleteKey, "93"))
	waittest.For(t, func() bool { return produce(c, "a", 0) == 0 })
}
