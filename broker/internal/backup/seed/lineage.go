package seed

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/layout"
	"gregor/log"
)

func startsByEpoch(history []log.EpochStart) map[int32]int64 {
	starts := map[int32]int64{}
	for _, e := range history {
		starts[e.Epoch] = e.Start
	}
	return starts
}

func lastEpoch(m *layout.Manifest) int32 {
	return layout.EpochAt(m.Segment.LeaderEpochs, m.Segment.EndOffset)
}

// newest chooses as an election does: after an unclean election or a restore, a longer log may be a dead one.
func newest(copies []*layout.Manifest) *layout.Manifest {
	return slices.MaxFunc(copies, func(a, b *layout.Manifest) int {
		return cmp.Or(cmp.Compare(lastEpoch(a), lastEpoch(b)), cmp.Compare(a.Segment.EndOffset, b.Segment.EndOffset),
			slices.Compare(a.Segment.ID[:], b.Segment.ID[:]))
	})
}

// lineage returns last and the copies that lead up to it without a gap, the oldest first. They may overlap, because each
// replica has its own segment boundaries. history has the leader epochs of the log that last was copied from. Two logs
// that have the same epoch at an offset are equal up to there.
func lineage(last *layout.Manifest, copies []*layout.Manifest, history []log.EpochStart) []*layout.Manifest {
	starts := startsByEpoch(history)
	slices.SortFunc(copies, func(a, b *layout.Manifest) int {
		return cmp.Or(cmp.Compare(b.Segment.StartOffset, a.Segment.StartOffset), cmp.Compare(lastEpoch(b), lastEpoch(a)),
			slices.Compare(a.Segment.ID[:], b.Segment.ID[:]))
	})
	chain := []*layout.Manifest{last}
	for _, m := range copies {
		next := chain[len(chain)-1].Segment
		offset := next.StartOffset - 1
		if m.Segment.StartOffset > offset || m.Segment.EndOffset < offset {
			continue
		}
		has, want := layout.EpochAt(m.Segment.LeaderEpochs, offset), layout.EpochAt(starts, offset)
		if has == want || want == replica.NoEpoch && has <= layout.EpochAt(next.LeaderEpochs, next.StartOffset) {
			chain = append(chain, m)
		}
	}
	slices.Reverse(chain)
	return chain
}

// epochsOf returns the leader epochs of a lineage. Where two segments overlap, the later one counts.
func epochsOf(chain []*layout.Manifest) (epochs []log.EpochStart) {
	for i, m := range chain {
		end := m.Segment.EndOffset + 1
		if i+1 < len(chain) {
			end = chain[i+1].Segment.StartOffset
		}
		for _, epoch := range slices.Sorted(maps.Keys(m.Segment.LeaderEpochs)) {
			start := m.Segment.LeaderEpochs[epoch]
			if epoch >= 0 && start < end && (len(epochs) == 0 || epoch > epochs[len(epochs)-1].Epoch) {
				epochs = append(epochs, log.EpochStart{Epoch: epoch, Start: start})
			}
		}
	}
	return epochs
}

// encodeEpochs returns the content of a leader-epoch-checkpoint.
func encodeEpochs(epochs []log.EpochStart) []byte {
	file := fmt.Appendf(nil, "0\n%d\n", len(epochs))
	for _, e := range epochs {
		file = fmt.Appendf(file, "%d %d\n", e.Epoch, e.Start)
	}
	return file
}

func parseEpochs(file []byte) (epochs []log.EpochStart, err error) {
	in := bytes.NewReader(file)
	var count int
	_, err = fmt.Fscanf(in, "0\n%d\n", &count)
	for err == nil && len(epochs) < count {
		var e log.EpochStart
		_, err = fmt.Fscan(in, &e.Epoch, &e.Start)
		epochs = append(epochs, e)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the leader epochs: %w", err)
	}
	return epochs, nil
}
