package integration_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/internal/testkit/waittest"
)

const tieredKey = "remote.storage.enable"

func startTiered(t *testing.T, settings ...string) *fixture {
	t.Parallel()
	return start(t, tieredtest.Settings(t.TempDir(), settings...)...)
}

func (f *fixture) localStart(topic string) int64 {
	return f.Partition(topic, 0).Log.LocalStart()
}

func TestCopiedSegmentsGoBeforeAnyRecordIsDeleted(t *testing.T) {
	f := startTiered(t, deleteKey, "80")
	f.guard().Stop()
	c, old := f.Dial(), slices.Repeat([]time.Duration{9}, 8)
	segmented(c, "plain", []time.Duration{99, 99, 99})
	segmented(c, "copied", old, tieredKey, "true")
	segmented(c, "uncopied", old, tieredKey, "true", "remote.log.copy.disable", "true")
	waittest.For(t, func() bool {
		copied, _ := brokertest.Part[*maintenance.Manager](f.Broker).Copied(t.Context(), f.Partition("copied", 0))
		return len(copied) == 7
	})
	for _, step := range []struct {
		permille, local int64
		starts          string
	}{{760, 0, "[0 0 0]"}, {805, 4, "[0 0 0]"}, {900, 7, "[2 0 0]"}} {
		f.fill(step.permille)
		f.wantStarts(step.starts, "plain", "copied", "uncopied")
		if f.localStart("copied") != step.local || f.localStart("uncopied") != 0 {
			t.Errorf("%+v: the local starts are %d and %d", step, f.localStart("copied"), f.localStart("uncopied"))
		}
	}
}

func TestAnActiveSegmentThatFillsTheDiskIsCopied(t *testing.T) {
	f := startTiered(t)
	c := f.Dial()
	c.CreateTopic("t", 1, tieredKey, "true")
	write(c, "t", make([]time.Duration, 30)...)
	f.fill(980)
	waittest.For(t, func() bool {
		f.guard().Wake()
		return produce(c, "t", 0) == 0
	})
	if start := f.Partition("t", 0).Log.StartOffset(); start != 0 || f.localStart("t") != 30 {
		t.Errorf("the log starts at %d, locally at %d", start, f.localStart("t"))
	}
}

func TestABrokerWithoutItsStoreKeepsTheRemoteRecordsInTheLog(t *testing.T) {
	often := []string{"log.initial.task.delay.ms", "0", "log.retention.check.interval.ms", "20"}
	f := startTiered(t, often...)
	segmented(f.Dial(), "t", []time.Duration{9, 9, 9}, tieredKey, "true", "local.retention.ms", "1")
	waittest.For(t, func() bool { return f.localStart("t") == 3 })
	f.Kill()

	f.start(t, often...)
	c := f.Dial()
	write(c, "t", 9, 9)
	f.SetTopicConfig("t", tieredKey, "true", "retention.ms", "60000")
	waittest.For(t, func() bool { return strings.Contains(f.log.String(), "offsets 0 to 2 are only in a remote store") })
	l := f.Partition("t", 0).Log
	if l.StartOffset() != 0 || f.localStart("t") != 3 {
		t.Fatalf("the log starts at %d, locally at %d", l.StartOffset(), f.localStart("t"))
	}
	kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 2, kafkatest.DeleteRecordsRequest("t", 0, 3))
	waittest.For(t, func() bool { return l.StartOffset() == 5 })
}
