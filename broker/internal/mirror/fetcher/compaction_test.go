package fetcher

import (
	"strings"
	"testing"
	"time"
)

func TestASlowFirstCopyKeepsNoDeletedKey(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.keys["cleanup.policy"], w.keys["delete.retention.ms"] = "compact", "100"
		w.rate = 20_000
		w.logs[0].write(strings.Repeat("a", 10_000)) // the next fetch is half a second later
		w.logs[0].write("", "b")
		w.start()
		if r := w.report(0); r.End != 1 || !strings.Contains(r.Failure, "delete.retention.ms=100") {
			w.t.Fatalf("got %+v, want a failure before the gap", r)
		}
	})
}

func TestSlowTieredStorageDoesNotEndAComparison(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		l := w.logs[0]
		w.listOffsetsVersion = 8
		l.write("copied")
		w.start()
		w.then(func() {
			l.batches, l.end = nil, 0
			l.write("other")
			l.remoteBelow, w.epoch = 1, 1
		})
		elapse(time.Minute)
		w.wantHeld(1, "tiered storage")
		w.then(func() { l.remoteBelow = 0 })
		if r := w.report(0); !strings.Contains(r.Failure, "other records") {
			w.t.Fatalf("got %+v, want a failure", r)
		}
	})
}

func TestTheTimeOfASlowResponseCountsAsLag(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.keys["cleanup.policy"], w.keys["delete.retention.ms"] = "compact", "1000"
		w.logs[0].write("a")
		w.start()
		w.then(func() { w.transit = 8 * time.Second })
		w.then(func() {
			w.logs[0].write("", "b")
			w.transit = 0
		})
		if r := w.report(0); r.End != 1 || !strings.Contains(r.Failure, "delete.retention.ms=1000") {
			w.t.Fatalf("got %+v, want a failure before the gap", r)
		}
	})
}

func TestATimestampInTheFutureHidesNoLag(t *testing.T) {
	for name, meanwhile := range map[string]func(*world){
		"same leader": func(*world) {},
		"election":    (*world).elect,
		"restart":     func(w *world) { w.kill(); w.start() },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 1, func(w *world) {
				w.keys["cleanup.policy"], w.keys["delete.retention.ms"] = "compact", "60000"
				w.logs[0].timestamp = time.Now().Add(2 * time.Minute).UnixMilli()
				w.logs[0].write("a")
				w.start()
				w.then(func() { w.down = true; w.hangUp() })
				elapse(2 * time.Minute)
				meanwhile(w)
				w.then(func() { w.logs[0].write("", "b"); w.down = false })
				if r := w.report(0); r.End != 1 || !strings.Contains(r.Failure, "delete.retention.ms=60000") {
					w.t.Fatalf("got %+v, want a failure before the gap", r)
				}
			})
		})
	}
}
