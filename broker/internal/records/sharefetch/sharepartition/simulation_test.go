package sharepartition

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/internal/testkit/seedtest"
)

// simulation drives a partition with random members, failures and reloads, and checks it against a model.
type simulation struct {
	*model
	rand     *rand.Rand
	p        *Partition
	faults   bool
	writes   []sentWrite // whose outcome is not reported yet
	strays   []*Write    // that were given up, and may still reach the log
	letters  []DeadLetter
	received map[string][]Acquired // what members believe they hold
}

type sentWrite struct {
	*Write
	member string
	acks   []Acknowledgement // those that the member waits for
}

func TestSimulation(t *testing.T) {
	for seed := range seedtest.Range(t, 300) {
		r := rand.New(rand.NewPCG(seed, 0))
		config := Config{
			LockDuration:  10 * time.Second,
			DeliveryLimit: int16(2 + r.IntN(5)),
			MaxLocks:      5 + r.IntN(40),
			Renew:         true,
			DeadLetters:   r.IntN(2) == 0,
		}
		if seed%3 == 0 {
			config.Backoff, config.MaxBackoff = time.Second, 3*time.Second
		}
		s := simulation{model: newModel(t, seed, config), rand: r, faults: seed%4 != 0}
		s.received = map[string][]Acquired{}
		s.p, _ = Load(config, 0, nil)
		for range 500 {
			start, p := s.p.StartOffset(), s.p
			s.step()
			checkSpans(s, s.p)
			if s.p == p && s.p.StartOffset() < start {
				s.Fatalf("the start offset went back from %d to %d", start, s.p.StartOffset())
			}
			if !s.faults && len(s.writes) == 0 {
				s.checkStored(s.p)
			}
		}
		s.drain()
		s.checkFinished()
	}
}

func (s *simulation) step() {
	member := string(rune('a' + s.rand.IntN(4)))
	switch n := s.rand.IntN(100); {
	case n < 10:
		s.produce()
	case n < 32:
		s.fetch(member)
	case n < 54:
		s.acknowledge(member, []int8{Accept, Accept, Release, Release, Release, Reject, Renew})
	case n < 82:
		s.finishWrite()
	case n < 87:
		s.now += time.Duration(s.rand.IntN(6000)) * time.Millisecond
		s.tick()
	case n < 90:
		s.loseLocks(func(r *record) bool { return r.holder == member })
		s.apply(s.p.ReleaseMember(nil, member))
	case n < 95:
		s.finishLetter()
	case n < 96:
		s.logStart = min(s.logStart+s.rand.Int64N(8), int64(len(s.records)))
		s.apply(s.p.MoveLogStart(s.logStart))
	case n < 97 && len(s.log) > 1:
		s.compact(s.rand.IntN(len(s.log) - 1))
	case n < 98 && len(s.strays) > 0:
		s.store(s.strays[0])
		s.strays = s.strays[1:]
	case n == 99 && s.faults:
		s.reload()
	}
}

func (s *simulation) produce() {
	kinds := []BatchKind{Data, Data, Data, Data, Data, Skipped, Control}
	kind, size := kinds[s.rand.IntN(len(kinds))], 1+s.rand.Int64N(8)
	if kind == Control {
		size = 1
	}
	s.appendBatch(kind, size)
}

func (s *simulation) fetch(member string) {
	offset, ok := s.p.NextOffset()
	if !ok {
		return
	}
	if s.rand.IntN(8) == 0 {
		offset = max(s.logStart, offset-s.rand.Int64N(10)) // another fetch came between the read and Acquire
	}
	batches := batchesFrom(s.log, offset)
	f := Fetch{
		Member: member, MaxRecords: 1 + s.rand.IntN(15), BatchSize: s.rand.IntN(10), RecordLimit: s.rand.IntN(2) == 0,
		Offset: offset, Batches: batches[:min(len(batches), 1+s.rand.IntN(5))],
	}
	acquired, effects := s.p.Acquire(s.now, f, nil)
	s.deliver(f, acquired)
	s.received[member] = append(s.received[member], acquired...)
	s.apply(effects)
}

