package backupapi

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/backup/seed"
)

// readAroundGaps is the first pass over a partition. It starts again without each pack that cannot be read.
func (r *topicReader) readAroundGaps(ctx context.Context, b *backup.Backup, p *partitionReader) error {
	whole, done := *p.plan, r.done.Load()
	for {
		gaps, err := r.leaveOutFaulty(ctx, b, p, whole)
		if err == nil {
			r.done.Store(done)
			err = p.findAborted(ctx)
		}
		pack, faulty := extents.FaultyPack(err)
		if !faulty || r.faulty[pack] {
			if gaps != nil {
				r.topic.Missing = append(r.topic.Missing, "partition "+gaps.Describe())
				r.topic.Partitions[p.plan.Index].Start = p.plan.Start
			}
			return err
		}
		r.backups.ReportDamage(ctx, err)
		if r.faulty == nil { // one listing spares a new pass for each pack that is missing
			if r.faulty, err = b.Partitions.OfTopic(r.asked.Topic).FindMissing(ctx, r.store); err != nil {
				return err
			}
			r.backups.Repair(ctx, slices.Collect(maps.Keys(r.faulty))...)
		}
		r.faulty[pack] = true
	}
}

// leaveOutFaulty gives p the part of a whole plan that can be restored. It returns nil if that is all.
func (r *topicReader) leaveOutFaulty(
	ctx context.Context, b *backup.Backup, p *partitionReader, whole seed.Plan,
) (*seed.Gaps, error) {
	if whole.Stored == nil || r.faulty == nil {
		return nil, nil
	}
	whole.Stored = new(*whole.Stored)
	gaps := whole.FindGaps(r.faulty, seed.IsCompacted(b.Tree, r.asked.Topic, r.settings))
	if gaps == nil {
		return nil, nil
	}
	if err := extents.Download(ctx, r.store, []extents.Target{gaps.Inspect()}, nil); err != nil {
		return nil, err
	}
	gaps.Apply()
	p.plan, p.committing = &whole, nil // a transaction that is open before a gap may be an earlier one
	return gaps, nil
}

// findWhole tells the user what else to do about packs that cannot be read.
func (r *topicReader) findWhole(ctx context.Context, b *backup.Backup) error {
	if r.faulty == nil {
		return nil
	}
	r.topic.Missing = append(r.topic.Missing, "transactions that wrote to those partitions may be incomplete")
	whole, err := b.WholeBefore(ctx, r.store, r.asked.Topic, r.faulty)
	if !whole.IsZero() {
		r.topic.Missing = append(r.topic.Missing,
			fmt.Sprintf("the newest moment in which the topic is whole is --at %s", backup.FormatTime(whole)))
	}
	return err
}
