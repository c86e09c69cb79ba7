package sharecoord

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/internal/invariants"
)

// When a partition has grown well beyond its live state, every share-partition in it is written as a snapshot, and
// once those are committed the log start moves up to them. Followers adopt it. Kafka prunes by the clock; going by size
// bounds a load however busy the groups are, and writes nothing while they are idle.
//
// Every suffix of the log that includes the snapshots yields the same state, so a crash may lose the new log start.

const (
	// pruneMin is the least size that is worth pruning, in bytes.
	pruneMin = 1 << 20
	// pruneRatio is how large a partition may grow, as a multiple of its size after pruning.
	pruneRatio = 3
)

// grow counts an append, and starts to prune the log if that is due.
func (p *shard) grow(bytes int64) {
	if p.size.Add(bytes) < p.pruneAt.Load() || p.foreign.Load() || !p.pruning.CompareAndSwap(false, true) {
		return
	}
	p.c.Go(func(ctx context.Context) {
		defer p.pruning.Store(false)
		p.SupervisePrune(ctx, p.prune)
		// Also after a failure, so that the snapshots of one attempt do not set off the next.
		p.pruneAt.Store(max(minPruned(), pruneRatio*p.size.Load()))
	})
}

func (p *shard) prune(ctx context.Context) error {
	if p.Err() != nil {
		return nil // what is not loaded yet would be lost
	}
	// A share-partition that is not among the slots has its first record after start, or a committed tombstone.
	start, obsolete := p.Partition.Log.EndOffset(), p.size.Load()
	slots := p.Slots()
	results := make(chan *kerr.Error, len(slots))
	to := receiver(func(r sharestate.Reply) { results <- r.Err })
	for _, s := range slots {
		p.Event(s.Key, func(m *sharestate.Machine, at sharestate.Instant) sharestate.Effects {
			return m.Handle(at, to, sharestate.Request{Op: sharestate.OpSnapshot})
		})
	}
	for range slots {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-results:
			if err != nil {
				return err
			}
		}
	}
	if err := p.PruneBelow(ctx, start); err != nil {
		return err
	}
	p.size.Add(-obsolete)
	return nil
}

func minPruned() int64 { return invariants.Threshold[int64]("share-state-pruning", pruneMin, 2<<10) }
