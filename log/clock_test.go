package log

import (
	"testing"
	"time"

	"gregor/log/batch"
)

const (
	week      = 7 * 24 * time.Hour
	eightDays = 8 * 24 * time.Hour
)

func TestRetentionGoesByTheEarliestTime(t *testing.T) {
	now, earliest := newClock(), newClock()
	o := options(newFS(t))
	o.Now, o.Earliest = now.Now, earliest.Now
	l := stamped(t, o, now.Now().UnixMilli())
	keep := Retention{Ms: week.Milliseconds(), Bytes: -1}
	now.advance(eightDays)
	if retain(t, l, keep) {
		t.Error("a segment has expired by a time that is not certain")
	}
	earliest.advance(eightDays)
	if !retain(t, l, keep) {
		t.Error("an expired segment stays")
	}
}

func TestProducersInAClusterOutliveAJumpOfTheClock(t *testing.T) {
	now := newClock()
	o := options(newFS(t))
	o.Now, o.Earliest = now.Now, now.Now
	l := mustOpen(t, o)
	send := func() Appended {
		t.Helper()
		return mustAppend(t, l, batchOf(t, 1, 10, 1, batch.Options{Producer: &batch.Producer{ID: 7}}))
	}
	send()
	now.advance(eightDays)
	must(t, l.Tick())
	if !send().Duplicate {
		t.Fatal("a retry was appended after the clock had jumped")
	}
	must(t, l.Close())
	now.now = time.Now().Add(eightDays) // of the snapshot's file too
	l = mustOpen(t, reopened(o, l, true))
	must(t, l.Tick())
	if !send().Duplicate {
		t.Fatal("a retry was appended after a start with a clock that is ahead")
	}
	l.opened = l.opened.Add(-eightDays)
	must(t, l.Tick())
	if got := l.Producers(); len(got) != 0 {
		t.Errorf("idle producers stay: %+v", got)
	}
}

// The file system stamps with the machine's clock, which here is eight days behind the cluster's.
func TestSegmentsWithoutTimestampsOnAMachineThatIsBehind(t *testing.T) {
	cluster := func() time.Time { return time.Now().Add(eightDays) }
	o := options(newFS(t))
	o.Now, o.Earliest, o.Config = cluster, cluster, Config{SegmentBytes: 400}
	l := mustOpen(t, o)
	for range 2 {
		mustAppend(t, l, batchOf(t, 1, 225, noTime, batch.Options{}))
	}
	must(t, l.Flush())
	keep := Retention{Ms: week.Milliseconds(), Bytes: -1}
	if retain(t, l, keep) {
		t.Error("new segments have expired")
	}
	must(t, l.Tick())
	must(t, l.Close())

	o.Earliest = nil // the times of the files count again
	l = mustOpen(t, reopened(o, l, true))
	if retain(t, l, keep) {
		t.Error("new segments have expired once the clock was right")
	}
	for _, s := range *l.list.Load() {
		if written, err := s.fileTime(); err != nil || written < time.Now().Add(week).UnixMilli() {
			t.Errorf("segment %d was written at %v, %v", s.base, time.UnixMilli(written), err)
		}
	}
}
