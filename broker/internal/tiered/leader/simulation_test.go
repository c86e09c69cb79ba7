package leader_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/leader"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/testkit/seedtest"
)

const settle = 3 * time.Minute

var partition = segments.Partition{Topic: "t", TopicID: [16]byte{1}}

// world is three replicas, their coordinator and their store. Deposed leaders go on for a while without knowing it.
type world struct {
	t       *testing.T
	random  *rand.Rand
	store   *memstore.Store
	running sync.WaitGroup
	// What happens in this run.
	retentionMs     int64
	unclean, toggle bool

	mu       sync.Mutex
	replicas [3]*replica
	leader   *process
	deposed  []*process
	epoch    int32
	purging  bool
	released map[record]bool // what the user has asked to delete
	calm     bool

	table   *segments.Table
	stored  [][]byte // the coordinator's log
	version int64
	late    []func()
	copies  int
}

func (w *world) lock() (unlock func()) {
	w.mu.Lock()
	return w.mu.Unlock
}

// TestSimulation checks at each event that every replica has every record in one tier, and that every object has a
// record. In the end all must be copied, and after the topic's deletion the store must be empty.
func TestSimulation(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 24, 2) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { simulate(t, seed) }) })
	}
}

func simulate(t *testing.T, seed uint64) {
	w := &world{
		t: t, random: rand.New(rand.NewPCG(seed, 1)), store: memstore.New(), table: segments.NewTable(partition),
		retentionMs: []int64{-1, 60_000, 300_000}[seed%3], unclean: seed%4 == 1, toggle: seed%4 == 2,
		released: map[record]bool{},
	}
	defer w.stop()
	faults := memstore.Random(seed, 0.05)
	w.store.SetFaults(func(op memstore.Op, key string) memstore.Fault {
		if op == memstore.Get { // only the checks read
			return memstore.None
		}
		return faults(op, key)
	})
	for i := range w.replicas {
		w.replicas[i] = &replica{bases: []int64{0}}
	}
	w.after(0, func() { w.lead(w.replicas[0]) })
	for i := range 600 {
		w.after(time.Second, w.event, w.checkRecords, w.checkObjects)
		if i%40 == 39 {
			w.store.Repeat()
		}
	}
	if seed%5 != 0 { // otherwise the deletion meets copies in progress
		w.after(0, w.calmDown, func() { w.purging = false; w.restart(); w.leader.roll() })
		w.after(3*settle, w.checkRecords, w.checkObjects, w.checkDone)
	}
	w.after(0, func() {
		w.write(partition.Deleting(segments.DeletionStarted))
		w.depose()
		w.lead(nil)
	})
	w.after(time.Minute, w.calmDown, w.restart)
	w.after(3*settle, func() {
		if keys, left := w.store.Keys(), w.table.Set().Len(); len(keys) > 0 || left > 0 || w.copies < 5 {
			t.Fatalf("after %d copies, %d segments are left, and the objects %v", w.copies, left, keys)
		}
	})
}

func (w *world) after(d time.Duration, actions ...func()) {
	time.Sleep(d)
	defer w.lock()()
	for _, act := range actions {
		act()
	}
}

func (w *world) calmDown() {
	w.calm = true
	w.store.SetFaults(nil)
	w.store.Repeat()
	w.endDeposed()
}

func (w *world) endDeposed() {
	for _, p := range w.deposed {
		p.ended = true
	}
}

func (w *world) stop() {
	w.after(0, w.endDeposed, func() { w.leader.ended = true })
	w.running.Wait()
}

// lead starts a session on r, or the remover for nil.
func (w *world) lead(r *replica) {
	p := &process{Store: w.store, replica: r, world: w, purges: w.purging, table: segments.NewTable(partition)}
	shared := &leader.Shared{
		Store: p, Settle: settle, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
		Pace: func(_ context.Context, wanted int) (int, error) { return wanted, nil },
	}
	if w.leader = p; r == nil {
		p.session = leader.NewRemover(shared, p)
	} else {
		p.session = leader.New(shared, p, p, w.epoch)
		w.repeat(p, p.session.Copy)
		w.repeat(p, func(ctx context.Context) (bool, error) {
			_, err := p.session.Review(ctx)
			return false, err
		})
	}
	w.repeat(p, p.session.Delete)
}

func (w *world) repeat(p *process, step func(context.Context) (bool, error)) {
	ctx := context.WithValue(context.Background(), randomKey{}, rand.New(rand.NewPCG(w.random.Uint64(), 2)))
	w.running.Go(func() {
		for p.Err() == nil {
			pause(ctx, 2*time.Second)
			_, _ = step(ctx) // the checks judge the effects
		}
	})
}

// pause takes a random virtual time, which decides the order of the goroutines.
func pause(ctx context.Context, most time.Duration) {
	time.Sleep(time.Duration(randomOf(ctx).Int64N(int64(most))))
}

func (w *world) restart() {
	w.leader.ended = true
	w.lead(w.leader.replica)
}

// depose leaves the leader with a log that no longer follows the others.
func (w *world) depose() {
	old := w.leader
	old.replica = &replica{slices.Clone(old.records), old.start, slices.Clone(old.bases)}
	w.deposed = append(w.deposed, old)
}

func (w *world) elect(r *replica) {
	if !w.unclean {
		r.records = slices.Clone(w.leader.records)
	}
	w.depose()
	for _, other := range w.replicas {
		other.truncate(r.end())
	}
	w.epoch++
	w.lead(r)
}

func (w *world) release(below int64) {
	for _, r := range w.leader.records[:below] {
		w.released[r] = true
	}
}

