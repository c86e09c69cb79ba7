package restore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/meta"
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
		return p.errIncomplete()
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

// inheritCounters keeps a restore of the past from giving out the ids and epochs again that were used after it.
func (p *plan) inheritCounters(ctx context.Context) error {
	if p.At.IsZero() {
		return nil
	}
	newest, skipped, err := backup.Load(ctx, p.store)
	if err != nil {
		return err
	}
	if skipped != nil {
		p.notef("Warning: the newest backup cannot be read, so logins and rights that were taken away after %s come back.",
			moment(newest.Time))
	}
	p.newest, p.present = newest.Summary, newest.At()
	p.noteEnds(newest)
	if err := p.noteNewerTopics(newest); err != nil {
		return err
	}
	if err := p.inheritProtection(newest); err != nil {
		return err
	}
	p.keepRevocations(newest)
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
			"add --accept-missing; if the cluster still runs, it stores the records of a missing object again when you "+
			"run gregor backup verify", err)
	}
	if err == nil && total > 0 {
		p.Progress(step, steps, steps)
	}
	return err
}