// acknowledge decides on some of what the member has received, whether or not it still holds that.
func (s *simulation) acknowledge(member string, choices []int8) {
	if len(s.received[member]) == 0 {
		return
	}
	var acks []Acknowledgement
	var later []Acquired
	for _, r := range s.received[member] {
		if len(acks) > 0 && (r.First <= acks[len(acks)-1].Last || s.rand.IntN(2) == 0) {
			later = append(later, r)
			continue
		}
		a := Acknowledgement{First: r.First, Last: r.Last}
		if s.rand.IntN(3) == 0 {
			if a.Last -= s.rand.Int64N(r.Last - r.First + 1); a.Last < r.Last {
				later = append(later, Acquired{First: a.Last + 1, Last: r.Last})
			}
		}
		for range []int64{1, a.Last - a.First + 1}[s.rand.IntN(2)] {
			a.Types = append(a.Types, choices[s.rand.IntN(len(choices))])
		}
		acks = append(acks, a)
	}
	if s.rand.IntN(6) > 0 { // otherwise the member will acknowledge the same again
		s.received[member] = later
	}

	floor := max(s.logStart, s.durableStart, s.p.StartOffset())
	want := s.holds(member, acks, floor)
	effects := s.p.Acknowledge(s.now, member, member, acks)
	if got := effects.Reply.Err == nil; got != want {
		s.Fatalf("%s acknowledges %v: error %v, but the model says that it holds them: %v",
			member, acks, effects.Reply.Err, want)
	}
	if !want {
		return
	}
	if (effects.Write == nil) == (effects.Reply.To == nil) {
		s.Fatalf("an acknowledgement must be answered or written: %+v", effects)
	}
	acks = s.decide(acks, floor)
	if effects.Write != nil {
		s.writes = append(s.writes, sentWrite{effects.Write, member, acks})
	} else if len(acks) > 0 {
		s.Fatalf("%v was answered without a write", acks)
	}
}

func (s *simulation) tick() {
	if deadline, ok := s.p.Deadline(); ok && deadline <= s.now {
		s.loseLocks(func(r *record) bool { return !r.writing && r.deadline <= s.now })
		s.apply(s.p.Tick(s.now))
	}
	if deadline, ok := s.p.Deadline(); ok && deadline <= s.now {
		s.Fatalf("Tick at %v leaves the deadline at %v", s.now, deadline)
	}
}

func (s *simulation) finishWrite() {
	if len(s.writes) == 0 {
		return
	}
	i := 0
	var err error
	if s.faults {
		i = s.rand.IntN(len(s.writes))
		if s.rand.IntN(6) == 0 {
			err = kerr.CoordinatorNotAvailable
		}
	}
	w := s.writes[i]
	s.writes = slices.Delete(s.writes, i, i+1)
	if err == nil {
		s.store(w.Write)
		s.durableStart = max(s.durableStart, w.StartOffset)
	} else if s.rand.IntN(2) == 0 {
		s.strays = append(s.strays, w.Write)
	}
	effects := s.p.Written(s.now, w.Seq, err)
	if w.member != "" && effects.Reply != (Reply{w.member, err}) || w.member == "" && effects.Reply.To != nil {
		s.Fatalf("write %d of %q ended with %v, and the reply is %+v", w.Seq, w.member, err, effects.Reply)
	}
	s.answer(w.acks, err)
	s.apply(effects)
}

func (s *simulation) finishLetter() {
	if len(s.letters) == 0 {
		return
	}
	i := s.rand.IntN(len(s.letters))
	l := s.letters[i]
	l.Last = l.First + s.rand.Int64N(l.Last-l.First+1)
	if s.letters[i].First = l.Last + 1; s.letters[i].First > s.letters[i].Last {
		s.letters = slices.Delete(s.letters, i, i+1)
	}
	for offset := l.First; offset <= l.Last; offset++ {
		s.records[offset].lettered = true
	}
	s.apply(s.p.DeadLettered([]DeadLetter{l}))
}

func (s *simulation) reload() {
	for _, w := range s.writes {
		if s.rand.IntN(2) == 0 {
			s.store(w.Write)
		}
	}
	// Reading the state under a new leader epoch fences the writes of the old leader.
	s.writes, s.strays, s.letters = nil, nil, nil
	var effects Effects
	s.p, effects = Load(s.config, s.storedStart, s.unload())
	s.apply(effects)
	s.apply(s.p.MoveLogStart(s.logStart))
}

func (s *simulation) apply(effects Effects) {
	if w := effects.Write; w != nil {
		s.writes = append(s.writes, sentWrite{Write: w})
	}
	for _, l := range effects.DeadLetters {
		for offset := l.First; offset <= l.Last; offset++ {
			if s.records[offset].stored.State < sharestate.Archiving && offset >= s.storedStart {
				s.Fatalf("offset %d goes to the dead-letter topic before that is stored", offset)
			}
		}
	}
	s.letters = append(s.letters, effects.DeadLetters...)
}

// drain lets one reliable member finish the log.
func (s *simulation) drain() {
	s.faults = false
	for range 5000 {
		if s.p.StartOffset() == int64(len(s.records)) && s.p.Idle() {
			return
		}
		s.fetch("z")
		s.acknowledge("z", []int8{Accept})
		s.finishLetter()
		for len(s.writes) > 0 {
			s.finishWrite()
		}
		s.now += time.Second
		s.tick()
	}
	s.Fatalf("the partition is stuck at %d of %d: %s", s.p.StartOffset(), len(s.records), fmt.Sprint(s.p.spans.list))
}
