package node

import (
	"testing"
	"time"

	"gregor/broker/internal/quorum/rpc"
)

// A leader that is starved of CPU handles one tick however long it was away.
func TestStarvedLeaderBlamesNobody(t *testing.T) {
	var p Progress
	p.LastContact = time.Now().Add(-time.Hour)
	h := health{since: p.LastContact, last: p}
	for tick := 1; tick <= ticksPerTimeout+1; tick++ {
		h.tick(p, false, 0)
		if reason := h.verdict(p); (reason != "") != (tick > ticksPerTimeout) {
			t.Fatalf("verdict %q after %d ticks", reason, tick)
		}
	}
}

func TestRefusalBeforeTheSessionDoesNotEndIt(t *testing.T) {
	h := health{since: time.Now()}
	var p Progress
	p.Err, p.LastCall = rpc.ErrRefused, h.since.Add(-time.Millisecond)
	if reason := h.verdict(p); reason != "" {
		t.Errorf("the session ends: %s", reason)
	}
	if p.LastCall = h.since.Add(time.Millisecond); h.verdict(p) == "" {
		t.Error("a later refusal does not end the session")
	}
}
