package rules

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gregor/broker/internal/mirror/link"
	"gregor/internal/protocol/mirrorapi"
)

const (
	seeds, steps = 1500, 600
	quiet        = 5 * time.Second
)

// ruleSet lets a test break one rule.
type ruleSet struct {
	next     func(link.Topic, mirrorapi.State) (link.Topic, bool)
	counts   func(*link.PartitionReport, link.Topic, int32) bool
	observe  func(Ends, []int64, time.Time) Ends
	cap      func(Reports, int32, int64) (int64, bool)
	replaces func(local int64, copied bool, capped, source int64) bool
}

func realRules() ruleSet {
	return ruleSet{Next, Counts, Ends.Observe, Reports.Cap, Replaces}
}

// entry is one offset of a log.
type entry struct {
	id   int
	open bool // a transaction is open after it
}

// partition is a partition of the source, and its mirror with the current leader.
type partition struct {
	source, local []entry
	writtenAt     time.Time
	committed     int
	fork          int // where the reset marker is, or -1

	epoch     int32
	watermark int        // a new leader's may be below what is committed
	state     link.Topic // as the leader has last heard it
	verified  bool
	failure   string
	inFlight  []link.PartitionReport // may reach the controller late, twice or never
}

func (p *partition) continuesSource() bool {
	return len(p.local) <= len(p.source) && slices.Equal(p.local, p.source[:len(p.local)])
}

// world has one topic, and one group that reads its first partition.
type world struct {
	ruleSet
	*rand.Rand
	now        time.Time
	partitions [2]partition
	state      link.Topic // as it is stored
	ends       Ends       // in the controller's memory
	promisedAt []int64    // the source's ends when promote went ahead

	sourceOffset, offset int64
	copied               bool
	err                  error
}

func (w *world) require(ok bool, invariant string) {
	if !ok && w.err == nil {
		w.err = errors.New(invariant)
	}
}

func (w *world) move(to mirrorapi.State) {
	before := w.state.State
	w.state, _ = w.next(w.state, to)
	w.require(before != mirrorapi.Stopping || w.state.State == before || to == mirrorapi.Promoted, "a stop was undone")
}

// lead is one step of a leader.
func (w *world) lead(p *partition) {
	switch {
	case p.state.State == mirrorapi.Stopping && p.fork < 0:
		p.fork, p.local = len(p.local), append(p.local, entry{})
	case p.state.State != mirrorapi.Mirroring || p.failure != "":
	case !p.verified:
		if p.verified = p.continuesSource(); !p.verified {
			p.failure = fmt.Sprint("diverged under ", p.state.Generation)
		}
	case len(p.local) < len(p.source):
		p.local = append(p.local, p.source[len(p.local)])
	}
}

func (w *world) report(n int) {
	p := &w.partitions[n]
	p.inFlight = append(p.inFlight[max(len(p.inFlight)-2, 0):], link.PartitionReport{
		Partition: int32(n), LeaderEpoch: p.epoch, Generation: p.state.Generation, Verified: p.verified, Failure: p.failure,
		End: int64(len(p.local)), HighWatermark: int64(p.watermark), OpenTransaction: len(p.local) > 0 && p.local[len(p.local)-1].open,
		Stopped: p.fork >= 0 && p.watermark > p.fork, Fork: int64(p.fork),
	})
}

func (w *world) gather() Reports {
	reports := make(Reports, len(w.partitions))
	for n, p := range w.partitions {
		if len(p.inFlight) > 0 {
			if r := p.inFlight[w.IntN(len(p.inFlight))]; w.counts(&r, w.state, p.epoch) {
				reports[n] = &r
			}
		}
	}
	return reports
}

func (w *world) applyReports() {
	reports := w.gather()
	if reports.Failure() != "" && w.state.State == mirrorapi.Mirroring {
		w.require(slices.ContainsFunc(w.partitions[:], func(p partition) bool { return p.failure != "" && p.state == w.state }),
			"an old failure was stored")
		w.move(mirrorapi.Failed)
	}
	stop := reports.Stop()
	if stop == nil || w.state.State != mirrorapi.Stopping {
		return
	}
	for n, p := range w.partitions {
		w.require(p.fork >= 0 && p.committed > p.fork && stop.Forks[n] == int64(p.fork), "promoted before the marker was committed")
		w.require(w.promisedAt == nil || stop.Forks[n] >= w.promisedAt[n], "a promotion lost records")
	}
	w.move(mirrorapi.Promoted)
}

func (w *world) promote() {
	reports, ends := w.gather(), []int64{int64(len(w.partitions[0].source)), int64(len(w.partitions[1].source))}
	w.ends = w.observe(w.ends, ends, w.now)
	if w.state.State != mirrorapi.Mirroring || Obstacle(reports, w.ends, w.now, quiet) != "" {
		return
	}
	for _, p := range w.partitions {
		w.require(slices.Equal(p.local[:p.committed], p.source), "promoted without the source's records")
		w.require(len(p.source) == 0 || !p.source[len(p.source)-1].open, "promoted during a transaction")
		w.require(w.now.Sub(p.writtenAt) >= quiet, "promoted while the source was written to")
	}
	w.promisedAt = ends
	w.move(mirrorapi.Stopping)
}

func (w *world) copyOffset() {
	capped, ok := w.cap(w.gather(), 0, w.sourceOffset)
	if !ok || w.state.State != mirrorapi.Mirroring {
		return
	}
	if w.replaces(w.offset, w.copied, capped, w.sourceOffset) {
		w.require(capped >= w.offset || w.copied, "a client's offset was rewound")
		w.require(capped >= w.offset || w.sourceOffset < w.offset, "an offset moved back without the source")
		w.offset, w.copied = capped, true
	}
	w.require(!w.copied || w.offset <= min(w.sourceOffset, int64(w.partitions[0].committed)), "a copied offset skips records")
}

