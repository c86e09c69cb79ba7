package seed

import (
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/broker/internal/tiered/layout"
	"gregor/log"
)

// startsOf returns where each epoch begins from an offset on. A log is modelled as the epoch of each offset.
func startsOf(epochs []int32, from int) (starts []log.EpochStart) {
	for offset := from; offset < len(epochs); offset++ {
		if offset == from || epochs[offset] != epochs[offset-1] {
			starts = append(starts, log.EpochStart{Epoch: epochs[offset], Start: int64(offset)})
		}
	}
	return starts
}

func TestLineageThroughUncleanElections(t *testing.T) {
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		var current []int32
		var copies []*layout.Manifest
		for epoch := range int32(1 + random.IntN(6)) {
			current = current[:max(0, len(current)-random.IntN(25))]
			for range 1 + random.IntN(4) {
				from := max(0, len(current)-random.IntN(3))
				current = append(current, slices.Repeat([]int32{epoch}, 1+random.IntN(9))...)
				m := &layout.Manifest{Segment: layout.Segment{EndOffset: int64(len(current) - 1), LeaderEpochs: map[int32]int64{}}}
				m.Segment.StartOffset = int64(from)
				for _, e := range startsOf(current, from) {
					m.Segment.LeaderEpochs[e.Epoch] = e.Start
				}
				copies = append(copies, m)
			}
		}
		last, want := copies[len(copies)-1], startsOf(current, 0)
		random.Shuffle(len(copies), func(i, j int) { copies[i], copies[j] = copies[j], copies[i] })
		history, err := parseEpochs(encodeEpochs(want))
		if got := epochsOf(lineage(newest(copies), copies, history)); err != nil || newest(copies) != last || !slices.Equal(got, want) {
			t.Fatalf("seed %d: epochs %v, want %v; error %v", seed, got, want, err)
		}
	}
}
