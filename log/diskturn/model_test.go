package diskturn

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/log/vfs"
)

const megabyte = 1_000_000

// volume is a disk whose reads and writes share one queue.
type volume struct {
	name      string
	latency   time.Duration
	bandwidth int64
	// credit is how much unused bandwidth it saves up. It spends that at four times the bandwidth.
	credit time.Duration
	// spread returns the factor for the latency of one operation.
	spread func(*rand.Rand) float64
	// Nothing completes during a stall.
	stalls spells
	// A neighbour multiplies the latency by slowdown during slowSpells, and takes 30% of the bandwidth in busySpells.
	slowSpells, busySpells spells
	slowdown               float64
	seed                   uint64
}

// spells are the last length of each period.
type spells struct{ period, length time.Duration }

// left returns how long a spell goes on after the given time, which is 0 outside of them.
func (s spells) left(at time.Duration) time.Duration {
	if s.period == 0 || s.period-at%s.period > s.length {
		return 0
	}
	return s.period - at%s.period
}

func (s spells) String() string { return fmt.Sprintf("%v of %v", s.length, s.period) }

func (s spells) share() float64 { return float64(s.length) / float64(max(s.period, 1)) }

const neighbourShare = 0.3

// capacity returns the bytes per second that the stalls and the neighbour leave.
func (v volume) capacity() float64 {
	return float64(v.bandwidth) * (1 - v.stalls.share() - neighbourShare*v.busySpells.share())
}

func cloudVolume() volume {
	return volume{name: "cloud volume", latency: time.Millisecond, bandwidth: 125 * megabyte}
}

func nvme() volume {
	return volume{name: "NVMe", latency: 50 * time.Microsecond, bandwidth: 3000 * megabyte}
}

// evenSpread gives a latency of 30 ms a range from 15 to 45 ms.
func evenSpread(r *rand.Rand) float64 { return 0.5 + r.Float64() }

func longTail(r *rand.Rand) float64 { return math.Exp(0.6 * r.NormFloat64()) }

