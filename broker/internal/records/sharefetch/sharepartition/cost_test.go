package sharepartition

import (
	"fmt"
	"testing"
)

// workers drives a partition whose members each hold records, and accept them in turn.
type workers struct {
	p       *Partition
	names   []string
	held    [][]Acquired
	batches []Batch // one record each
	acks    []Acknowledgement
	accept  []int8
	turn    int
}

func newWorkers(members, records int) *workers {
	config := testConfig()
	config.MaxLocks = members * records
	w := &workers{held: make([][]Acquired, members), batches: make([]Batch, records), accept: []int8{Accept}}
	w.p, _ = Load(config, 0, nil)
	for i := range members {
		w.names = append(w.names, fmt.Sprint("member-", i))
	}
	return w
}

// step is one ShareFetch: it accepts what a member holds, and acquires more.
func (w *workers) step() {
	w.turn = (w.turn + 1) % len(w.names)
	name, held := w.names[w.turn], &w.held[w.turn]
	w.acks = w.acks[:0]
	for _, a := range *held {
		w.acks = append(w.acks, Acknowledgement{a.First, a.Last, w.accept})
	}
	effects := w.p.Acknowledge(0, nil, name, w.acks)
	offset, _ := w.p.NextOffset()
	for i := range w.batches {
		w.batches[i] = Batch{First: offset + int64(i), Last: offset + int64(i)}
	}
	f := Fetch{Member: name, MaxRecords: len(w.batches), BatchSize: len(w.batches), Offset: offset, Batches: w.batches}
	*held, _ = w.p.Acquire(0, f, (*held)[:0])
	if effects.Write != nil {
		w.p.Written(0, effects.Write.Seq, nil)
	}
	w.p.Deadline()
}

func TestNoAllocationPerRecord(t *testing.T) {
	w := newWorkers(4, 500)
	if allocs := testing.AllocsPerRun(100, w.step); allocs > 2 {
		t.Errorf("%v allocations for 500 records, want only the write and its batches", allocs)
	}
	if start := w.p.StartOffset(); start < 90*500 {
		t.Errorf("the start offset is %d after 100 fetches of 500 records", start)
	}
}

func BenchmarkFetchAndAccept(b *testing.B) {
	for _, size := range [][2]int{{1, 500}, {10, 200}, {100, 20}, {1000, 2}} {
		b.Run(fmt.Sprintf("%d members with %d records", size[0], size[1]), func(b *testing.B) {
			w := newWorkers(size[0], size[1])
			b.ReportAllocs()
			for b.Loop() {
				w.step()
			}
		})
	}
}