// step does something random. In a calm world nothing goes wrong, and nobody writes.
func (w *world) step(calm bool) {
	n := w.IntN(len(w.partitions))
	p := &w.partitions[n]
	w.now = w.now.Add(time.Duration(w.IntN(500)) * time.Millisecond)
	switch dice := w.IntN(100); {
	case dice < 15:
		w.lead(p)
	case dice < 25:
		p.committed, p.watermark = len(p.local), len(p.local)
	case dice < 50:
		w.report(n)
	case dice < 58:
		if p.state != w.state {
			p.state, p.verified, p.failure = w.state, false, ""
		}
	case dice < 66:
		w.applyReports()
	case dice < 76:
		w.promote()
	case dice < 86:
		w.copyOffset()
	case !calm:
		w.disturb(p)
	}
}

func (w *world) disturb(p *partition) {
	switch dice := w.IntN(100); {
	case dice < 30:
		p.source, p.writtenAt = append(p.source, entry{w.Int(), w.IntN(3) == 0}), w.now
	case dice < 55:
		w.sourceOffset = w.Int64N(int64(len(w.partitions[0].source)) + 2)
	case dice < 62:
		w.offset, w.copied = w.Int64N(int64(w.partitions[0].committed)+1), false
	case dice < 75: // an election here loses some of what is not committed
		if p.local = p.local[:p.committed+w.IntN(len(p.local)-p.committed+1)]; p.fork >= len(p.local) {
			p.fork = -1
		}
		p.epoch, p.watermark, p.state, p.verified, p.failure = p.epoch+1, w.IntN(p.committed+1), w.state, false, ""
	case dice < 77 && len(p.source) > 0:
		// An unclean election at the source. The leader's fetch fails before the controller asks again.
		p.source[len(p.source)-1].id, p.verified, p.inFlight = w.Int(), false, nil
	case dice < 84: // the controller crashes
		w.ends = Ends{}
	case dice < 87:
		w.move(mirrorapi.Paused)
	case dice < 99:
		w.move(mirrorapi.Mirroring)
	default:
		w.move(mirrorapi.Stopping)
	}
}

func simulate(rules ruleSet) (promotions int, err error) {
	for seed := range uint64(seeds) {
		w := &world{ruleSet: rules, Rand: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1e9, 0), offset: -1}
		w.state.State, w.partitions = mirrorapi.Mirroring, [2]partition{{fork: -1}, {fork: -1}}
		for i := 0; i < 4*steps && w.state.State != mirrorapi.Promoted; i++ {
			if i == steps {
				w.move(mirrorapi.Stopping)
			}
			w.step(i >= steps)
		}
		if w.require(w.state.State == mirrorapi.Promoted, "a stop did not complete"); w.err != nil {
			return 0, fmt.Errorf("seed %d: %w", seed, w.err)
		}
		if w.promisedAt != nil {
			promotions++
		}
	}
	return promotions, nil
}

func TestSimulation(t *testing.T) {
	if promotions, err := simulate(realRules()); err != nil || promotions < seeds/10 {
		t.Fatalf("%d promotions, %v", promotions, err)
	}
}

// misread breaks the rules that look at one field of a report.
func misread(edit func(*link.PartitionReport, link.Topic, int32)) func(*ruleSet) {
	return func(s *ruleSet) {
		s.counts = func(r *link.PartitionReport, t link.Topic, epoch int32) bool {
			edit(r, t, epoch)
			return Counts(r, t, epoch)
		}
	}
}

func TestSimulationNoticesEachBrokenRule(t *testing.T) {
	type report = *link.PartitionReport
	for name, breakRule := range map[string]func(*ruleSet){
		"generation":     misread(func(r report, t link.Topic, _ int32) { r.Generation = t.Generation }),
		"leader epoch":   misread(func(r report, _ link.Topic, epoch int32) { r.LeaderEpoch = epoch }),
		"high watermark": misread(func(r report, _ link.Topic, _ int32) { r.HighWatermark = r.End }),
		"comparison":     misread(func(r report, _ link.Topic, _ int32) { r.Verified = true }),
		"transaction":    misread(func(r report, _ link.Topic, _ int32) { r.OpenTransaction = false }),
		"marker":         misread(func(r report, _ link.Topic, _ int32) { r.Stopped = r.Fork >= 0 }),
		"stopping is final": func(s *ruleSet) {
			s.next = func(t link.Topic, to mirrorapi.State) (link.Topic, bool) {
				return link.Topic{State: to, Generation: t.Generation + 1}, true
			}
		},
		"quiet period": func(s *ruleSet) {
			s.observe = func(e Ends, ends []int64, _ time.Time) Ends { return Ends{ends, e.Since} }
		},
		"cap": func(s *ruleSet) { s.cap = func(_ Reports, _ int32, o int64) (int64, bool) { return o, true } },
		"clients' offsets stay": func(s *ruleSet) {
			s.replaces = func(local int64, _ bool, capped, source int64) bool { return Replaces(local, true, capped, source) }
		},
		"copies move back": func(s *ruleSet) {
			s.replaces = func(local int64, _ bool, capped, _ int64) bool { return capped > local }
		},
		"only with the source": func(s *ruleSet) {
			s.replaces = func(local int64, copied bool, capped, _ int64) bool { return capped > local || copied }
		},
	} {
		rules := realRules()
		breakRule(&rules)
		if _, err := simulate(rules); err == nil {
			t.Errorf("the simulation passes without the rule %q", name)
		}
	}
}
