package groupcoord

import (
	"context"
	"fmt"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/internal/invariants"
)

// The log cleaner compacts __consumer_offsets like any topic, but not its active segment of up to 100 MiB, which every
// start would have to read for just a few groups. So when a partition has grown well beyond its live records, the
// coordinator appends them again and, once they are committed, moves the log start up to them. That keeps the next load
// short even before the segments below are deleted. Followers copy the rewrite and adopt the leader's log start.
//
// Every suffix of the log that includes such a rewrite yields the same groups, so it does no harm if a crash loses the
// new log start. A partition with records of transactions or newer versions is left alone.

const (
	// compactMin is the least growth that is worth a rewrite, in bytes.
	compactMin = 16 << 20
	// compactRatio is how large a partition may grow, as a multiple of its live bytes.
	compactRatio = 3
	// compactBatch is the approximate size of the batches of a rewrite, in bytes.
	compactBatch = 64 << 10
)

func (p *shard) requestCompaction() {
	if p.foreign.Load() || p.grown.Load() < minCompacted() || !p.compacting.CompareAndSwap(false, true) {
		return
	}
	// Each shard has its own goroutine, because the wait for a partition's followers can be long.
	p.c.Go(func(ctx context.Context) {
		defer p.compacting.Store(false)
		p.SupervisePrune(ctx, p.compact)
	})
}

// compact rewrites the live records and moves the log start to them.
func (p *shard) compact(ctx context.Context) error {
	if p.Err() != nil {
		return nil // groups that are not loaded yet would be lost; a later append asks again
	}
	start, size := p.Partition.Log.EndOffset(), int64(0)
	for _, s := range p.Slots() {
		n, err := p.rewrite(s)
		if err != nil {
			return err
		}
		size += n
	}
	if p.foreign.Load() {
		return nil // a transaction began meanwhile, and its offsets were not rewritten
	}
	if err := p.PruneBelow(ctx, start); err != nil {
		return err
	}
	p.grown.Store(size)
	p.compactAt.Store(max(minCompacted(), compactRatio*size))
	return nil
}

// rewrite appends a group's records again. It returns their size. The group stays locked, so that no newer record
// can come before them in the log.
func (p *shard) rewrite(s *slot) (size int64, err error) {
	if !s.Acquire() {
		return 0, nil
	}
	defer s.Release()
	if p.foreign.Load() { // the rewritten offsets would override those that a transaction has yet to commit
		return 0, nil
	}
	if s.Machine().failedSeq != 0 {
		return 0, fmt.Errorf("a write of group %q has just failed", s.Key) // its memory is not what the log says
	}
	var records []group.Record
	pending := 0
	flush := func() {
		if err != nil || len(records) == 0 {
			return
		}
		if _, err = p.appendRecords(records, s.Machine().epochTime); err == nil {
			size += int64(pending)
		}
		records, pending = records[:0], 0
	}
	for r := range s.Machine().snapshot {
		records = append(records, r)
		pending += len(r.Key) + len(r.Value)
		if pending >= invariants.Threshold("group-compaction", compactBatch, 256) {
			flush()
		}
	}
	flush()
	return size, err
}

func minCompacted() int64 { return invariants.Threshold[int64]("group-compaction", compactMin, 2<<10) }
