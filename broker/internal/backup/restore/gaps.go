package restore

import (
	"context"
	"fmt"
	"slices"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/backup/seed"
)

// inspection names the intact extents of a partition, so that the second plan need not read them again.
type inspection struct {
	backup.Partition
	extents.Span
	bytes int64
}

// leaveOutMissing takes the packs that the bucket has lost out of the partitions, whose segments have been chosen.
func (p *plan) leaveOutMissing(ctx context.Context, missing map[extents.Pack]bool) (err error) {
	if len(missing) == 0 {
		return nil
	}
	var damaged []*partition
	for _, t := range p.topics {
		compacted := seed.IsCompacted(p.backup.Tree, t.name, p.Settings)
		for _, part := range t.partitions {
			if part.gaps = part.FindGaps(missing, compacted); part.gaps != nil {
				damaged = append(damaged, part)
			}
		}
	}
	if len(damaged) == 0 {
		return nil
	}
	if p.whole, err = p.backup.WholeBefore(ctx, p.store, "", missing); err != nil {
		return err
	}
	if err := p.findTransactions(ctx, damaged); err != nil {
		return err
	}
	for _, part := range damaged {
		part.gaps.Apply()
		l := part.Stored
		p.notef("%s.", part.gaps.Describe())
		if name := part.Partition.String(); !slices.Contains(p.incomplete, name) {
			p.incomplete = append(p.incomplete, name)
		}
		p.backup.Partitions[part.Partition] = *l
		p.backup.Moment.Behind = append(p.backup.Moment.Behind, part.Partition) // for a restore that follows this one
		part.old.LogStart, part.old.LocalStart, part.exact = l.Start, l.From, false
	}
	if p.whole.IsZero() {
		p.notef("No earlier moment was found that is whole.")
	} else {
		p.notef("The newest moment that is whole is --at %s.", backup.FormatTime(p.whole))
	}
	return nil
}

func (p *plan) findTransactions(ctx context.Context, damaged []*partition) error {
	var targets []extents.Target
	unknown := map[inspection]*seed.Gaps{}
	for _, part := range damaged {
		target := part.gaps.Inspect()
		if len(target.Extents) == 0 {
			continue
		}
		key := inspection{part.Partition, target.Extents.Span(), target.Extents.Bytes()}
		if found, known := p.transactional[key]; known {
			part.gaps.Transactional = found
		} else {
			targets, unknown[key] = append(targets, target), part.gaps
		}
	}
	if err := p.download(ctx, "Reading partitions with gaps (MiB)", targets); err != nil {
		return err
	}
	if p.transactional == nil {
		p.transactional = map[inspection]bool{}
	}
	for key, gaps := range unknown {
		p.transactional[key] = gaps.Transactional
	}
	return nil
}

// errIncomplete refuses a restore for which the bucket lacks objects.
func (p *plan) errIncomplete() error {
	advice := "add --accept-missing to restore what the report shows"
	if !p.whole.IsZero() {
		advice += ", or --at " + backup.FormatTime(p.whole) + " for the newest moment that is whole"
	}
	return fmt.Errorf("the bucket lacks segments or other objects of %s; bring them back or let a copy of the bucket "+
		"finish; if they have expired since the backup or are lost, %s", listed(p.incomplete), advice)
}

// describeTransactions replaces the promise that transactions are whole if records are missing. A lost object may have
// had one partition's whole share of a transaction, so what is left cannot prove that none is torn.
func (p *plan) describeTransactions(whole string) string {
	lacking := slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.incomplete, p.behind))))
	if p.backup.Moment == nil || len(lacking) == 0 {
		return whole
	}
	return "open transactions are aborted, and committed ones may be incomplete if they wrote to " + listed(lacking)
}
