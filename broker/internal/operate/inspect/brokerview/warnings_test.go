package brokerview

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/operate/inspect/history"
	"gregor/internal/problem"
	"gregor/internal/protocol/diskapi"
)

func running(id int32, s status) Broker {
	return Broker{ID: id, State: Running, Process: &s.Process, status: s}
}

func TestDiskWarnings(t *testing.T) {
	in := func(d time.Duration) *int64 { return new(d.Milliseconds()) }
	for _, c := range []struct {
		free     int64
		fullIn   *int64
		severity Severity // empty for no warning
		text     string
	}{
		{free: 500},
		{free: 500, fullIn: in(5 * 24 * time.Hour), severity: Note, text: "will be full in about 5 days"},
		{free: 75, fullIn: in(5 * 24 * time.Hour), severity: Attention, text: "75 B left, which lasts about 5 days"},
		{free: 500, fullIn: in(5 * time.Hour), severity: Attention, text: "will be full in about 5 hours"},
		{free: 500, fullIn: in(20 * time.Second), severity: Critical, text: "will be full in about 1 minute."},
		{free: 75, severity: Attention, text: "is 92% full. It has 75 B left."},
		{free: 0, severity: Critical, text: "is 100% full."},
	} {
		d := LogDir{Path: "data", TotalBytes: 1000, FreeBytes: c.free}
		if c.fullIn != nil {
			d.setOutlook(diskapi.Outlook{Dirs: []string{"data"}, Alarm: &diskapi.Alarm{FullInMs: *c.fullIn}})
		}
		p, ok := d.problem(1)
		w := warningOf(p)
		if ok != (c.severity != "") || ok && (w.Severity != c.severity || !strings.Contains(w.Problem+" "+w.Reason, c.text)) {
			t.Errorf("%+v: got %t, %+v", c, ok, w)
		}
	}
	if w, ok := (LogDir{Path: "size unknown"}).problem(1); ok {
		t.Errorf("a file system without a size has the warning %+v", w)
	}
}

func TestFindingsAddUp(t *testing.T) {
	var c problem.Cluster
	for id, set := range []problem.Partitions{{Count: 4}, {Count: 2, Named: []string{"a-0", "b-1"}, Topic: "a"}} {
		c.Node(int32(id)).Registered = true
		findings{UnderReplicated: set}.addTo(&c, int32(id))
	}
	w := warningOf(c.Problems()[0])
	if w.Problem != "Replicas of 6 partitions are not in sync: a-0, b-1 and 4 more." || w.Topic != "a" {
		t.Errorf("got %+v", w)
	}
}

func TestTotals(t *testing.T) {
	measuring := func(id int32, sample history.Current, free int64) Broker {
		dirs := []LogDir{{LogBytes: 10, TotalBytes: 100, FreeBytes: free}}
		return running(id, status{Sample: sample, Process: Process{Traffic: &sample.Rates, LogDirs: dirs}})
	}
	brokers := []Broker{
		measuring(0, history.Current{Rates: history.Rates{BytesIn: 1}, Syncs: 9, SyncMillis: 9, Lag: 3, HasLag: true}, 50),
		measuring(1, history.Current{Rates: history.Rates{BytesIn: 2}, Syncs: 1, SyncMillis: 11, Lag: 4, HasLag: true}, 20),
		running(2, status{}),
		{ID: 3, State: Silent},
	}
	got := totalsOf(brokers)
	if got.BytesIn != 3 || *got.SyncLatencyMs != 2 || *got.Lag != 7 || got.LogBytes != 20 || got.FullestDisk.Broker != 1 ||
		fmt.Sprint(got.Unmeasured) != "[2]" {
		t.Errorf("got %+v", got)
	}
	brokers[1].status.Sample.HasLag = false
	if lag := totalsOf(brokers).Lag; lag != nil {
		t.Errorf("the lag is %d before every broker has measured it", *lag)
	}
}