func twoSpeeds(r *rand.Rand) float64 {
	if r.IntN(10) == 0 {
		return 5
	}
	return 1
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// randomVolume transfers between 125 kB and 3.75 MB within its latency. With less, a write that waits for a single
// piece would take four times as long.
func randomVolume(r *rand.Rand) volume {
	const ms = time.Millisecond
	v := volume{
		latency: pick(r, ms, 2*ms, 4*ms, 10*ms, 30*ms),
		credit:  pick(r, 0, 100*ms, time.Second, 5*time.Second),
		stalls:  pick(r, spells{}, spells{5 * time.Second, 200 * ms}, spells{13 * time.Second, 30 * ms}),
		seed:    r.Uint64(),
	}
	bandwidth := pick[int64](r, 60, 125, 250, 500) * megabyte
	spread := r.IntN(4)
	v.spread = []func(*rand.Rand) float64{nil, evenSpread, longTail, twoSpeeds}[spread]
	switch r.IntN(3) {
	case 1:
		v.slowSpells, v.slowdown = spells{11 * time.Second, 4 * time.Second}, min(5, 1+float64(20*ms)/float64(v.latency))
	case 2:
		v.busySpells = spells{9 * time.Second, 4 * time.Second}
	}
	longest := times(max(v.slowdown, 1), v.latency)
	v.bandwidth = min(bandwidth, int64(3.75*megabyte/longest.Seconds()))
	v.bandwidth = max(v.bandwidth, int64(0.125*megabyte/v.latency.Seconds()))
	v.name = fmt.Sprintf("%v with %s, %d MB/s, credit %v, stalls %v, slow neighbour %v, busy neighbour %v", v.latency,
		[]string{"no spread", "an even spread", "a long tail", "two speeds"}[spread], v.bandwidth/megabyte, v.credit,
		v.stalls, v.slowSpells, v.busySpells)
	return v
}

// scene runs producers and bulk work on a volume, on virtual time.
type scene struct {
	volume
	Disk
	began   time.Time
	workers sync.WaitGroup
	stopped atomic.Bool
	moved   [Kinds]atomic.Int64

	queue sync.Mutex
	// The bandwidth is used up until spentUntil, and the link until sentUntil. They count from began.
	spentUntil, sentUntil time.Duration
	source                rand.PCG
	ackTimes              []time.Duration
}

func play(t *testing.T, v volume, test func(*testing.T, *scene)) {
	synctest.Test(t, func(t *testing.T) {
		s := &scene{volume: v, began: time.Now()}
		s.cache = modelCache{}
		defer s.stop()
		if v.busySpells.period > 0 {
			s.repeat(s.neighbour)
		}
		test(t, s)
	})
}

func (s *scene) stop() {
	s.stopped.Store(true)
	s.workers.Wait()
}

func (s *scene) repeat(step func()) {
	s.workers.Go(func() {
		for !s.stopped.Load() {
			step()
		}
	})
}

func (s *scene) neighbour() {
	const burst = pieceBytes
	if s.busySpells.left(time.Since(s.began)) > 0 {
		s.enqueue(burst)
	}
	time.Sleep(time.Duration(burst / (neighbourShare * float64(s.bandwidth)) * float64(time.Second)))
}

// enqueue returns how long an operation takes that starts now.
func (s *scene) enqueue(bytes int64) time.Duration {
	s.queue.Lock()
	defer s.queue.Unlock()
	now := time.Since(s.began)
	cost := time.Duration(bytes * int64(time.Second) / s.bandwidth)
	start := max(now, s.sentUntil)
	start += s.stalls.left(start)
	s.spentUntil = max(s.spentUntil, start-s.credit) + cost
	s.sentUntil = max(start+cost/4, s.spentUntil)
	factor := 1.0
	if s.spread != nil {
		// The time chooses the number, so that the order of goroutines changes little.
		s.source.Seed(s.seed, uint64(s.sentUntil))
		factor = s.spread(rand.New(&s.source))
	}
	if s.slowSpells.left(now) > 0 {
		factor *= s.slowdown
	}
	return s.sentUntil - now + time.Duration(factor*float64(s.latency))
}

func (s *scene) transfer(bytes int64) { time.Sleep(s.enqueue(bytes)) }

func (s *scene) write(bytes int64) {
	began := time.Now()
	s.transfer(bytes)
	s.Awaited(Frame, bytes, time.Since(began))
}

// produce has records arrive at a fixed rate, however late the earlier ones are.
func (s *scene) produce(perSecond int64) { s.produceEvery(2*time.Millisecond, perSecond, 2) }

// produceEvery commits in groups: each write takes the requests that have arrived, and some writes may overlap.
func (s *scene) produceEvery(gap time.Duration, perSecond int64, overlapping int) {
	size := int64(gap.Seconds() * float64(perSecond))
	var taken atomic.Int64
	first := time.Now()
	arrival := func(request int64) time.Time { return first.Add(time.Duration(request) * gap) }
	for range overlapping {
		s.repeat(func() {
			from := taken.Load()
			arrived := int64(time.Since(first)/gap) + 1
			to := max(min(arrived, from+(8<<20)/size), from+1)
			if !taken.CompareAndSwap(from, to) {
				return
			}
			time.Sleep(time.Until(arrival(from)))
			s.write((to - from) * size)
			s.queue.Lock()
			defer s.queue.Unlock()
			for request := from; request < to; request++ {
				s.ackTimes = append(s.ackTimes, time.Since(arrival(request)))
			}
		})
	}
}

func (s *scene) work(work Work, workers int) {
	for range workers {
		s.repeat(func() { s.moved[work].Add(s.Do(work, 1<<20, s.transfer)) })
	}
}

// measure returns the p99 of the acknowledgements and the rates of bulk work in the next seconds.
func (s *scene) measure(seconds int64) (p99 time.Duration, rates [Kinds]int64) {
	s.queue.Lock()
	s.ackTimes = []time.Duration{0}
	s.queue.Unlock()
	for work := range Kinds {
		s.moved[work].Store(0)
	}
	time.Sleep(time.Duration(seconds) * time.Second)
	for work := range Kinds {
		rates[work] = s.moved[work].Load() / seconds
	}
	s.queue.Lock()
	defer s.queue.Unlock()
	slices.Sort(s.ackTimes)
	return s.ackTimes[len(s.ackTimes)*99/100], rates
}

// modelFile is an endless file on the volume of a scene. It is read from its start, by one goroutine.
type modelFile struct {
	vfs.File
	scene    *scene
	cachedTo int64
}

func (s *scene) file() *modelFile { return &modelFile{scene: s} }

func (f *modelFile) Size() (int64, error)                   { return math.MaxInt64, nil }
func (f *modelFile) SyscallConn() (syscall.RawConn, error)  { return nil, vfs.ErrUnsupported }
func (f *modelFile) ReadAt(p []byte, _ int64) (int, error)  { return len(p), nil }
func (f *modelFile) WriteAt(p []byte, _ int64) (int, error) { return len(p), nil }
func (f *modelFile) StartWriteback(_, _ int64) error        { return nil }
func (f *modelFile) Close() error                           { return nil }

// Sync takes the time of a write to the file system's journal.
func (f *modelFile) Sync() error { return f.AwaitWriteback(0, 4096) }

func (f *modelFile) AwaitWriteback(_, length int64) error {
	f.scene.transfer(length)
	return nil
}

// directFile bypasses the page cache.
type directFile struct{ scene *scene }

func (f directFile) ReadAt(p []byte, _ int64) (int, error) {
	f.scene.transfer(int64(len(p)))
	return len(p), nil
}

type modelCache struct{}

func (modelCache) cached(file vfs.File, pos, size int64) bool {
	return pos+size <= file.(*modelFile).cachedTo
}

func (modelCache) load(file vfs.File, pos, size int64) {
	f := file.(*modelFile)
	f.scene.transfer(size)
	f.cachedTo = pos + size
}
