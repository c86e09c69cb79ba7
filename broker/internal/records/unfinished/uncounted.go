package unfinished

import (
	"slices"
	"sync"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/replication/replica"
)

// maxUncounted limits the deletions of a partition that wait, since a coordinator on Apache Kafka never answers.
const maxUncounted = 8

// groupSet is the groups whose positions become known together. Share groups also need the share coordinator.
type groupSet struct {
	shard int32 // the partition of __consumer_offsets
	share bool
}

// complete returns the groups of the sets that have answered in full, and the other sets. A group of an unheard set
// would be counted a second time when the set is back.
func (s readerState) complete(shards int) (groups []groupState, unheard []groupSet) {
	missing := map[groupSet]bool{}
	for i := range s.Groups {
		g := &s.Groups[i]
		g.set = groupSet{int32(coordinator.PartitionForKey(g.ID, max(shards, 1))), g.Type == shareType}
		for _, t := range g.Topics {
			if slices.ContainsFunc(t.Positions, func(at position) bool { return at.Unknown }) {
				missing[g.set] = true
			}
		}
	}
	for n := range int32(shards) {
		for _, set := range []groupSet{{n, false}, {n, true}} {
			if missing[set] || !slices.Contains(s.Shards, n) {
				missing[set] = true
				unheard = append(unheard, set)
			}
		}
	}
	return slices.DeleteFunc(s.Groups, func(g groupState) bool { return missing[g.set] }), unheard
}

// deletion is a range of offsets that retention deleted while some coordinators did not answer.
type deletion struct {
	from, below int64
	unheard     []groupSet // shared and immutable
}

// uncounted holds such deletions until the coordinators are back. The zero value is empty.
type uncounted struct {
	mu        sync.Mutex
	deletions map[*replica.Partition][]deletion
}

func (u *uncounted) add(p *replica.Partition, d deletion) {
	if d.from >= d.below || len(d.unheard) == 0 {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.deletions == nil {
		u.deletions = map[*replica.Partition][]deletion{}
	}
	all := u.deletions[p]
	if last := len(all) - 1; last >= 0 && all[last].below == d.from && slices.Equal(all[last].unheard, d.unheard) {
		all[last].below = d.below
	} else if len(all) < maxUncounted {
		u.deletions[p] = append(all, d)
	}
}

func (u *uncounted) take() map[*replica.Partition][]deletion {
	u.mu.Lock()
	defer u.mu.Unlock()
	all := u.deletions
	u.deletions = nil
	return all
}

// countLate counts the losses of the groups whose coordinators have come back.
func (w *Watcher) countLate(known readers) {
	for p, deletions := range w.uncounted.take() {
		if p.Topic.Deleted() {
			continue
		}
		for _, d := range deletions {
			if leads(p) { // only a leader is told the offsets
				d.unheard = w.countDeletion(known, p, d)
			}
			w.uncounted.add(p, d)
		}
	}
}

// countDeletion returns the groups that are still unheard.
func (w *Watcher) countDeletion(known readers, p *replica.Partition, d deletion) []groupSet {
	skips := p.Log.Skips()
	// The log is gone, and a single offset is usually a transaction marker.
	behind := slices.DeleteFunc(slices.Clone(known.byPartition[p]), func(r reader) bool {
		return !slices.Contains(d.unheard, r.group.set) || skips.Count(r.Offset, d.below) <= 1
	})
	w.addLosses(p, behind, d.below, func(r reader) int64 { return max(r.Offset, d.from) })
	return slices.DeleteFunc(slices.Clone(d.unheard), func(s groupSet) bool { return !slices.Contains(known.unheard, s) })
}
