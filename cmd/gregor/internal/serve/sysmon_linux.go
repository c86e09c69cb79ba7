package serve

import (
	"context"
	"os"
	"runtime"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The monitor thread of Go's runtime can take a quarter of the CPU under a light load. It looks at the runtime's
// processors every 20 µs, and backs off to 10 ms while it finds nothing to do. But it goes to sleep when all processors
// are idle, and the next system call starts it at 20 µs again. A broker that is idle between small requests therefore
// wakes it several times for each.
//
// While the load looks like that, one goroutine occupies an additional processor, on which it sleeps. The runtime then
// behaves as in any busy program.

const (
	// period is how often the load is measured.
	period = 500 * time.Millisecond
	// nap is below the 10 ms after which the runtime preempts a goroutine with a signal.
	nap = 8 * time.Millisecond
	// extraProcessors are the occupied one, and one for the write of the commit log, whose processor a slow monitor
	// does not hand on.
	extraProcessors = 2

	// Occupying a processor pays from startWakeups a second on. It saves about half of them, and causes a few hundred.
	startWakeups = 3000
	stopWakeups  = 1000
	// With more than these shares of the cores in use, the monitor costs little beside the work, and additional
	// processors could exceed a CPU quota.
	startShare = 0.3
	stopShare  = 0.35
	// maxReadBytes a second may come from the disk, which leaves room for scrubbing. Consumers that read more block
	// their processors, and need a quick monitor.
	maxReadBytes = 8 << 20
)

// CalmSysmon follows the load until stop is called. It does nothing if the operator has set GOMAXPROCS.
func CalmSysmon() (stop func()) {
	if os.Getenv("GOMAXPROCS") != "" {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { follow(ctx, period, newMeter()) })
	return func() {
		cancel()
		running.Wait()
	}
}

func follow(ctx context.Context, every time.Duration, measure func() load) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(every):
		}
		cores := runtime.GOMAXPROCS(0)
		if !measure().isLight(startWakeups, startShare*float64(cores)) {
			continue
		}
		runtime.GOMAXPROCS(cores + extraProcessors)
		for light := true; light && ctx.Err() == nil; {
			occupy(ctx, every)
			light = measure().isLight(stopWakeups, stopShare*float64(cores))
		}
		runtime.SetDefaultGOMAXPROCS()
	}
}

// occupy sleeps for d without telling the runtime. A garbage collection does not wait for it, because the signal that
// preempts the goroutine ends the system call.
func occupy(ctx context.Context, d time.Duration) {
	length := unix.NsecToTimespec(nap.Nanoseconds())
	for began := time.Now(); time.Since(began) < d && ctx.Err() == nil; {
		_, _, _ = unix.RawSyscall(unix.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&length)), 0, 0)
		runtime.Gosched()
	}
}

// load is what the process does in a second.
type load struct{ wakeups, cpuSeconds, readBytes float64 }

func (l load) isLight(minWakeups, maxCores float64) bool {
	return l.wakeups >= minWakeups && l.cpuSeconds <= maxCores && l.readBytes <= maxReadBytes
}

// newMeter returns a function that reports the load since its previous call.
func newMeter() func() load {
	const blockBytes = 512
	last, lastAt := usage(), time.Now()
	return func() load {
		before, seconds := last, time.Since(lastAt).Seconds()
		last, lastAt = usage(), time.Now()
		cpu := time.Duration(last.Utime.Nano() + last.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
		return load{
			wakeups:    float64(last.Nvcsw-before.Nvcsw) / seconds,
			cpuSeconds: cpu.Seconds() / seconds,
			readBytes:  float64(last.Inblock-before.Inblock) * blockBytes / seconds,
		}
	}
}

func usage() (u unix.Rusage) {
	_ = unix.Getrusage(unix.RUSAGE_SELF, &u) // in a sandbox that refuses it, the process looks idle
	return u
}
