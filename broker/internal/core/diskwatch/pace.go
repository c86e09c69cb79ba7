package diskwatch

import (
	"encoding/binary"
	"runtime"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol"
)

// Pace is what brokers tell each other to compare their disks. It is zero while nobody asks.
type Pace struct {
	// Asks says that the broker's writes are slow, and that the others should measure their disks.
	Asks bool
	// Latency is how long a probe of its slowest log directory takes, or 0 if that is unknown.
	Latency time.Duration
	// BytesPerSecond is how much it writes.
	BytesPerSecond int64
}

const paceSize = 17

// Tell adds the pace to an ApiVersions response, unless it is zero.
func (p Pace) Tell(resp *kmsg.ApiVersionsResponse) {
	if p == (Pace{}) {
		return
	}
	value := make([]byte, paceSize)
	if p.Asks {
		value[0] = 1
	}
	binary.BigEndian.PutUint64(value[1:], uint64(p.Latency))
	binary.BigEndian.PutUint64(value[9:], uint64(p.BytesPerSecond))
	resp.UnknownTags.Set(protocol.PaceTag, value)
}

// PaceIn returns what Pace.Tell has added.
func PaceIn(resp *kmsg.ApiVersionsResponse) Pace {
	value := protocol.Tagged(&resp.UnknownTags, protocol.PaceTag)
	if len(value) < paceSize {
		return Pace{}
	}
	return Pace{
		Asks:           value[0] == 1,
		Latency:        time.Duration(binary.BigEndian.Uint64(value[1:])),
		BytesPerSecond: int64(binary.BigEndian.Uint64(value[9:])),
	}
}

// SetPeers replaces the paces of the other brokers, of which none is zero. f may be nil.
func (f *FS) SetPeers(peers []Pace) {
	if f == nil {
		return
	}
	f.peers.Store(&peers)
	if len(peers) > 0 {
		f.wake()
	}
}

// timing bounds the time that a disk has needed. A broker judges itself by the lower bound and tells others the upper
// one, so that a lack of CPU on either side counts against nobody.
type timing struct{ atLeast, atMost time.Duration }

func (t timing) max(other timing) timing {
	return timing{max(t.atLeast, other.atLeast), max(t.atMost, other.atMost)}
}

// timingStep is the resolution of timing.atLeast.
const timingStep = 20 * time.Millisecond

// timeCall times a call. The lower bound counts only the steps in which this process got the CPU promptly.
func timeCall(call func(), yield func()) (t timing) {
	began, done := time.Now(), make(chan struct{})
	go func() {
		defer close(done)
		call()
	}()
	for {
		stepBegan := time.Now()
		select {
		case <-done:
			t.atMost = max(time.Since(began), 1)
			return t
		case <-time.After(timingStep):
		}
		yield()
		if time.Since(stepBegan) < 2*timingStep {
			t.atLeast += timingStep
		}
	}
}

// timeProbe probes the directory, and records how long that took.
func (d *disk) timeProbe() {
	// A timer wakes a goroutine ahead of the run queue. Gosched waits in it, as one does after a system call.
	latest := [2]timing{timeCall(d.probe, runtime.Gosched)}
	if before := d.timings.Load(); before != nil {
		latest[1] = before[0]
	}
	d.timings.Store(&latest)
}

// compare counts a tick of the comparison with the other brokers, and returns r with its result.
func (w *watcher) compare(r Report) Report {
	peers := *w.peers.Load()
	w.comparison.observe(r, w.disks, w.timeout/ticksPerTimeout)
	own := Pace{Asks: w.comparison.asks()}
	wanted := false
	for _, peer := range peers {
		wanted = wanted || peer.Asks || own.Asks
	}
	slowest, path := w.measure(wanted && !r.Faulty())
	if slowest.atMost > 0 {
		own.Latency, own.BytesPerSecond = slowest.atMost, w.comparison.bytesPerSecond
	}
	w.pace.Store(&own)
	if r.Faulty() {
		return r
	}
	if w.comparison.tick(slowest.atLeast, peers, time.Now()) {
		w.slowPath = path
	}
	if w.comparison.lagging {
		r.Level, r.Cause, r.Detail = Recovering, Lagging, w.slowPath
	}
	return r
}

// measure keeps the probes going while they are wanted, and returns the slowest directory. The slower of its last two
// probes counts, because a disk that stutters lets some writes through at once.
func (w *watcher) measure(wanted bool) (slowest timing, path string) {
	for _, d := range w.disks {
		if !wanted {
			d.timings.Store(nil)
			continue
		}
		w.probe(d)
		if latest := d.timings.Load(); latest != nil {
			if t := latest[0].max(latest[1]); t.atMost > slowest.atMost {
				slowest, path = t, d.path
			}
		}
	}
	return slowest, path
}
