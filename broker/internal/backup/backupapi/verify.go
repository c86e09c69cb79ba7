package backupapi

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/backup/seed"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/protocol"
)

const maxFaults = 1000

// verifier looks for the objects of one moment.
type verifier struct {
	*task
	backup  *backup.Backup
	verdict protocol.BackupVerdict
	faulty  []extents.Pack
}

func (s *Service) answerVerify(ctx context.Context, req api.Request, asked protocol.BackupTask) (protocol.BackupProgress, error) {
	if err := req.Check(api.Alter, api.Cluster()); err != nil {
		return protocol.BackupProgress{}, err
	}
	return s.poll(ctx, asked, api.Cluster(), func(ctx context.Context, t *task) error {
		b, skipped, err := backup.LoadAt(ctx, t.store, asked.At)
		if err != nil {
			s.config.Backups.ReportDamage(ctx, err)
			return err
		}
		v := &verifier{task: t, backup: b, verdict: protocol.BackupVerdict{Moment: b.At(), Partitions: len(b.Tiered)}}
		for _, err := range skipped {
			v.faultf("a newer moment cannot be restored: %v", err)
		}
		if err := v.checkPacks(ctx); err != nil {
			return err
		}
		s.config.Backups.ReportDamage(ctx, skipped...)
		if len(v.faulty) > 0 {
			s.config.Backups.Repair(ctx, v.faulty...)
		}
		t.total.Store(int64(len(b.Tiered)))
		for _, p := range b.Tiered {
			if err := v.checkSegments(ctx, p); err != nil {
				return fmt.Errorf("partition %s: %w", p.Partition, err)
			}
			t.done.Add(1)
		}
		return t.emit(ctx, protocol.BackupResult{Verdict: &v.verdict})
	})
}

func (v *verifier) faultf(format string, args ...any) {
	v.verdict.FaultCount++
	if len(v.verdict.Faults) < maxFaults {
		v.verdict.Faults = append(v.verdict.Faults, fmt.Sprintf(format, args...))
	}
}

func (v *verifier) addFault(f *layout.Fault) {
	state, fix := f.Describe()
	v.faultf("%s is %s; %s", f.Key, state, fix)
}

func (v *verifier) checkPacks(ctx context.Context) error {
	if v.backup.Moment == nil {
		return nil
	}
	for _, p := range v.backup.Moment.Behind {
		v.faultf("%s", describeBehind(p))
	}
	expected := v.backup.Partitions.ExpectPacks()
	v.verdict.Objects += len(expected)
	keys := slices.Sorted(maps.Keys(expected))
	if len(keys) == 0 {
		return nil
	}
	// As for segments, the oldest object is read in any case, and all are if that one is archived.
	if !errors.Is(expected[keys[0]].Probe(ctx, v.store), objectstore.ErrArchived) {
		for o, err := range v.store.List(ctx, extents.Prefix) {
			if err == nil {
				err = expected.Found(ctx, v.store, o)
			}
			if err != nil {
				return err
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(expected)) {
		if err := expected[key].Probe(ctx, v.store); isFault(err) {
			v.faulty = append(v.faulty, expected[key])
			v.addFault(&layout.Fault{Key: key, Err: err})
		} else if err != nil {
			return err
		}
	}
	return nil
}

func isFault(err error) bool {
	return errors.Is(err, objectstore.ErrNotFound) || errors.Is(err, objectstore.ErrDamaged)
}

func (v *verifier) checkSegments(ctx context.Context, p backup.Tiered) error {
	plan, gap, err := planPartition(ctx, v.store, v.backup, p)
	if isFault(err) {
		v.faultf("partition %s: %v", p.Partition, err)
		return nil
	}
	if err != nil {
		return err
	}
	if gap != "" {
		v.faultf("%s; gregor cluster scrub names the objects", gap)
	}
	var names []layout.Name
	for _, m := range plan.Segments {
		names = append(names, m.Segment.Name)
		v.verdict.Objects += len(m.Segment.Keys())
	}
	faults, err := layout.Verify(ctx, v.store, names)
	for i, f := range faults {
		// Without a continuous backup, the oldest segments may have expired since they were listed.
		if expired := plan.Stored == nil && f.Segment == names[i] && errors.Is(f.Err, objectstore.ErrNotFound); !expired {
			v.addFault(f)
		}
	}
	return err
}

func describeBehind(p backup.Partition) string {
	return fmt.Sprintf("partition %s was behind at that moment, so its newest records are missing", p)
}

// planPartition returns what a restore would find of a partition, and a clause that names the offsets which it lacks.
func planPartition(
	ctx context.Context, store objectstore.Store, b *backup.Backup, p backup.Tiered,
) (plan *seed.Plan, gap string, _ error) {
	plan = &seed.Plan{Partition: p.Partition, Start: p.LogStart}
	if stored, found := b.Partitions[p.Partition]; found && !stored.Excluded {
		plan.Stored = &stored
	}
	var copies []*layout.Manifest
	if plan.Stored == nil || plan.Stored.Tiered {
		id, err := controller.ParseID(p.TopicID)
		if err == nil {
			copies, err = seed.Copies(ctx, store, layout.Name{Topic: p.Topic, TopicID: id, Partition: p.Index})
		}
		if err != nil {
			return nil, "", err
		}
	}
	if err := plan.Choose(ctx, store, slices.Clone(copies)); err != nil {
		return nil, "", err
	}
	// Only a continuous backup keeps segments from expiring. Otherwise it takes an older one to prove a gap.
	older := func(m *layout.Manifest) bool {
		return p.LogStart <= m.Segment.EndOffset && m.Segment.EndOffset < plan.Start
	}
	const lacks = "partition %s cannot be restored from offset %d to %d, because a tiered segment is missing"
	switch {
	case plan.Start > p.LogStart && (plan.Stored != nil || slices.ContainsFunc(copies, older)):
		gap = fmt.Sprintf(lacks, p.Partition, p.LogStart, plan.Start-1)
	case plan.End < p.LocalStart:
		gap = fmt.Sprintf(lacks, p.Partition, plan.End, p.LocalStart-1)
	}
	return plan, gap, nil
}
