package sharestate

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/testkit/seedtest"
)

// offsets is the range of the offsets in random changes.
const offsets = 40

// model is a state with one entry for each offset.
type model struct {
	start    int64
	complete int32
	ranks    [offsets]int // 1 + state + 8 * delivery count, or 0 for a record that was never written
}

func (m *model) apply(change State) {
	if change.StartOffset > m.start || change.StartOffset == m.start && change.DeliveryCompleteCount > m.complete {
		m.start, m.complete = change.StartOffset, change.DeliveryCompleteCount
	}
	for _, b := range change.Batches {
		for offset := b.First; offset <= b.Last; offset++ {
			m.ranks[offset] = max(m.ranks[offset], 1+int(b.State)+8*int(b.DeliveryCount))
		}
	}
	clear(m.ranks[:max(m.start, 0)])
}

func modelOf(s State) model {
	m := model{start: Unset, complete: Unset}
	m.apply(s)
	return m
}

// includes reports whether everything in other has been applied to m.
func (m model) includes(other State) bool {
	after := m
	after.apply(other)
	return after == m
}

func randomChange(r *rand.Rand, maxStart int) State {
	s := State{StateEpoch: 1, StartOffset: int64(r.IntN(maxStart+2)) - 1, DeliveryCompleteCount: r.Int32N(9) - 1}
	for range r.IntN(5) {
		first := r.Int64N(offsets)
		last := min(first+r.Int64N(1+r.Int64N(20)), offsets-1)
		s.Batches = append(s.Batches, Batch{first, last, DeliveryState(r.IntN(5)), int16(r.IntN(4))})
	}
	return s
}

func checkNormalized(t *testing.T, s State) {
	t.Helper()
	for i, b := range s.Batches {
		if !b.valid() || b.First < s.StartOffset {
			t.Fatalf("batch %d of %+v is not valid", i, s)
		}
		if i == 0 {
			continue
		}
		before := s.Batches[i-1]
		alike := b.State == before.State && b.DeliveryCount == before.DeliveryCount
		if b.First <= before.Last || alike && b.First == before.Last+1 {
			t.Fatalf("batch %d of %+v overlaps or continues the one before", i, s)
		}
	}
}

func forEachSeed(t *testing.T, run func(*testing.T, *rand.Rand)) {
	for seed := range seedtest.Range(t, 200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { run(t, rand.New(rand.NewPCG(seed, 0))) })
	}
}

// Writes give the state of the model, also if they are reordered, repeated or combined.
func TestWritesMatchModel(t *testing.T) {
	forEachSeed(t, func(t *testing.T, r *rand.Rand) {
		writeAll := func(changes []State) State {
			m := New(Key{Group: "g"}, &Config{UpdatesPerSnapshot: r.IntN(6)})
			commit(m, initialize(1, Unset))
			for _, change := range changes {
				commit(m, Request{OpWrite, change})
			}
			reply, _ := commit(m, read(0))
			checkNormalized(t, reply.State)
			return reply.State
		}
		var changes []State
		want, combined := model{start: Unset, complete: Unset}, randomChange(r, 0)
		changes, combined.Batches = append(changes, combined), slices.Clone(combined.Batches)
		want.apply(combined)
		for i := range r.IntN(25) {
			change := randomChange(r, i)
			changes = append(changes, change)
			want.apply(change)
			combined.Absorb(change)
		}
		got := writeAll(changes)
		if modelOf(got) != want {
			t.Fatalf("%+v\ngives %+v\nwant  %+v", changes, modelOf(got), want)
		}
		changes = append(changes, changes...)
		r.Shuffle(len(changes), func(i, j int) { changes[i], changes[j] = changes[j], changes[i] })
		if shuffled := writeAll(changes); !reflect.DeepEqual(shuffled, got) {
			t.Errorf("reordered: %+v, want %+v", shuffled, got)
		}
		if atOnce := writeAll([]State{combined}); !reflect.DeepEqual(atOnce, got) {
			t.Errorf("combined: %+v, want %+v", atOnce, got)
		}
	})
}

// world is a machine on a log whose appends fail and whose commits are late.
type world struct {
	t      *testing.T
	r      *rand.Rand
	config Config
	m      *Machine
	now    Instant

	log      []Record // committed
	inFlight []*Write
	waiting  map[*Request]bool
	// acknowledged are the changes that have succeeded under the committed state epoch.
	acknowledged []State
}

