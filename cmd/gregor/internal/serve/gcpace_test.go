package serve

import (
	"math"
	"runtime"
	"runtime/debug"
	"testing"
	"time"
)

const mib = 1 << 20

func TestOnlySmallBusyHeapsGetRoom(t *testing.T) {
	for _, c := range []struct {
		name                    string
		elapsed                 time.Duration
		allocated, inUse, limit uint64
		want                    int
	}{
		{"idle", 2 * time.Minute, 32 * mib, 4 * mib, math.MaxInt64, 100},
		{"light load", 2 * time.Second, 4 * mib, 4 * mib, math.MaxInt64, 200},
		{"busy", time.Second, 100 * mib, 8 * mib, math.MaxInt64, 400},
		{"below the runtime's minimum", time.Second, 100 * mib, mib, math.MaxInt64, 800},
		{"large heap", time.Second, 1000 * mib, 100 * mib, math.MaxInt64, 100},
		{"memory limit", time.Second, 100 * mib, 4 * mib, 192 * mib, 300},
		{"nothing is known", 0, 0, 0, 0, 100},
	} {
		var before gcSample
		now := gcSample{at: before.at.Add(c.elapsed), allocated: c.allocated, inUse: c.inUse, limit: c.limit}
		if got := percentFor(before, now); got != c.want {
			t.Errorf("%s: GOGC is %d, want %d", c.name, got, c.want)
		}
	}
}

func TestPercentFollowsTheHeap(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(defaultPercent))
	stop := PaceGC()
	defer stop()
	raised := func() bool { return read("/gc/gogc:percent") > defaultPercent }
	allocateUntil := func(want bool) {
		t.Helper()
		for deadline := time.Now().Add(time.Minute); raised() != want; runtime.GC() {
			if time.Now().After(deadline) {
				t.Fatalf("GOGC stays at %d", read("/gc/gogc:percent"))
			}
			runtime.KeepAlive(make([]byte, mib))
		}
	}
	allocateUntil(true)
	large := make([]byte, maxRoom)
	allocateUntil(false)
	runtime.KeepAlive(large)
	allocateUntil(true)
	stop()
	if raised() {
		t.Error("stop has left GOGC raised")
	}
}
