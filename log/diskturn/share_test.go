package diskturn

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/testkit/seedtest"
)

// job has the loop of one kind of bulk work, with the sizes that the broker uses by default.
type job struct {
	name string
	work Work
	// start returns one step of the loop, which returns the bytes that it has read and written.
	start func(*scene, Work) (step func() int64)
}

func jobs() []job {
	return []job{
		{"a fetch by a consumer or a follower", Consumers, fetchLoop},
		{"a follower or a mirror", Replication, appendLoop},
		{"compaction or a move", Compaction, copyLoop(256<<10, true)},
		{"the backup or the archive", RemoteStore, copyLoop(64<<10, false)},
		{"tiering", RemoteStore, directLoop},
	}
}

func fetchLoop(s *scene, work Work) func() int64 {
	file, pos, header := s.file(), int64(0), make([]byte, 4096)
	return func() int64 {
		// The search for the offset reads first.
		_, _ = s.File(work, file).ReadAt(header, pos)
		loaded := s.Load(work, file, pos, 1<<20, 16<<10, time.Now().Add(250*time.Millisecond))
		pos += loaded
		return loaded
	}
}

func appendLoop(s *scene, work Work) func() int64 {
	return func() int64 {
		var w Writer
		_ = w.Start(&s.Disk, work, s.file(), 0, 1<<20)
		s.workers.Add(1)
		w.Finish(func(error) { s.workers.Done() })
		return 1 << 20
	}
}

// copyLoop reads segments of 64 MiB, and may write them to the same disk.
func copyLoop(bufferBytes int64, writes bool) func(*scene, Work) func() int64 {
	return func(s *scene, work Work) func() int64 {
		buf, pos := make([]byte, bufferBytes), int64(0)
		from, to := s.File(work, s.file()), s.File(work, s.file())
		return func() int64 {
			if pos == 64<<20 {
				_ = to.Sync()
				from, to, pos = s.File(work, s.file()), s.File(work, s.file()), 0
			}
			read, _ := from.ReadAt(buf, pos)
			written := 0
			if writes {
				written, _ = to.WriteAt(buf, pos)
			}
			pos += bufferBytes
			if s.stopped.Load() {
				_ = to.Close()
			}
			return int64(read + written)
		}
	}
}

func directLoop(s *scene, work Work) func() int64 {
	buf := make([]byte, 8<<20)
	return func() int64 {
		n, _ := s.ReadDirect(work, directFile{s}, buf, 0)
		return int64(n)
	}
}

func (s *scene) run(j job) {
	step := j.start(s, j.work)
	s.repeat(func() { s.moved[j.work].Add(step()) })
}

// producers is a load of requests at fixed times.
type producers struct {
	gap         time.Duration
	perSecond   int64
	overlapping int
	// lead is how long they run before bulk work begins. A follower that returns has none.
	lead time.Duration
}

// share runs a job, if there is one, for 40 seconds. It returns the p99 of the acknowledgements, and the job's part of
// what the producers leave.
func share(t *testing.T, v volume, p producers, j *job) (p99 time.Duration, part float64) {
	play(t, v, func(t *testing.T, s *scene) {
		s.write(4096)
		s.produceEvery(p.gap, p.perSecond, p.overlapping)
		time.Sleep(p.lead)
		if j != nil {
			s.run(*j)
		}
		var rates [Kinds]int64
		p99, rates = s.measure(40)
		if j != nil {
			part = float64(rates[j.work]) / (v.capacity() - float64(p.perSecond))
		}
	})
	return p99, part
}

// outcome is what a job gets, and what it costs the producers.
type outcome struct {
	job string
	// ratio is the p99 of the acknowledgements divided by the undisturbed one, and part the job's share of what is left.
	ratio, part float64
}

func (o outcome) meetsGoal() bool { return o.ratio <= 4 && o.part >= 0.5 }

func (o outcome) String() string {
	return fmt.Sprintf("%s gets %.2f of what is left, and multiplies p99 by %.2f", o.job, o.part, o.ratio)
}

func runEachJob(t *testing.T, v volume, p producers) (outcomes []outcome) {
	undisturbed, _ := share(t, v, p, nil)
	for _, j := range jobs() {
		p99, part := share(t, v, p, &j)
		outcomes = append(outcomes, outcome{j.name, float64(p99) / float64(undisturbed), part})
	}
	return outcomes
}

func TestEachJobGetsHalfOfWhatIsLeftOnUsualDisks(t *testing.T) {
	const ms = time.Millisecond
	for _, v := range []volume{
		{name: "varying latency", latency: ms, spread: evenSpread},
		{name: "writes of 15 to 45 ms", latency: 30 * ms, spread: evenSpread},
		{name: "stalls", latency: 2 * ms, spread: longTail, stalls: spells{5 * time.Second, 200 * ms}},
		{name: "burst credit", latency: 2 * ms, spread: evenSpread, credit: time.Second},
		{name: "a neighbour", latency: 2 * ms, spread: evenSpread, busySpells: spells{9 * time.Second, 4 * time.Second}},
	} {
		v.bandwidth, v.seed = 125*megabyte, seedtest.One(t)
		p := producers{gap: 2 * ms, perSecond: 25 * megabyte, overlapping: 2, lead: 3 * time.Second}
		for _, o := range runEachJob(t, v, p) {
			t.Logf("%s: %v", v.name, o)
			if !o.meetsGoal() {
				t.Error("that misses the goal")
			}
		}
	}
}

// The rule learns from a few noisy writes, so it misses the goal narrowly on some disks that combine several troubles.
// This bounds how often, and by how much.
func TestEachJobOnRandomDisks(t *testing.T) {
	cases, missed := 0, 0
	worst := outcome{job: "the worst job", part: 1}
	for seed := range seedtest.RangeShort(t, 20, 2) {
		r := seedtest.New(seed)
		v := randomVolume(r)
		p := producers{
			gap: pick(r, 2*time.Millisecond, 10*time.Millisecond), perSecond: v.bandwidth * pick[int64](r, 5, 20, 40) / 100,
			overlapping: pick(r, 1, 2, 4), lead: pick(r, 0, 3*time.Second),
		}
		if r.IntN(4) == 0 {
			p.gap, p.perSecond = 100*time.Millisecond, 10_000
		}
		for _, o := range runEachJob(t, v, p) {
			cases++
			worst.ratio, worst.part = max(worst.ratio, o.ratio), min(worst.part, o.part)
			if o.meetsGoal() {
				continue
			}
			missed++
			report := t.Logf
			if o.ratio > 6 || o.part < 0.3 {
				report = t.Errorf
			}
			report("%v\n\tseed %d: %s; producers %+v", o, seed, v.name, p)
		}
	}
	t.Logf("%d of %d cases missed the goal; %v", missed, cases, worst)
	// One hard disk makes most jobs miss together, so the allowance has room for two of them.
	if allowed := 2*len(jobs()) + cases/25; missed > allowed {
		t.Errorf("that is more than %d", allowed)
	}
}
