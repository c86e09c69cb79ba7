package integration_test

import (
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
)

const (
	scheduleKey = "gregor.retention.schedule"
	atFour      = "CRON_TZ=UTC 0 4 * * *"
)

// calendar is a wall clock that tests set to an hour, counted from a midnight.
type calendar struct{ ms atomic.Int64 }

func hour(h float64) time.Time {
	return time.Date(2030, time.May, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(h * float64(time.Hour)))
}

func (c *calendar) set(h float64)  { c.ms.Store(hour(h).UnixMilli()) }
func (c *calendar) now() time.Time { return time.UnixMilli(c.ms.Load()) }

// writeAt adds a segment for each hour.
func writeAt(c *kafkatest.Client, topic string, hours ...float64) {
	c.T.Helper()
	for _, h := range hours {
		records := kafkatest.Batch(c.T, batch.None, kafkatest.NewRecord("k", "v", hour(h).UnixMilli()))
		kafkatest.WantCode(c.T, "produce", c.Produce(topic, 0, records).ErrorCode, nil)
	}
}

func wantStart(b *brokertest.Broker, topic string, want int64) {
	b.T.Helper()
	manager(b).Retain(b.T.Context())
	if got := b.Partition(topic, 0).Log.StartOffset(); got != want {
		b.T.Errorf("%s starts at %d, want %d", topic, got, want)
	}
}

func TestScheduleDelaysRetention(t *testing.T) {
	var clock calendar
	clock.set(3)
	dir := t.TempDir()
	start := func() *brokertest.Broker {
		return brokertest.New(t, broker.Config{Now: clock.now}, dir, "log.segment.delete.delay.ms", "0").MustStart()
	}
	b := start()
	c := b.Dial()
	c.CreateTopic("age", 1, "segment.bytes", "100", "retention.ms", "7200000", scheduleKey, atFour)
	c.CreateTopic("size", 1, "segment.bytes", "100", "retention.bytes", "100", scheduleKey, atFour)
	write := func(hours ...float64) {
		writeAt(c, "age", hours...)
		writeAt(c, "size", hours...)
	}
	want := func(age, size int64) {
		t.Helper()
		wantStart(b, "age", age)
		wantStart(b, "size", size)
	}
	write(-100, -50, 0, 2.5, 3)
	want(0, 0)
	f, err := manager(b).Forecast(t.Context(), b.Partition("age", 0))
	if err != nil || !f.NextRun.Equal(hour(4)) || f.Segments[0].Verdict != maintenance.KeepUntilRun {
		t.Errorf("forecast %+v, %v", f, err)
	}

	clock.set(4)
	want(3, 3)
	clock.set(27)
	write(10, 11, 25, 27)
	want(3, 3)

	// A restart is not a run.
	b.Stop()
	b = start()
	want(3, 3)

	// The run at hour 28 is missed. It is made up as of then, when the last record was an hour old.
	b.Kill()
	clock.set(40)
	b = start()
	c = b.Dial()
	write(39, 40)
	want(8, 7)

	kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 1, kafkatest.DeleteRecordsRequest("age", 0, 9))
	waittest.For(t, func() bool { return b.CountFiles("age-0", ".log") == 2 })
	c.MustAlter(kafkatest.TopicResource, "size", kafkatest.Delete(scheduleKey))
	want(9, 9)
}

func TestRepeatedRunIgnoresRecordsThatArriveDuringIt(t *testing.T) {
	var clock calendar
	clock.set(5)
	dir := t.TempDir()
	b := brokertest.New(t, broker.Config{Now: clock.now}, dir).MustStart()
	b.Dial().CreateTopic("a", 1, "segment.bytes", "100", "retention.bytes", "100", scheduleKey, atFour)
	writeAt(b.Dial(), "a", 0, 1, 2, 3)
	b.Stop()

	// A log reads the clock just before it judges its segments.
	writer := make(chan *kafkatest.Client, 1)
	var once sync.Once
	now := func() time.Time {
		if stack := string(debug.Stack()); strings.Contains(stack, "retentionPass") &&
			strings.Count(stack, "maintenance.released") == 2 {
			once.Do(func() { writeAt(<-writer, "a", 5) })
		}
		return clock.now()
	}
	b = brokertest.New(t, broker.Config{Now: now}, dir).MustStart()
	writer <- b.Dial()
	wantStart(b, "a", 2)
	if end := b.Partition("a", 0).Log.HighWatermark(); end != 5 {
		t.Errorf("the log ends at %d, so nothing has arrived", end)
	}
}

// What a run has released goes as soon as a keeper lets it, and no more than that.
func TestScheduleWaitsForKeepers(t *testing.T) {
	var clock calendar
	clock.set(3)
	b := brokertest.New(t, broker.Config{Now: clock.now}, t.TempDir())
	var needed atomic.Int64
	brokertest.Replace(b, func(m *maintenance.Manager) *maintenance.Manager {
		m.AddKeeper(func(_ *replica.Partition, _ *config.Topic, r log.Retention) log.Retention {
			return r.Keeping(needed.Load(), "needed")
		})
		return m
	})
	c := b.MustStart().Dial()
	c.CreateTopic("a", 1, "segment.bytes", "100", "retention.ms", "7200000", scheduleKey, atFour)
	writeAt(c, "a", 0, 1, 3)
	wantStart(b, "a", 0)
	clock.set(4)
	wantStart(b, "a", 0)
	clock.set(20)
	needed.Store(3)
	wantStart(b, "a", 2)
}

// The run needs no other check, and every replica has its own.
func TestScheduleRunsByItselfOnACluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		var clock calendar
		clock.ms.Store(hour(4).UnixMilli() - 20) // so that the timer for the run comes round every 20 ms
		cluster := brokertest.NewCluster(t, 2, "log.initial.task.delay.ms", "0").OnZooKeeper()
		for id := range int32(2) {
			cluster.StartWith(id, broker.Config{Now: clock.now})
		}
		cluster.CreateTopic("a", []int32{1, 0}, "segment.bytes", "100", "retention.ms", "7200000", scheduleKey, atFour)
		writeAt(cluster.WaitForISR("a", 0, 0, 1).Dial(), "a", 0, 1, 3)
		survivor := cluster.Brokers[0]
		cluster.Brokers[1].Kill()
		cluster.WaitForISR("a", 0, 0)
		l := survivor.Partition("a", 0).Log
		waittest.For(t, func() bool { return l.HighWatermark() == 3 && manager(survivor).Planned() })
		if l.StartOffset() != 0 {
			t.Fatal("segments went before the run")
		}
		clock.set(4)
		waittest.For(t, func() bool { return l.StartOffset() == 2 })
		if n := manager(survivor).ScheduledRuns(); n != 1 {
			t.Errorf("%d runs", n)
		}
	})
}

func TestScheduleIsValidated(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	c.CreateTopic("a", 1)
	got := c.IncrementalAlter(kafkatest.TopicResource, "a", false, kafkatest.Set(scheduleKey, "0 0 6,18 * * ?"))
	if !strings.HasPrefix(got, "40 ") || !strings.Contains(got, "write 0 6,18 * * *") {
		t.Error(got)
	}
}
