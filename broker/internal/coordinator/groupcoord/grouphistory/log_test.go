package grouphistory

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestLogIsBounded(t *testing.T) {
	var l Log
	long := strings.Repeat("x", 32<<10)
	for i := range 100 {
		at := Instant{Timer: time.Duration(i) * time.Second}
		for n := range 1000 {
			l.Cause(at, ByClient(Joined, Member{fmt.Sprint(n), long, long, long}, &long))
		}
		l.Cause(at, Event{Kind: SessionTimeout, Member: Member{ID: "late"}})
		l.Incident(at, Event{Kind: Fenced})
		l.End(at, int32(i), 1000)
	}
	if l.Count != 100 || len(l.Rebalances) != MaxRebalances || len(l.Incidents) != MaxEvents {
		t.Fatalf("%d of %d rebalances and %d incidents are kept", len(l.Rebalances), l.Count, len(l.Incidents))
	}
	r := l.Rebalances[MaxRebalances-1]
	var ids []string
	for _, e := range r.Causes.Kept {
		ids = append(ids, e.Member.ID)
		if n := max(len(e.Reason), len(e.Member.InstanceID), len(e.Member.ClientID), len(e.Member.Host)); n != MaxText {
			t.Errorf("a text has %d bytes", n)
		}
	}
	got := fmt.Sprint(r.Generation, r.Causes.Count, ids, r.Dropped.Count)
	if want := "99 1000 [0 1 2 997 998 999] 1"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCloneDoesNotChange(t *testing.T) {
	var l Log
	for range MaxEvents {
		l.Cause(Instant{}, Event{Kind: Joined})
	}
	clone := l.Clone()
	before := fmt.Sprint(clone)
	l.Cause(Instant{}, Event{Kind: Left})
	l.Waited(Join, Member{ID: "m"}, time.Second)
	l.End(Instant{}, 1, 1)
	if after := fmt.Sprint(clone); after != before {
		t.Errorf("%s has become %s", before, after)
	}
}

func TestLeave(t *testing.T) {
	for _, tt := range []struct {
		id, reason string
		want       Kind
	}{
		{"m", "the consumer is being closed", Left},
		{"m", "consumer poll timeout has expired.", PollTimeout},
		{"m", "member was removed by an admin", Removed},
		{"", "", Removed},
	} {
		if got := Leave(tt.id, &tt.reason); got.Kind != tt.want || got.Reason != tt.reason {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}
