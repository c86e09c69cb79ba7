package group

import (
	"fmt"
	"testing"
)

func TestRemovalsDoNotCopyOtherOffsets(t *testing.T) {
	allocations := func(topics int) float64 {
		g := New("g", &Config{})
		for i := range topics {
			g.place(Partition{Topic: fmt.Sprint("t", i)}, Offset{}, 1)
		}
		return testing.AllocsPerRun(3, func() {
			g.RemoveTopic(Instant{}, "other")
			g.DeleteOffsets(Instant{}, nil, []Partition{{Topic: "other"}})
		})
	}
	if few, many := allocations(10), allocations(1000); many > few {
		t.Errorf("%v allocations beside 10 offsets, and %v beside 1,000", few, many)
	}
}
