package timetable

import (
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/internal/testkit/seedtest"
)

// record has either a time of its own, or the rule's delay after its timestamp.
type record struct {
	offset, timestamp int64
	own               bool
	size              int
}

func (r *record) Offset() int64   { return r.offset }
func (r *record) Size() int       { return 500 * r.size } // makes blocks short
func (r *record) Payload() []byte { return make([]byte, r.size) }
func (r *record) Brief() []byte   { return r.Payload() }

func (r *record) Due(rule Rule) int64 {
	if r.own {
		return r.timestamp
	}
	return r.timestamp + rule.AfterMs
}

// stored is the progress of the partition.
type stored struct {
	version int
	cursor  Cursor
	step    *Step
	round   int
}

// batchID names the batch of a round in a partition of the target, which takes it only once.
type batchID struct{ round, partition int }

const partitions = 3

// world is a source, a target and the stored progress, with leaders that crash, overlap and disagree about the time.
type world struct {
	t    *testing.T
	rand *rand.Rand

	log        []*record // by offset; nil for markers and aborted records
	start, now int64
	rule       Rule
	stored     stored
	rounds     int
	batches    map[batchID]bool
	delivered  map[int64]bool
	leaders    [2]*leader
}

// leader is one session. It does one thing at a time, so that it can crash between any two.
type leader struct {
	rule    Rule
	skew    int64
	budget  int
	version int
	table   *Table
	repeat  bool // the stored round has not been taken up yet

	round     *Round
	id        int
	saved     bool
	unwritten []int // partitions
}

func (w *world) produce() {
	kind, spread := w.rand.IntN(4), int64(1)<<w.rand.IntN(20)
	for range 1 + w.rand.IntN(1<<w.rand.IntN(8)) {
		r := &record{offset: int64(len(w.log)), timestamp: w.now, own: kind > 0, size: w.rand.IntN(1 << w.rand.IntN(10))}
		switch {
		case kind == 1:
			r.timestamp += w.rand.Int64N(spread)
		case kind == 2:
			r.timestamp -= w.rand.Int64N(spread)
		case kind == 3 && w.rand.IntN(2) == 0:
			r = nil
		}
		w.log = append(w.log, r)
	}
}

func (w *world) read(from, to int64, visit func(Record)) error {
	if from < w.start {
		w.t.Fatalf("read from offset %d, below the log start %d", from, w.start)
	}
	for _, r := range w.log[from:to] {
		if r != nil {
			visit(r)
		}
	}
	return nil
}

func (w *world) tail(from int64, visit func(Record)) (int64, error) {
	to := min(from+1+w.rand.Int64N(500), int64(len(w.log)))
	return to, w.read(from, to, visit)
}

func (w *world) elect() *leader {
	w.stored.version++
	l := &leader{rule: w.rule, skew: w.rand.Int64N(2000), budget: 200 << w.rand.IntN(9), version: w.stored.version}
	l.table = New(l.rule, w.stored.cursor, w.stored.step, l.budget)
	l.repeat, l.id = w.stored.step != nil, w.stored.round
	return l
}

// save reports false if another leader has taken over.
func (w *world) save(l *leader, cursor Cursor, step *Step) bool {
	if l.version != w.stored.version {
		return false
	}
	l.version++
	w.stored = stored{l.version, cursor, step, l.id}
	return true
}

// step lets a leader do one thing, and reports whether it may go on.
func (w *world) step(l *leader) bool {
	t, now := l.table, w.now+l.skew
	t.Trim(w.start)
	switch choice := w.rand.IntN(3); {
	case !t.Restored() || choice == 0 && !t.Crowded(now):
		_ = t.Scan(w.tail, now)
	case l.repeat:
		l.round, l.repeat, l.saved, l.unwritten = t.Unfinished(), false, true, w.rand.Perm(partitions)
	case choice == 1 && t.RefillAt() <= now:
		_ = t.Refill(w.read, now)
	case l.round == nil && t.Ready(now):
		w.take(l, now)
	case l.round == nil:
		if t.NextDue() <= now && t.RefillAt() > now {
			w.t.Fatalf("a record may be due since %d, and at %d there is nothing to do", t.NextDue(), now)
		}
		return w.save(l, t.Cursor(), nil)
	case !l.saved:
		l.saved = true
		return w.save(l, l.round.Cursor, &l.round.Step)
	default:
		w.write(l)
	}
	if limit := max(l.budget, roomPerRecord*len(w.log)) + 2*(512+entrySize); t.window.bytes > limit {
		w.t.Fatalf("%d bytes are in memory, with a budget of %d", t.window.bytes, l.budget)
	}
	return true
}

