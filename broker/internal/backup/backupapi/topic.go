package backupapi

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/replication/lostend"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/protocol"
)

// topicReader reads each partition of a topic twice. The first pass verifies it and finds the aborted transactions,
// before anything is created.
type topicReader struct {
	*task
	asked       protocol.BackupTask
	showsConfig bool
	brokers     int
	backups     *backup.Service
	settings    *config.Server

	topic      protocol.BackupTopic
	partitions []*partitionReader
	faulty     map[extents.Pack]bool // nil until a pack cannot be read

	// These are nil unless the topic gets its old name.
	reached   *backup.Reached
	positions *positions
}

func (r *topicReader) verify(ctx context.Context) error {
	b, skipped, err := backup.LoadAt(ctx, r.store, r.asked.At)
	r.backups.ReportDamage(ctx, append(skipped, err)...)
	if err != nil {
		return err
	}
	for _, err := range skipped {
		r.topic.Missing = append(r.topic.Missing, fmt.Sprintf("a newer moment cannot be restored: %v", err))
	}
	if err := r.describe(b); err != nil {
		return err
	}
	if err := r.plan(ctx, b); err != nil {
		return err
	}
	for _, p := range r.partitions {
		if err := r.readAroundGaps(ctx, b, p); err != nil {
			return fmt.Errorf("partition %s: %w; put that object back, or try another moment", p.plan.Partition, err)
		}
	}
	if err := r.findWhole(ctx, b); err != nil {
		return err
	}
	if r.asked.As == r.asked.Topic {
		if r.reached, err = b.ReachedBy(ctx, r.store, r.asked.Topic); err != nil {
			return err
		}
		r.positions = r.readPositions(ctx, b)
	}
	return r.emit(ctx, protocol.BackupResult{Topic: &r.topic})
}

func (r *topicReader) describe(b *backup.Backup) error {
	name := r.asked.Topic
	topics, err := b.Tree.Topics()
	if err != nil {
		return err
	}
	keys, err := b.Tree.Config(meta.TopicConfigPath(name))
	node, existed := topics[name]
	switch {
	case err != nil:
		return err
	case b.Moment == nil:
		return errors.New("that backup is not continuous, and can only be restored whole, as with --read-only; " +
			"for later moments, set gregor.backup.scope=all")
	case !existed:
		return fmt.Errorf("there was no topic %q at %s; if it was deleted, name an earlier time with --at", name,
			backup.FormatTime(b.At()))
	case backup.OptedOut(name, keys):
		return fmt.Errorf("topic %q had gregor.backup.enable=false at %s; name another time with --at", name,
			backup.FormatTime(b.At()))
	}
	r.topic.Moment = b.At()
	r.topic.Replicas = int16(max(1, min(len(node.Replicas[0])-len(node.Removing[0]), r.brokers)))
	r.topic.Partitions = make([]protocol.BackupPartition, len(node.Replicas))
	if r.showsConfig {
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			r.topic.Settings = append(r.topic.Settings, key+"="+keys[key])
		}
	}
	return nil
}

func (r *topicReader) plan(ctx context.Context, b *backup.Backup) error {
	behind := map[int32]bool{}
	for _, p := range b.Moment.Behind {
		if p.Topic == r.asked.Topic {
			behind[p.Index] = true
			r.topic.Missing = append(r.topic.Missing, describeBehind(p))
		}
	}
	for _, p := range b.Tiered {
		if p.Topic != r.asked.Topic || p.Index < 0 || int(p.Index) >= len(r.topic.Partitions) {
			continue
		}
		plan, gap, err := planPartition(ctx, r.store, b, p)
		if err != nil {
			return fmt.Errorf("partition %s: %w", p.Partition, err)
		}
		if gap != "" {
			r.topic.Missing = append(r.topic.Missing, gap)
		}
		reader := &partitionReader{task: r.task, plan: plan}
		if !behind[p.Index] { // otherwise its open transactions may be earlier ones
			reader.committing = b.Moment.Committing
		}
		r.partitions = append(r.partitions, reader)
		r.topic.Partitions[p.Index] = protocol.BackupPartition{Start: plan.Start, End: plan.End}
		r.total.Add(2 * (plan.End - plan.Start))
	}
	return nil
}

// nextOffset returns that of the first new record in a partition of a topic that gets its old name.
func (r *topicReader) nextOffset(partition int32) int64 {
	return lostend.Beyond(r.reached.Ends[partition])
}