func (w *world) event() {
	l, r := w.leader, w.replicas[w.random.IntN(3)]
	l.records = append(l.records, record{w.epoch, time.Now().UnixMilli()})
	switch n := w.random.IntN(100); {
	case n < 3 || l.crashed && n < 50:
		w.elect(r)
	case l.crashed:
		w.restart()
	case n < 35:
		r.roll()
	case n < 60:
		r.records, r.start = slices.Clone(l.records), max(r.start, l.start)
	case n < 85:
		w.deleteLocal(r)
	case n < 87:
		l.start += w.random.Int64N(l.end() - l.start + 1)
		w.release(l.start)
	case n < 88:
		w.endDeposed()
	case n < 94:
		for _, arrive := range w.late {
			arrive()
		}
		w.late = nil
	case n < 97:
		w.reloadCoordinator()
	case w.toggle:
		if w.purging = !w.purging; w.purging {
			w.release(max(w.replicas[0].localStart(), w.replicas[1].localStart(), w.replicas[2].localStart()))
		}
		w.restart()
	}
}

func (w *world) deleteLocal(r *replica) {
	if w.purging || !w.leader.session.Claimed() {
		return
	}
	copied := segments.View{Set: w.leader.known.Set, Lineage: r.lineage()}.FirstMissing(r.localStart())
	for len(r.bases) > 1 && r.bases[1] <= copied {
		r.bases = r.bases[1:]
	}
}

func (w *world) append(epoch int32, version int64, records []segments.Record) (int64, error) {
	if err := w.table.Set().Admit(epoch, version); err != nil {
		return 0, err
	}
	for _, r := range records {
		if w.write(r); r.Segment.State == segments.CopyFinished {
			w.copies++
		}
	}
	return w.version, nil
}

func (w *world) write(r segments.Record) {
	w.stored, w.version = append(w.stored, r.Encode()), w.version+1
	w.table.Apply(r, w.version)
}

// reloadCoordinator prunes the metadata, crashes at any point of that, and loads it again.
func (w *world) reloadCoordinator() {
	want, old := w.table.Set(), len(w.stored)
	var cuts []int
	for group := range want.Records() {
		cuts = append(cuts, len(w.stored))
		for _, r := range group {
			w.stored = append(w.stored, r.Encode())
		}
	}
	if w.random.IntN(2) == 0 {
		w.stored = w.stored[w.random.IntN(old+1):]
	} else {
		w.stored = w.stored[:cuts[w.random.IntN(len(cuts))]]
	}
	w.table, w.version = segments.NewTable(partition), w.version+1
	for _, value := range w.stored {
		r, err := segments.Decode(value)
		if err != nil {
			w.t.Fatal(err)
		}
		w.table.Apply(r, w.version)
	}
	describe := func(s *segments.Set) []any {
		byID := map[[16]byte]segments.Segment{}
		for _, segment := range slices.Concat(s.Finished, s.Unfinished) {
			byID[segment.ID] = segment
		}
		return []any{byID, s.Len(), s.Bytes, s.LeaderEpoch, s.LogStart}
	}
	if got := w.table.Set(); !reflect.DeepEqual(describe(got), describe(want)) {
		w.t.Fatalf("loaded %+v, want %+v", got, want)
	}
}

func (w *world) checkRecords() {
	keys, now := w.store.Keys(), time.Now().UnixMilli()
	for i, r := range w.replicas {
		view := segments.View{Set: w.table.Set(), Lineage: r.lineage()}
		for offset := int64(0); offset < r.localStart(); offset++ {
			if want := r.records[offset]; w.released[want] || w.retentionMs >= 0 && now-want.time > w.retentionMs {
				continue
			}
			s, found := view.Find(offset)
			if !found || offset < r.start {
				w.t.Fatalf("replica %d, which starts at %d, has lost offset %d", i, r.start, offset)
			}
			name := partition.Name(s)
			data, err := objectstore.ReadAll(w.t.Context(), w.store, name.Log(), int64(s.Size))
			if err != nil || !bytes.HasPrefix(data, encode(r.records[s.Start:s.End+1])) ||
				!slices.Contains(keys, name.Indexes()) || !slices.Contains(keys, name.Manifest()) {
				w.t.Fatalf("replica %d reads offset %d from %v, which is wrong or incomplete: %v", i, offset, name, err)
			}
			offset = s.End
		}
	}
}

func (w *world) checkObjects() {
	set := w.table.Set()
	all := slices.Concat(set.Finished, set.Unfinished)
	for _, key := range w.store.Keys() {
		name, _ := layout.ParseKey(key)
		if !slices.ContainsFunc(all, func(s segments.Segment) bool { return s.ID == name.ID }) {
			w.t.Fatalf("no record names %s", key)
		}
	}
}

func (w *world) checkDone() {
	l, set := w.leader, w.table.Set()
	state, view := fmt.Sprintf("log from %d to %d, %+v", l.start, l.end(), set), segments.View{Set: set, Lineage: l.lineage()}
	switch {
	case view.FirstMissing(l.localStart()) != l.end():
		w.t.Fatalf("not all is copied: %s", state)
	case !w.toggle && !w.unclean && view.FirstMissing(l.start) != l.end():
		w.t.Fatalf("consumers would wait for deleted records: %s", state)
	case len(w.store.Keys()) != 3*len(set.Finished), len(set.Unfinished) > 0,
		len(set.Finished) > 0 && (w.retentionMs >= 0 || set.Finished[0].End < l.start):
		w.t.Fatalf("not all is deleted: %s", state)
	}
}
