package serve

import (
	"context"
	"runtime"
	"testing"
	"time"
)

func TestProcessorsFollowTheLoad(t *testing.T) {
	runtime.SetDefaultGOMAXPROCS()
	cores := runtime.GOMAXPROCS(0)
	light := load{wakeups: startWakeups}
	between := load{wakeups: stopWakeups, cpuSeconds: stopShare * float64(cores)}
	steps := []struct {
		name  string
		load  load
		extra int
	}{
		{"idle", load{}, 0},
		{"between the bounds, from outside", between, 0},
		{"light", light, extraProcessors},
		{"between the bounds, from inside", between, extraProcessors},
		{"busy", load{wakeups: startWakeups, cpuSeconds: float64(cores)}, 0},
		{"light after busy", light, extraProcessors},
		{"reading from the disk", load{wakeups: startWakeups, readBytes: 2 * maxReadBytes}, 0},
		{"light after reading", light, extraProcessors},
		{"idle again", load{}, 0},
		{"light until the stop", light, extraProcessors},
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := 0
	follow(ctx, time.Millisecond, func() load {
		if extra := runtime.GOMAXPROCS(0) - cores; done > 0 && extra != steps[done-1].extra {
			t.Errorf("%s: %d additional processors, want %d", steps[done-1].name, extra, steps[done-1].extra)
		}
		if done == len(steps) {
			cancel()
			return light
		}
		done++
		return steps[done-1].load
	})
	if got := runtime.GOMAXPROCS(0); got != cores {
		t.Errorf("%d processors after the stop, want %d", got, cores)
	}
}

func TestOccupiedProcessorLetsCollectionsRun(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		runtime.GC()
		runtime.GC()
	}()
	occupy(ctx, time.Hour)
}
