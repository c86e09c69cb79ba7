package recordview

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sort"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/wholelog"
	"gregor/broker/internal/storage/committed"
)

// A turn is short at first, so that a recent match in any partition is found soon. It grows while the partition has no
// match, so that a long search is not slowed down by changing partitions.
const (
	firstTurnBytes = 256 << 10
	turnGrowth     = 8
)

// turn limits how far a partition is read before the scan looks at the others again.
type turn struct {
	end    int64 // of scan.scanned
	rival  int64 // a match that ranks after it ends the turn, because another partition may have a newer one
	least  int   // but not before the turn has this many matches
	paused bool  // a limit of the turn or of the step has left a batch unread
}

func wholeTurn() turn { return turn{end: math.MaxInt64, rival: math.MaxInt64} }

// pending is a partition that may have more matches for this step.
type pending struct {
	log       wholelog.Log
	at        *progress
	lastRank  int64 // of its last match
	frontier  int64 // the best rank that its next match can have, as far as the next batch tells
	turnBytes int64
	least     int // see turn
}

// mergePartitions searches all partitions backward in time together: the one whose unread part is the newest has the
// next turn. If the step ends early, it keeps only the matches that no partition can precede any more, and returns the
// rank up to which that is so. A partition is read only a little beyond a match that has to wait, so little is read
// twice.
func (s *scan) mergePartitions(t *replica.Topic, partitions []progress) (frontier *int64, unordered bool) {
	all := s.openAll(t, partitions)
	queue := slices.Clone(all)
	for len(queue) > 0 && !s.exhausted && s.selected.admits(queue[0].frontier) {
		p := queue[0]
		queue = queue[1:]
		limits := turn{end: s.scanned + p.turnBytes, rival: math.MaxInt64, least: p.least}
		if len(queue) > 0 {
			limits.rival = queue[0].frontier
		}
		s.takeTurn(p.log, p.at, p.lastRank, limits)
		if !s.turn.paused || p.at.Code != 0 {
			continue // it is at its start, has failed, or has nothing more that fits into the page
		}
		p.lastRank, p.turnBytes = s.lastRank, min(p.turnBytes*turnGrowth, maxScanBytes)
		if p.lastRank > limits.rival {
			// Partitions whose matches alternate would change at every batch, and each change reads a new window.
			p.turnBytes, p.least = firstTurnBytes, min(max(2*p.least, 1), s.limit()/(2*len(all)))
		}
		p.frontier = s.frontierOf(p)
		place := sort.Search(len(queue), func(i int) bool { return queue[i].frontier > p.frontier })
		queue = slices.Insert(queue, place, p)
	}
	if !s.exhausted || len(queue) == 0 {
		return nil, s.isOutOfOrder(all, s.selected.cutoff)
	}
	if s.standsStill(partitions, queue[0].frontier) {
		return nil, true
	}
	s.selected.dropAfter(queue[0].frontier)
	reached := queue[0].frontier
	if s.selected.full() {
		reached = min(reached, *s.selected.cutoff)
	}
	return &queue[0].frontier, s.isOutOfOrder(all, &reached)
}

// orderSlackMs is how far timestamps may be out of order without a word. Those of several producers always are.
const orderSlackMs = 1000

// isOutOfOrder reports whether an older timestamp in a partition holds back a newer one: that of a selected match, or
// that of a record which is left to later steps although this one has reached an older rank. The partitions have been
// read to their starts if reached is nil.
func (s *scan) isOutOfOrder(partitions []*pending, reached *int64) bool {
	for i := range s.selected.records {
		if r := &s.selected.records[i]; r.Rank-s.selected.rank(r.Timestamp, bestRank) > orderSlackMs {
			return true
		}
	}
	if reached == nil || *reached <= orderSlackMs {
		return false
	}
	newer := math.MaxInt64 - (*reached - orderSlackMs) + 1
	return slices.ContainsFunc(partitions, func(p *pending) bool {
		next := max(p.at.Next, s.selected.dropped[p.at.Partition])
		if next <= p.at.Readable.From {
			return false
		}
		first, err := committed.Since(p.log.Log, newer, s.Isolation) // only locally, because a store would be slow
		return err == nil && first < next
	})
}

// openAll returns the partitions that have something to search, the newest first.
func (s *scan) openAll(t *replica.Topic, partitions []progress) (queue []*pending) {
	for i, from := range s.Partitions {
		at := &partitions[i]
		l, ok := s.openPartition(t, from, at)
		if !ok || at.Next <= at.Readable.From {
			continue
		}
		p := &pending{log: l, at: at, lastRank: bestRank, frontier: bestRank, turnBytes: firstTurnBytes}
		// The first step reads no headers in advance, because one turn is all that most partitions need.
		if from.Offset != atEnd && !s.Count {
			p.frontier = s.frontierOf(p)
		}
		queue = append(queue, p)
	}
	slices.SortStableFunc(queue, func(a, b *pending) int { return cmp.Compare(a.frontier, b.frontier) })
	return queue
}

func (s *scan) frontierOf(p *pending) int64 {
	newest, ok := committed.BatchTime(p.log, p.at.Next-1)
	if !ok {
		return p.lastRank
	}
	return s.selected.rank(newest, p.lastRank)
}

// standsStill reports whether the next step would be the same as this one, if the matches after frontier had to wait.
// That happens if a quota leaves a step less than one batch of each partition.
func (s *scan) standsStill(partitions []progress, frontier int64) bool {
	records := s.selected.records
	if len(records) == 0 || records[0].Rank <= frontier {
		return false
	}
	resumeAt := Cursor{}
	maps.Copy(resumeAt, s.selected.dropped)
	for _, r := range slices.Backward(records) {
		resumeAt[r.Partition] = r.Offset + 1
	}
	for i, p := range partitions {
		next, waits := resumeAt[p.Partition]
		if !waits {
			next = p.Next
		}
		if p.Opened && next != s.Partitions[i].Offset {
			return false
		}
	}
	return true
}
