package segments

import (
	"fmt"
	"slices"
	"testing"

	"gregor/log"
)

// history takes pairs of an epoch and its first offset.
func history(end int64, epochs ...int64) Lineage {
	l := Lineage{End: end}
	for pair := range slices.Chunk(epochs, 2) {
		l.Epochs = append(l.Epochs, log.EpochStart{Epoch: int32(pair[0]), Start: pair[1]})
	}
	return l
}

func finish(table *Table, id byte, l Lineage, start, end int64) Segment {
	s := Segment{ID: [16]byte{id}, Start: start, End: end, State: CopyFinished}
	s.SetEpochs(l.Between(start, end))
	for _, r := range orders.History(s) {
		table.Apply(r, int64(id))
	}
	return s
}

func TestViewFollowsTheLineage(t *testing.T) {
	table, lost, kept := NewTable(orders), history(30, 0, 0), history(30, 0, 0, 1, 15)
	finish(table, 'a', lost, 0, 9)
	finish(table, 'b', lost, 10, 19)
	finish(table, 'c', lost, 20, 29)
	finish(table, 'd', kept, 12, 24)
	for want, l := range map[string]Lineage{
		"a9 b19 c29 missing 30 highest 29":  lost,
		"a9 b14! d24 missing 10 highest 24": kept,
		"a9 b11! missing 10 highest 9":      history(12, 0, 0),
		"missing 0 highest -1":              history(30, 2, 0),
	} {
		v, got := View{table.Set(), l}, ""
		for s := range v.From(0) {
			got += fmt.Sprintf("%c%d%s ", s.ID[0], s.End, map[bool]string{true: "!"}[s.Clipped])
		}
		if got += fmt.Sprintf("missing %d highest %d", v.FirstMissing(0), v.Highest()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSetsDoNotChange(t *testing.T) {
	table, l := NewTable(orders), history(100, 0, 0)
	var sets, copies [][]Segment
	keep := func() {
		s := table.Set()
		sets = append(sets, s.Finished, s.Unfinished)
		copies = append(copies, slices.Clone(s.Finished), slices.Clone(s.Unfinished))
	}
	var all []Segment
	for i := range int64(30) {
		all = append(all, finish(table, byte(i+1), l, i*7%30, i*7%30))
		keep()
	}
	for _, state := range []State{DeleteStarted, DeleteFinished} {
		for _, s := range all {
			table.Apply(orders.Update(s, state), 99)
			keep()
		}
	}
	if !slices.EqualFunc(sets, copies, slices.Equal) || table.Set().Len() > 0 {
		t.Error("an earlier set has changed, or a segment is left")
	}
}
