package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"gregor/broker/internal/tiered/backup"
	"gregor/broker/internal/tiered/extents"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/meta"
)

// readMoment gives each partition its log in a continuous backup.
func (p *plan) readMoment() error {
	m := p.backup.Moment
	if m == nil {
		return nil
	}
	behind := map[backup.Partition]bool{}
	for _, id := range m.Behind {
		behind[id] = true
		p.behind = append(p.behind, id.String())
	}
	for _, t := range p.topics {
		t.continuous = !backup.OptedOut(t.name, t.config)
		for _, part := range t.partitions {
			l, found := p.backup.Partitions[part.Partition]
			if !found || l.Excluded {
				continue
			}
			part.Stored, part.exact = &l, !behind[part.Partition]
			t.tiered = t.tiered || l.Tiered
		}
	}
	if p.behind != nil {
		p.notef("This moment has older records, or none, of %s. Transactions and offsets may not agree with them.",
			listed(p.behind))
	}
	return nil
}

// checkComplete refuses a restore that lacks what the user may expect.
func (p *plan) checkComplete() error {
	switch {
	case p.AcceptMissing:
	case len(p.incomplete) > 0:
		return fmt.Errorf("the bucket lacks segments of %s; bring them back or let a copy of the bucket finish; if "+
			"they have expired since the backup or are lost, add --accept-missing to restore what the report shows",
			listed(p.incomplete))
	case p.fellBack && (p.backup.Moment != nil || p.starting):
		return fmt.Errorf("the backups after %s are damaged; bring their objects back, or add --accept-missing to "+
			"restore that moment", moment(p.backup.Time))
	case len(p.behind) > 0:
		advice := "add --accept-missing to restore it anyway"
		if whole := p.backup.Moment.Whole.Taken; !whole.IsZero() {
			advice += ", or --at " + backup.FormatTime(whole) + " for the last consistent moment"
		}
		return fmt.Errorf("the backup of %s was behind at this moment; %s", listed(p.behind), advice)
	}
	return nil
}

// committing returns the producers whose open transactions in a partition are committed. In an older state of the
// partition, the same producer may have another transaction open.
func (p *plan) committing(part *partition) []int64 {
	if !part.exact {
		return nil
	}
	return p.backup.Moment.Committing
}

// dropMissing shortens a log to its first extents that are in the bucket and follow each other. Skipping a gap could
// join two transactions, or bring a deleted key back.
func (p *plan) dropMissing(part *partition, missing map[extents.Pack]bool) {
	isMissing := func(e extents.Extent) bool { return missing[e.Pack] }
	l := part.Stored
	if l == nil || !slices.ContainsFunc(l.Extents, isMissing) {
		return
	}
	first, had := l.Extents[slices.IndexFunc(l.Extents, isMissing)], l.Span
	for len(l.Extents) > 0 && isMissing(l.Extents[0]) && l.Start == l.From {
		l.Start, l.From, l.Extents = l.Extents[0].To, l.Extents[0].To, l.Extents[1:]
	}
	if i := slices.IndexFunc(l.Extents, isMissing); i >= 0 {
		l.To, l.Extents = max(l.From, l.Extents[i].From), l.Extents[:i]
	}
	p.notef("%s gets only %d of its offsets from %d to %d: %s is missing, short or archived.",
		part.Partition, l.To-l.From, had.From, had.To-1, first.Pack.Key())
	p.incomplete = append(p.incomplete, part.Partition.String())
	p.backup.Partitions[part.Partition] = *l
	p.backup.Moment.Behind = append(p.backup.Moment.Behind, part.Partition) // for a restore that follows this one
	part.old.LogStart, part.old.LocalStart, part.exact = l.Start, l.From, false
}

// inheritCounters keeps a restore of the past from giving out the ids and epochs again that were used after it.
func (p *plan) inheritCounters(ctx context.Context) error {
	if p.At.IsZero() {
		return nil
	}
	newest, _, err := backup.Load(ctx, p.store)
	if err != nil {
		return err
	}
	p.newest, p.present = newest.Summary, newest.At()
	if err := p.inheritBackupSettings(newest.Tree); err != nil {
		return err
	}
	for path, data := range newest.Tree {
		if path == meta.ProducerIDBlockPath || strings.HasPrefix(path, backup.RetiredSchemaIDsNode+"/") {
			p.backup.Tree[path] = data
		}
	}
	for _, part := range p.partitions() {
		if data := newest.Tree[meta.PartitionStatePath(part.Topic, part.Index)]; len(data) > 0 {
			state, err := meta.DecodePartitionState(data)
			if err != nil {
				return fmt.Errorf("partition %s: %w", part.Partition, err)
			}
			part.epoch = max(part.epoch, state.LeaderEpoch)
		}
	}
	return nil
}

// download shows its progress in MiB.
func (p *plan) download(ctx context.Context, step string, targets []extents.Target) error {
	var mu sync.Mutex
	var done, total int64
	for _, t := range targets {
		total += t.Extents.Bytes()
	}
	steps := int(total>>20) + 1
	err := extents.Download(ctx, p.store, targets, func(bytes int64) {
		mu.Lock()
		defer mu.Unlock()
		done += bytes
		p.Progress(step, int(done>>20), steps)
	})
	if errors.Is(err, objectstore.ErrDamaged) || errors.Is(err, objectstore.ErrNotFound) {
		return fmt.Errorf("%w; bring that object back, choose another moment with --at, or move the object away and "+
			"add --accept-missing", err)
	}
	if err == nil && total > 0 {
		p.Progress(step, steps, steps)
	}
	return err
}
