package activity

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
	"gregor/wire"
)

func newLedger(t testing.TB) *Ledger {
	l := NewLedger(quota.New(11, time.Second), slog.New(slog.DiscardHandler))
	t.Cleanup(l.Stop)
	return l
}

func connect(l *Ledger, clientID string) *Meter {
	return l.MeterOf(new(wire.ConnInfo), "User", "alice", clientID)
}

func sumOf(l *Ledger, span time.Duration) *Table {
	sum := new(Table)
	l.Visit(span, sum.AddTable)
	return sum
}

func rowOf(table *Table, name string) protocol.ApplicationTraffic {
	if r := table.rows[[2]string{"User:alice", name}]; r != nil {
		return r.ApplicationTraffic
	}
	return protocol.ApplicationTraffic{}
}

func TestTrafficIsKeptForAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		connect(l, "import-1").Wrote("events", 700, 7)
		connect(l, "import-2").Wrote("events", 300, 3)
		for _, c := range []struct {
			sleep         time.Duration
			minutes, hour int64
		}{{0, 1000, 1000}, {5 * time.Minute, 1000, 1000}, {time.Minute, 0, 1000}, {54 * time.Minute, 0, 1000}, {5 * time.Minute, 0, 0}} {
			time.Sleep(c.sleep)
			minutes, hour := rowOf(sumOf(l, protocol.RecentTraffic), "import"), rowOf(sumOf(l, time.Hour), "import")
			if minutes.BytesIn != c.minutes || hour.BytesIn != c.hour || hour.RecordsIn != c.hour/100 {
				t.Errorf("after %v: %+v and %+v, want %+v", time.Since(l.started), minutes, hour, c)
			}
		}
	})
}

func TestFloodOfClientIDsPushesOutNoBusyApplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const flood = 3 * maxQueued
		l := newLedger(t)
		l.quotas.Set(quota.Entity{Client: "slowed"}, quota.Values{quota.Consume.String(): 1})
		connect(l, "early").Wrote("events", 5000, 1) // less than the floor will be
		connect(l, "slowed").Throttled(nil, quota.Consume, "slowed", time.Second)
		time.Sleep(time.Second)
		for i := range flood {
			connect(l, fmt.Sprint("id", i)).Wrote(fmt.Sprint("topic", i), 1000, 1)
			connect(l, "steady").Wrote("events", 100, 1) // each part is smaller than any of the flood
		}
		if len(l.queue) >= maxQueued {
			t.Errorf("%d meters wait", len(l.queue))
		}
		sum := sumOf(l, time.Hour)
		total, topics := sum.Others.BytesIn, 0
		for _, a := range sum.Applications() {
			total, topics = total+a.BytesIn, topics+len(a.Topics)
		}
		if total != 5000+flood*1100 || len(sum.rows) > MaxApplications ||
			max(topics, len(sum.Others.Topics)) > maxTopics || !sum.TopicTotalsCut {
			t.Errorf("%d bytes of %d applications with %d topics", total, len(sum.rows), topics)
		}
		if got := sum.Applications()[0]; got.Name != "steady" || got.BytesIn != flood*100 || len(got.Topics) != 1 {
			t.Errorf("the busiest is %+v", got)
		}
		if early, slowed := rowOf(sum, "early"), rowOf(sum, "slowed"); early.BytesIn != 5000 || slowed.ThrottledMillis != 1000 {
			t.Errorf("got %+v and %+v", early, slowed)
		}
	})
}

func TestTopicKeepsItsTotalWhenPairsAreDropped(t *testing.T) {
	const applications, topics, size = 90, 50, 500
	l := newLedger(t)
	for a := range applications {
		m := connect(l, fmt.Sprint("app", a))
		for i := range topics {
			m.Wrote(fmt.Sprint("topic", i), size, 1)
		}
	}
	sum, totals, pairs := sumOf(l, time.Hour), map[string]int64{}, 0
	for _, a := range append(sum.Applications(), &sum.Others) {
		for _, topic := range a.Topics {
			totals[topic.Topic] += topic.BytesIn
		}
	}
	for i := range topics {
		if got := totals[fmt.Sprint("topic", i)]; got != applications*size {
			t.Errorf("topic%d has %d bytes, want %d", i, got, applications*size)
		}
	}
	for _, a := range sum.Applications() {
		pairs += len(a.Topics)
	}
	if pairs < keptTopics || pairs > maxTopics || pairs != sum.topics {
		t.Errorf("%d pairs of equal size are left, which count as %d", pairs, sum.topics)
	}
	if !sum.TopicsCut || sum.TopicTotalsCut || sum.Others.Bytes() != 0 {
		t.Errorf("cut: %v, totals cut: %v, others: %+v", sum.TopicsCut, sum.TopicTotalsCut, sum.Others.Traffic)
	}
}

func TestThrottledTimeIsTheTimeThatHasPassed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines bytes.Buffer
		l := newLedger(t)
		l.throttles.logger = slog.New(slog.NewTextHandler(&lines, nil))
		l.quotas.Set(quota.Entity{User: quota.Default}, quota.Values{quota.Produce.String(): 20000})
		for _, id := range []string{"writer-1", "writer-2"} {
			m := connect(l, id)
			for range 5 { // pipelined requests
				m.Throttled(nil, quota.Produce, id, 2*time.Minute)
			}
		}
		for _, c := range []struct{ sleep, want time.Duration }{{7 * time.Second, 7 * time.Second}, {3 * time.Minute, 2 * time.Minute}} {
			time.Sleep(c.sleep)
			got := rowOf(sumOf(l, time.Hour), "writer")
			if got.ThrottledMillis != c.want.Milliseconds() || got.Throttles[0].Millis != got.ThrottledMillis ||
				got.Throttles[0].Quota.String() != "producer_byte_rate=20000 of the default user" {
				t.Errorf("got %+v, want %v", got, c.want)
			}
		}
		if got := l.ThrottledTimes()[protocol.ClientQuota{Key: "producer_byte_rate", User: quota.Default}]; got != 4*time.Minute {
			t.Errorf("both connections have waited for %v", got)
		}
		synctest.Wait() // the timer's goroutine writes the log after it has unlocked the ledger
		if n := strings.Count(lines.String(), "a quota throttles"); n != 1 || l.timer != nil {
			t.Errorf("%d lines in the log, and the timer is %v", n, l.timer)
		}
	})
}

// countRequests does what a Produce request and a Fetch request do.
func countRequests(l *Ledger, conn *wire.ConnInfo) {
	l.MeterOf(conn, "User", "alice", "billing-1").Wrote("orders", 1000, 10)
	l.MeterOf(conn, "User", "alice", "billing-1").Read("orders", 1000, 10)
}

func TestCountingAllocatesNothing(t *testing.T) {
	l, conn := newLedger(t), new(wire.ConnInfo)
	if n := testing.AllocsPerRun(1000, func() { countRequests(l, conn) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkCountProduceAndFetch(b *testing.B) {
	l := newLedger(b)
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for conn := new(wire.ConnInfo); pb.Next(); {
			countRequests(l, conn)
		}
	})
}