func (w *world) replay() *Machine {
	m := New(Key{Group: "g"}, &w.config)
	for _, r := range w.log {
		e, err := Decode(r)
		if err != nil {
			w.t.Fatal(err)
		}
		m.Replay(e)
	}
	return m
}

func (w *world) randomRequest() *Request {
	v := w.m.latest()
	request := Request{OpWrite, randomChange(w.r, 10)}
	request.State.StateEpoch, request.State.LeaderEpoch = v.StateEpoch-w.r.Int32N(10)/9, v.LeaderEpoch
	switch n := w.r.IntN(40); {
	case n < 2 || !v.exists:
		request = initialize(int32(w.now.Wall), w.r.Int64N(5)-1)
	case n < 6:
		request = read(v.LeaderEpoch + w.r.Int32N(3) - 1)
	case n < 9:
		request = Request{Op: []Op{OpDelete, OpSnapshot, OpReadSummary}[n-6]}
	}
	return &request
}

func (w *world) step() {
	w.now.Timer += time.Duration(w.r.IntN(100)) * time.Millisecond
	w.now.Wall++
	switch n := w.r.IntN(100); {
	case w.m.Next() <= w.now.Timer:
		w.carryOut(w.m.Tick(w.now))
	case n < 2: // the next coordinator has some of the writes in flight
		for _, write := range w.inFlight[:w.r.IntN(len(w.inFlight)+1)] {
			w.log = append(w.log, write.Record)
		}
		w.carryOut(w.m.Unload(w.now))
		w.m, w.inFlight = w.replay(), nil
	case n < 50 || len(w.inFlight) == 0:
		request := w.randomRequest()
		w.waiting[request] = true
		w.carryOut(w.m.Handle(w.now, request, *request))
	default:
		oldest, err := w.inFlight[0], kerr.KafkaStorageError
		if w.inFlight = w.inFlight[1:]; n >= 54 {
			w.log, err = append(w.log, oldest.Record), nil
		}
		w.carryOut(w.m.Stored(w.now, oldest.Seq, err))
	}
}

func (w *world) carryOut(e Effects) {
	if e.Write != nil {
		w.inFlight = append(w.inFlight, e.Write)
	}
	for _, reply := range e.Replies {
		request := reply.To.(*Request)
		if !w.waiting[request] {
			w.t.Fatalf("second reply to %+v", request)
		}
		delete(w.waiting, request)
		if reply.Err == nil {
			w.checkSuccess(request, reply.State)
		}
	}
}

func (w *world) checkSuccess(request *Request, answer State) {
	stored := w.replay().committed
	switch request.Op {
	case OpWrite:
		w.acknowledged = append(w.acknowledged, request.State)
	case OpRead:
		if !reflect.DeepEqual(answer, stored.State) || stored.LeaderEpoch != request.State.LeaderEpoch {
			w.t.Fatalf("%+v reads %+v, the log has %+v", request, answer, stored)
		}
	case OpInitialize:
		if stored.StateEpoch != request.State.StateEpoch {
			w.t.Fatalf("%+v has succeeded, the log has %+v", request, stored)
		}
	case OpDelete:
		if stored.exists {
			w.t.Fatalf("the log has %+v after a deletion", stored)
		}
	case OpSnapshot:
		w.log = w.log[max(len(w.log)-1, 0):] // pruning
	}
}

func (w *world) check() {
	stored := w.replay().committed
	if got := w.m.committed; !reflect.DeepEqual(got.State, stored.State) || got.exists != stored.exists {
		w.t.Fatalf("memory has %+v, the log %+v", got, stored)
	}
	checkNormalized(w.t, stored.State)
	w.acknowledged = slices.DeleteFunc(w.acknowledged, func(s State) bool {
		return !stored.exists || s.StateEpoch < stored.StateEpoch
	})
	for _, change := range w.acknowledged {
		if !modelOf(stored.State).includes(change) {
			w.t.Fatalf("%+v was acknowledged, the log has %+v", change, stored)
		}
	}
	if len(w.inFlight) == 0 && len(w.waiting) > 0 {
		w.t.Fatalf("%d requests wait for nothing", len(w.waiting))
	}
}

func TestMemoryFollowsLog(t *testing.T) {
	forEachSeed(t, func(t *testing.T, r *rand.Rand) {
		w := &world{t: t, r: r, config: Config{r.IntN(8), time.Second}, waiting: make(map[*Request]bool)}
		w.m = w.replay()
		for range 100 {
			w.step()
			w.check()
		}
	})
}
