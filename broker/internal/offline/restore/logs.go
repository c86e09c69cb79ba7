package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/broker/controller"
	"gregor/broker/internal/core/setting"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/backup"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/mirrorlog"
	"gregor/internal/tierlog"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// batchBytes is the size from which a batch of an internal topic gets no further record.
const batchBytes = 64 << 10

// writeLogs creates the log of every partition, in place of what an interrupted restore has left.
func (p *plan) writeLogs(ctx context.Context, metadataDir string) (err error) {
	dirs, err := logdir.OpenSet(logdir.SetOptions{Dirs: p.Settings.LogDirs, MetadataDir: metadataDir, Options: logdir.Options{
		FS: vfs.OS(), BrokerID: p.nodes.self, ClusterID: p.clusterID, Logger: p.Logger,
		CommitLogBytes: -1, FileDeleteDelay: -1,
	}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dirs.Offline(), dirs.Close()) }()
	var left []logdir.TopicPartition
	for _, old := range dirs.Partitions() {
		left = append(left, old.ID())
	}
	if err := dirs.Delete(left...); err != nil {
		return err
	}
	var all []*partition
	var specs []logdir.Spec
	for _, t := range p.topics {
		for _, part := range t.partitions {
			id := logdir.TopicPartition{Topic: t.name, Partition: part.Index}
			all, specs = append(all, part), append(specs, logdir.Spec{TopicPartition: id, TopicID: t.id})
		}
	}
	created, err := dirs.Create(specs...)
	if err != nil {
		return err
	}
	segmentRecords := p.segmentRecords(all)
	return p.inParallel(ctx, "Writing partitions", len(all), func(i int) (err error) {
		if part, l := all[i], created[i].Log(); part.end > 0 {
			err = part.seed(l)
		} else {
			err = appendRecords(l, part.epoch, slices.Concat(p.backup.Logs[part.Partition], segmentRecords[part]))
		}
		if err != nil {
			return fmt.Errorf("partition %s: %w", all[i].Partition, err)
		}
		return nil
	})
}

// seed lets an empty log continue the segments in the bucket.
func (part *partition) seed(l *log.Log) error {
	err := tierlog.Of(l).Seed(tierlog.Seed{
		Start: part.start, Next: part.end, Snapshot: part.snapshot, Epochs: encodeEpochs(epochsOf(part.segments)),
	})
	if err != nil || len(l.Producers()) == 0 {
		return err
	}
	// The producers are another cluster's, as at the end of a mirror: their transactions are aborted, and the log then
	// forgets them.
	role := mirrorlog.RoleOf(l)
	role.Set(true)
	if err := l.Lead(part.epoch, log.NoLimit); err != nil {
		return err
	}
	w, err := role.Open(part.epoch)
	if err != nil {
		return err
	}
	defer w.Close()
	_, err = w.Stop(mirrorlog.StopOptions{ID: controller.NewID(), StoresFork: true})
	return err
}

// storeForks tells the brokers where the old cluster's producers end. Forks from the backup may lie above that.
func (t *topic) storeForks() {
	delete(t.config, setting.MirrorForks.Name)
	if !slices.ContainsFunc(t.partitions, func(part *partition) bool { return part.end > 0 }) {
		return
	}
	forks := make(mirrorlog.Forks, len(t.partitions))
	for i, part := range t.partitions {
		forks[i] = mirrorlog.Fork{Offset: part.end, LeaderEpoch: part.epoch}
	}
	t.config[setting.MirrorForks.Name] = forks.String()
}

// segmentRecords returns the records of each partition of __remote_log_metadata.
func (p *plan) segmentRecords(all []*partition) map[*partition][]backup.Record {
	records := map[*partition][]backup.Record{}
	metadata := p.topic(replica.RemoteMetadataTopic)
	for _, part := range all {
		for _, m := range part.segments {
			id := segments.Partition{Topic: part.Topic, TopicID: m.Segment.TopicID, Index: part.Index}
			home := metadata.partition(id.MetadataPartition(len(metadata.partitions)))
			for _, r := range id.History(segments.FromManifest(m)) {
				records[home] = append(records[home], backup.Record{Timestamp: p.made.UnixMilli(), Value: r.Encode()})
			}
		}
	}
	return records
}

func appendRecords(l *log.Log, epoch int32, records []backup.Record) error {
	var w batch.Builder
	for len(records) > 0 {
		_, err := l.AppendSet(epoch, func(base int64) ([]byte, error) {
			for w.Reset(batch.Options{BaseOffset: base}); len(records) > 0 && w.Size() < batchBytes; records = records[1:] {
				w.Append(records[0].Timestamp, records[0].Key, records[0].Value)
			}
			return w.Finish(nil)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
