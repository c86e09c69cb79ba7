package group

import (
	"fmt"
	"testing"
)

func TestRemovalsDoNotCopyOtherOffsets(t *testing.T) {
	allocations := func(topics int) float64 {
		g := New("g", &Config{})
		for i := range topics {
			g.place(Partition{Topic: fmt.Sprint("t", i)}, Offset{}, 1, false)
		}
		return testing.AllocsPerRun(3, func() {
			g.RemoveTopic(Instant{}, "other", func([16]byte) bool { return true })
			g.DeleteOffsets(Instant{}, nil, []Partition{{Topic: "other"}})
		})
	}
	if few, many := allocations(10), allocations(1000); many > few {
		t.Errorf("%v allocations beside 10 offsets, and %v beside 1,000", few, many)
	}
}

func TestRemovingATopicSparesItsSuccessor(t *testing.T) {
	p, earlier, later := Partition{"t", 0}, [16]byte{1}, [16]byte{2}
	commit := func(offset int64, id [16]byte) Commit {
		return Commit{Generation: -1, Offsets: []PartitionOffset{{p, Offset{Offset: offset, TopicID: id}}}}
	}
	g := New("g", new(Config))
	g.Commit(Instant{}, nil, new(commit(100, earlier)))
	g.CommitTxn(Instant{}, nil, &TxnCommit{Commit: commit(1, later)})
	g.Stored(Instant{}, 2, nil)

	e := g.RemoveTopic(Instant{}, "t", func(id [16]byte) bool { return id == earlier })
	if o, visible := g.Committed(p); visible || len(e.Writes) > 0 {
		t.Errorf("after the removal the offset is %+v, with the writes %v", o, e.Writes)
	}
	g.EndTxn(Instant{}, 0, true)
	if o, _ := g.Committed(p); o.Offset != 1 {
		t.Errorf("after the transaction the offset is %+v, want 1", o)
	}
}
