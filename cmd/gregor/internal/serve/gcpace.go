package serve

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

// Go collects when the heap has doubled. A broker often has only a few MB in use, so under load that happens many times
// a second. A fixed higher GOGC would also multiply large heaps, and a ballast would let an idle broker grow.

const (
	// wantedInterval is the time between collections that the heap is given room for.
	wantedInterval = 5 * time.Second
	// That room is at most maxRoom bytes, and at most Go's memory limit divided by limitShare.
	maxRoom    = 32 << 20
	limitShare = 16

	defaultPercent = 100
	// minHeap is the runtime's smallest heap goal, which it scales by GOGC too.
	minHeap = 4 << 20
)

type gcPacer struct {
	mu      sync.Mutex
	stopped bool
	percent int
	last    gcSample
}

// PaceGC adjusts GOGC of the process after each collection, until stop is called.
func PaceGC() (stop func()) {
	p := &gcPacer{percent: defaultPercent, last: takeGCSample()}
	p.awaitCollection()
	return p.stop
}

// awaitCollection needs no timer, which would wake an idle broker. The runtime collects at least every two minutes.
func (p *gcPacer) awaitCollection() {
	// An object with a pointer never shares its allocation with one that lives longer.
	runtime.AddCleanup(new(*byte), (*gcPacer).collected, p)
}

func (p *gcPacer) collected() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped {
		return
	}
	p.awaitCollection()
	now := takeGCSample()
	p.set(percentFor(p.last, now))
	p.last = now
}

func (p *gcPacer) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = true
	p.set(defaultPercent)
}

func (p *gcPacer) set(percent int) {
	if percent != p.percent {
		p.percent = percent
		debug.SetGCPercent(percent)
	}
}

// gcSample is the state of the heap, in bytes.
type gcSample struct {
	at        time.Time
	allocated uint64 // since the process started
	inUse     uint64 // what GOGC is a percentage of
	limit     uint64
}

func takeGCSample() gcSample {
	return gcSample{
		at:        time.Now(),
		allocated: read("/gc/heap/allocs:bytes"),
		inUse:     read("/gc/heap/live:bytes") + read("/gc/scan/stack:bytes") + read("/gc/scan/globals:bytes"),
		limit:     read("/gc/gomemlimit:bytes"),
	}
}

func read(name string) uint64 {
	samples := []metrics.Sample{{Name: name}}
	metrics.Read(samples)
	if samples[0].Value.Kind() != metrics.KindUint64 { // a later Go may drop a metric
		return 0
	}
	return samples[0].Value.Uint64()
}

// percentFor returns GOGC for the rate of allocation between two samples. It moves in steps of 100, because each change
// stops the world.
func percentFor(before, now gcSample) int {
	elapsed := max(now.at.Sub(before.at), time.Millisecond)
	rate := float64(now.allocated-before.allocated) / elapsed.Seconds()
	room := min(uint64(rate*wantedInterval.Seconds()), maxRoom, now.limit/limitShare)
	return defaultPercent * int(max(1, room/max(now.inUse, minHeap)))
}
