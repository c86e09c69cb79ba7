package log

import (
	"maps"
	"math"
	"slices"
	"sync"
	"time"
)

// A purge is the removal of a tombstone or a transaction marker. Any other record that compaction removes has a
// successor in the log, so a replica that misses it reaches the same state. A replica that has the earlier records but
// misses a purged one keeps a deleted key, or a transaction that never ends.

const (
	// purgeHold is how long after its last call of Purged a replica keeps the cleaner from purging ahead of it.
	purgeHold = 5 * time.Minute
	// maxPurgeSteps bounds the history. Merging steps only makes the answers more cautious.
	maxPurgeSteps = 64
)

// purges records what may have been purged from a log. It is not stored, so Open assumes that an earlier process, of
// gregor or of Apache Kafka, has purged everywhere. No other lock is taken while mu is held.
type purges struct {
	mu         sync.Mutex
	generation int64
	steps      []purgeStep // generations ascend and offsets descend
	holds      map[int32]copyPosition
}

type purgeStep struct{ generation, below int64 }

type copyPosition struct {
	offset int64
	at     time.Time
}

// add records a purge below the given offset. publish, which may be nil, makes it visible to readers. Both are one step
// for Purged, so a replica that is told the new generation never reads the old segments.
func (p *purges) add(below int64, publish func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if publish != nil {
		publish()
	}
	if below <= 0 {
		return
	}
	p.generation++
	p.steps = slices.DeleteFunc(p.steps, func(s purgeStep) bool { return s.below <= below })
	p.steps = append(p.steps, purgeStep{p.generation, below})
	if len(p.steps) > maxPurgeSteps {
		p.steps[1].below = p.steps[0].below
		p.steps = slices.Delete(p.steps, 0, 1)
	}
}

// heldFrom returns the lowest offset that a replica is copying now, or math.MaxInt64.
func (p *purges) heldFrom() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.holds, func(_ int32, c copyPosition) bool { return time.Since(c.at) > purgeHold })
	from := int64(math.MaxInt64)
	for _, c := range p.holds {
		from = min(from, c.offset)
	}
	return from
}

// Purged tells a replica that copies this log whether compaction has removed a tombstone or a transaction marker that
// it needs. Every purge after the generation since lies below the returned offset. Generation 0 covers the whole life
// of the log, and the others are valid while the log is open.
//
// For some minutes, Clean then keeps the tombstones and markers from position on, so that a slow copy can finish.
func (l *Log) Purged(replica int32, position, since int64) (below, generation int64) {
	p := &l.purges
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.holds == nil {
		p.holds = map[int32]copyPosition{}
	}
	p.holds[replica] = copyPosition{position, time.Now()}
	if i := slices.IndexFunc(p.steps, func(s purgeStep) bool { return s.generation > since }); i >= 0 {
		below = p.steps[i].below
	}
	return below, p.generation
}

// ExpectCompacted prepares the log for batches that end at the given offset and that the leader may have compacted.
// epochs are the leader's epochs that begin at or before the first of them. The batches cannot show where an epoch
// began if its first records are gone.
func (f *Follower) ExpectCompacted(end int64, epochs []EpochStart) error {
	l := f.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := f.check(); err != nil {
		return err
	}
	l.purges.add(end, nil)
	list := l.epochs()
	for _, e := range epochs {
		list, _ = list.assign(e.Epoch, max(e.Start, l.EndOffset()))
	}
	return l.setEpochs(list)
}
