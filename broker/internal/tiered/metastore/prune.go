package metastore

import (
	"context"

	"gregor/broker/internal/tiered/segments"
	"gregor/internal/invariants"
)

// Kafka's records have no keys, so the topic cannot be compacted. Instead, when most of a partition is about segments
// that are gone, the records of the others are written again, and the log start moves up to them. A crash may cut that
// short or lose the new log start, because repeated records change nothing.

const (
	// pruneMin is the least number of records that is worth pruning.
	pruneMin = 4096
	// pruneRatio is how many records a partition may have for each segment, which needs two.
	pruneRatio = 6
	// pruneBatch is about the number of records in one batch.
	pruneBatch = 256
)

// pruneIfDue follows an append. The caller holds mu.
func (p *shard) pruneIfDue(end int64) {
	if p.pruning || end < p.pruneAt {
		return
	}
	p.pruneAt = end + minPruned()/4
	live := len(p.entries)
	for _, e := range p.entries {
		live += e.latest.Len()
	}
	if end-p.Partition.Log.StartOffset() < max(minPruned(), pruneRatio*int64(live)) {
		return
	}
	p.pruning = true
	p.store.runtime.Go(func(ctx context.Context) {
		p.SupervisePrune(ctx, p.prune)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.pruning, p.pruneAt = false, p.Partition.Log.EndOffset()+minPruned()/4
	})
}

func (p *shard) prune(ctx context.Context) error {
	start, err := p.rewrite()
	if err != nil {
		return err
	}
	return p.PruneBelow(ctx, start)
}

// rewrite appends the whole state, and returns where it begins in the log.
func (p *shard) rewrite() (start int64, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	start = p.Partition.Log.EndOffset()
	var pending []segments.Record
	for _, e := range p.entries {
		for group := range e.latest.Records() {
			if len(pending) >= pruneBatch {
				if _, err := p.write(pending); err != nil {
					return 0, err
				}
				pending = pending[:0]
			}
			for _, r := range group {
				pending = append(pending, p.store.stamp(r, p.Partition.Leadership().Leader))
			}
		}
	}
	if len(pending) > 0 {
		_, err = p.write(pending)
	}
	return start, err
}

func minPruned() int64 { return invariants.Threshold[int64]("remote-metadata-pruning", pruneMin, 8) }