func (w *world) take(l *leader, now int64) {
	room := 1 << w.rand.IntN(9)
	l.round = l.table.Take(now, func(Entry) bool { room--; return room >= 0 })
	w.rounds++
	l.id, l.saved, l.unwritten = w.rounds, false, w.rand.Perm(partitions)
	if l.version != w.stored.version {
		return // it will not get to write
	}
	var waiting []Key
	for _, r := range w.log[w.start:l.table.Scanned()] {
		if r != nil && !w.delivered[r.offset] {
			waiting = append(waiting, Key{r.Due(l.rule), r.offset})
		}
	}
	slices.SortFunc(waiting, Key.compare)
	if want := len(waiting) - len(l.round.Entries); l.table.Waiting() != int64(want) {
		w.t.Fatalf("%d records are said to wait, want %d", l.table.Waiting(), want)
	}
	for i, e := range l.round.Entries {
		if e.Key != waiting[i] || e.Due > now || len(e.Payload) != w.log[e.Offset].size {
			w.t.Fatalf("at %d the round has %v, and the next record is %v", now, e.Key, waiting[i])
		}
	}
}

func (w *world) write(l *leader) {
	id := batchID{l.id, l.unwritten[0]}
	for _, e := range l.round.Entries {
		if w.batches[id] || int(e.Offset%partitions) != id.partition || e.Offset < w.start {
			continue
		}
		if w.delivered[e.Offset] {
			w.t.Fatalf("offset %d is delivered twice", e.Offset)
		}
		w.delivered[e.Offset] = true
	}
	w.batches[id] = true
	if l.unwritten = l.unwritten[1:]; len(l.unwritten) == 0 {
		l.round = nil
	}
}

// retain deletes what a leader says is delivered, even if that leader has been replaced.
func (w *world) retain(l *leader) {
	if l.repeat {
		return
	}
	floor := l.table.Floor()
	if l.round != nil {
		for _, e := range l.round.Entries {
			floor = min(floor, e.Offset)
		}
	}
	w.wantDelivered(floor)
	w.start = max(w.start, floor)
}

func (w *world) wantDelivered(below int64) {
	for offset := w.start; offset < below; offset++ {
		if w.log[offset] != nil && !w.delivered[offset] {
			w.t.Fatalf("offset %d is not delivered", offset)
		}
	}
}

func (w *world) disturb() {
	i := w.rand.IntN(len(w.leaders))
	switch l, n := w.leaders[i], w.rand.IntN(1000); {
	case n < 30:
		w.produce()
	case n < 100:
		w.now += w.rand.Int64N(1 << w.rand.IntN(17))
	case n < 105:
		w.now -= w.rand.Int64N(1 << w.rand.IntN(19))
	case n < 115 || w.leaders == [2]*leader{}:
		w.leaders[i] = w.elect()
	case n < 118:
		w.rule = Rule{AfterMs: 20_000 * w.rand.Int64N(5)}
	case n < 120: // DeleteRecords
		w.start += w.rand.Int64N(int64(len(w.log))-w.start+1) / 4
	case l == nil:
	case n < 130:
		w.retain(l)
	case n < 135:
		l.budget = 200 << w.rand.IntN(9)
		l.table.SetBudget(l.budget)
	case !w.step(l):
		w.leaders[i] = nil
	}
}

func TestSimulation(t *testing.T) {
	for seed := range seedtest.Range(t, 60) {
		w := &world{t: t, rand: rand.New(rand.NewPCG(seed, 0)), batches: map[batchID]bool{}, delivered: map[int64]bool{}}
		func() {
			defer func() {
				if t.Failed() {
					t.Logf("seed %d", seed)
				}
			}()
			for range 2000 {
				w.disturb()
			}
			w.now += 1 << 24
			l := w.elect()
			for i := 0; l.repeat || l.round != nil || l.table.Floor() < int64(len(w.log)); i++ {
				if !w.step(l) || i > 1e6 {
					t.Fatal("the last leader does not finish")
				}
			}
			w.wantDelivered(int64(len(w.log)))
		}()
	}
}
