package log

import (
	"math"
	"slices"
	"sync"
	"time"

	"gregor/internal/invariants"
)

// trustMs is how long batches are trusted after they were written or verified. Until then their pages are almost
// certainly in the cache. Later they may come from the disk, with any damage that it has done.
const trustMs = 60_000

// untrustedEnd returns the position below which the batches of s need a check, unless s.checked has them. Readers let
// the trust expire, so that appends pay nothing for it.
func (s *segment) untrustedEnd() int64 {
	now := time.Since(s.log.opened).Milliseconds()
	if now-s.trustedSince.Load() >= invariants.Threshold[int64]("offset-trust", trustMs, 0) {
		s.trustedFrom.Store(s.size.Load())
		s.checked.clear()
		s.trustedSince.Store(now) // last, so that other readers do not rely on the old positions
	}
	return max(s.inherited, s.trustedFrom.Load())
}

// distrust makes the next read of s let the trust expire.
func (s *segment) distrust() { s.trustedSince.Store(math.MinInt64 / 2) }

// BeforeOldRecords reports whether the records that follow the slice in its segment are too old to be sent unverified.
func (s *Slice) BeforeOldRecords() bool {
	return s.seg != nil && s.Pos+int64(s.Size) < s.seg.untrustedEnd()
}

// checkedRange is a run of batches with valid checksums, whose offsets fit those of their neighbours.
type checkedRange struct {
	from, to int64         // positions
	last     verifiedBatch // the one that ends at to, with which a check can resume
}

// maxCheckedRanges is the number of places in one segment at which readers can be without displacing each other.
const maxCheckedRanges = 8

// checkedRanges is what the readers of a segment have verified. No two ranges touch.
type checkedRanges struct {
	mu  sync.Mutex     // a leaf, which is not held during a check
	all []checkedRange // the least recently extended first
}

// at returns the range that has the batch at pos, or ends before it.
func (c *checkedRanges) at(pos int64) (_ checkedRange, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.all {
		if r.from <= pos && pos <= r.to {
			return r, true
		}
	}
	return checkedRange{}, false
}

// add merges a range with those that it touches. Forgetting a range only repeats a check.
func (c *checkedRanges) add(added checkedRange) {
	c.mu.Lock()
	defer c.mu.Unlock()
	kept := c.all[:0]
	for _, r := range c.all {
		if r.to < added.from || added.to < r.from {
			kept = append(kept, r)
			continue
		}
		added.from = min(added.from, r.from)
		if r.to > added.to {
			added.to, added.last = r.to, r.last
		}
	}
	if len(kept) == maxCheckedRanges {
		kept = slices.Delete(kept, 0, 1)
	}
	c.all = append(kept, added)
}

func (c *checkedRanges) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = c.all[:0]
}
