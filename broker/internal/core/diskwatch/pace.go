package diskwatch

import (
	"context"
	"encoding/binary"
	"runtime"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/limits/backoff"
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
	// Writes is the number of its recent small durable writes, and Stalls is history.stallShare. Both are zero from
	// release 0.7.
	Writes, Stalls uint32
}

// Release 0.7 sends shortPaceSize bytes, and ignores further ones.
const shortPaceSize, paceSize = 17, 25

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
	binary.BigEndian.PutUint32(value[17:], p.Writes)
	binary.BigEndian.PutUint32(value[21:], p.Stalls)
	resp.UnknownTags.Set(protocol.PaceTag, value)
}

// PaceIn returns what Pace.Tell has added.
func PaceIn(resp *kmsg.ApiVersionsResponse) Pace {
	value := protocol.Tagged(&resp.UnknownTags, protocol.PaceTag)
	if len(value) < shortPaceSize {
		return Pace{}
	}
	p := Pace{
		Asks:           value[0] == 1,
		Latency:        time.Duration(binary.BigEndian.Uint64(value[1:])),
		BytesPerSecond: int64(binary.BigEndian.Uint64(value[9:])),
	}
	if len(value) >= paceSize {
		p.Writes, p.Stalls = binary.BigEndian.Uint32(value[17:]), binary.BigEndian.Uint32(value[21:])
	}
	return p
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
const timingStep = 10 * time.Millisecond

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

// sleepAndTimeCPU sleeps for about d, and returns for how long the process has meanwhile waited for the CPU.
func sleepAndTimeCPU(ctx context.Context, d time.Duration, yield func()) (waited time.Duration) {
	const timerSlack = 2 * time.Millisecond
	for end := time.Now().Add(d); ctx.Err() == nil; {
		began := time.Now()
		step := min(timingStep, end.Sub(began))
		if step <= 0 {
			break
		}
		time.Sleep(step)
		yield()
		if late := time.Since(began) - step; late > timerSlack {
			waited += late
		}
	}
	return waited
}

// awaitTick sleeps for a tick, and begins its sample.
func (w *watcher) awaitTick(ctx context.Context) (sample, error) {
	s := sample{length: w.timeout / ticksPerTimeout, timedCPU: w.comparison.timesCPU()}
	if !s.timedCPU {
		return s, backoff.Sleep(ctx, s.length)
	}
	s.cpuWait = sleepAndTimeCPU(ctx, s.length, runtime.Gosched)
	return s, ctx.Err()
}

// complete adds what the disks have done to a sample, and returns the directory with the longest write.
func (w *watcher) complete(s *sample) (path string) {
	s.now = time.Now()
	for _, d := range w.disks {
		s.written += d.written.Swap(0)
		s.overdue = s.overdue || d.short.age > 0 || d.long.age >= slowTicks
		writes := d.writes.take()
		s.writes.count += writes.count
		s.writes.total += writes.total
		if writes.longest > s.writes.longest {
			s.writes.longest, path = writes.longest, d.path
		}
	}
	if w.conf.BulkBytes != nil {
		total := w.conf.BulkBytes()
		s.bulk = max(total-w.bulkBytes, 0) // the total falls if a directory goes offline
		w.bulkBytes = total
	}
	return path
}

// compare counts a tick of the comparison with the other brokers, and returns r with its result.
func (w *watcher) compare(r Report, s sample) Report {
	c, peers := &w.comparison, *w.peers.Load()
	s.faulty = r.Faulty()
	longestPath := w.complete(&s)
	if c.observe(s, peers) {
		w.stalledPath = longestPath
	}
	slowest, slowestPath := w.measure(c.wantsProbes(peers) && !r.Faulty())
	w.pace.Store(new(c.pace(slowest.atMost)))
	if r.Faulty() {
		return r
	}
	// The figures stay as they were at the verdict, because every change of the report wakes the controller.
	if c.tick(slowest.atLeast, peers, s.now) {
		w.detail = slowestPath + ": " + c.figures
		if c.verdict == stalling {
			w.detail = w.stalledPath + ": " + c.figures
		}
	}
	switch {
	case c.verdict.lags():
		r.Level, r.Cause, r.Detail = Recovering, Lagging, w.detail
	case c.verdict == overLimit:
		r.OverLimit, r.Detail = true, w.detail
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
