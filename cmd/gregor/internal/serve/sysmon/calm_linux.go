package sysmon

import (
	"context"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	// interval is how often the decision is made.
	interval = 500 * time.Millisecond
	// nap is shorter than the 10 ms after which the monitor takes a processor away and starts to poll quickly again.
	nap = 8 * time.Millisecond
	// extraProcessors are the occupied one, and spare ones for goroutines that wait for a disk. A monitor that polls
	// slowly takes up to 20 ms to pass their processors on.
	extraProcessors = 1 + 3
)

// Calm watches the process until stop is called. It changes GOMAXPROCS for a time, so it does nothing if environ sets
// that.
func Calm(environ []string) (stop func()) {
	if slices.ContainsFunc(environ, func(entry string) bool { return strings.HasPrefix(entry, "GOMAXPROCS=") }) {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { watch(ctx, measure) })
	return func() {
		cancel()
		running.Wait()
	}
}

func watch(ctx context.Context, measure func() usage) {
	for {
		from := measure()
		select {
		case <-ctx.Done():
			return
		case <-time.After(interval):
		}
		if cores := runtime.GOMAXPROCS(0); pays(from, measure(), cores, false) {
			occupy(ctx, measure, cores)
		}
	}
}

// occupy holds a processor until that no longer pays.
func occupy(ctx context.Context, measure func() usage, cores int) {
	runtime.GOMAXPROCS(cores + extraProcessors)
	defer runtime.SetDefaultGOMAXPROCS()
	for from := measure(); ; {
		for range interval / nap {
			if ctx.Err() != nil {
				return
			}
			// Unlike time.Sleep, a system call keeps the processor.
			length := syscall.NsecToTimespec(nap.Nanoseconds())
			_ = syscall.Nanosleep(&length, nil) // a signal only shortens it
			runtime.Gosched()
		}
		to := measure()
		if !pays(from, to, cores, true) {
			return
		}
		from = to
	}
}

func measure() usage {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // without it, the process seems idle
	return usage{at: time.Now(), cpu: time.Duration(u.Utime.Nano() + u.Stime.Nano()), switches: int64(u.Nvcsw)}
}
