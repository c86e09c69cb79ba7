package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/backup/seed"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/protocol/topickey"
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
	return p.fillLogs(ctx, all, created)
}

func (p *plan) fillLogs(ctx context.Context, all []*partition, dirs []*logdir.Partition) error {
	writers, targets := make([]*seed.Writer, len(all)), make([]extents.Target, len(all))
	err := p.inParallel(ctx, "Creating partitions", len(all), func(i int) (err error) {
		dirs[i].Log().SetConfig(p.logConfig(p.topic(all[i].Topic)))
		if writers[i], err = all[i].Begin(dirs[i].Log()); err != nil {
			return fmt.Errorf("partition %s: %w", all[i].Partition, err)
		}
		targets[i] = writers[i].Target()
		return nil
	})
	if err != nil {
		return err
	}
	if err := p.download(ctx, "Downloading records (MiB)", targets); err != nil {
		return err
	}
	segmentRecords := p.segmentRecords(all)
	return p.inParallel(ctx, "Writing partitions", len(all), func(i int) error {
		err := writers[i].Finish()
		if err == nil {
			err = p.finishLog(all[i], dirs[i].Log(), segmentRecords[all[i]])
		}
		if err == nil {
			err = all[i].passLostEnd(dirs[i].Log())
		}
		if err != nil {
			return fmt.Errorf("partition %s: %w", all[i].Partition, err)
		}
		return nil
	})
}

// logConfig gives the segments their usual size, and leaves the sync to the end.
func (p *plan) logConfig(t *topic) log.Config {
	conf, err := p.Settings.Topic(t.config)
	if err != nil { // the broker reports that
		conf = p.Settings.Defaults
	}
	c := replica.LogConfig(conf, p.Settings.ProducerIDExpiration.Milliseconds())
	c.FlushMessages, c.FlushMs = math.MaxInt64, math.MaxInt64
	return c
}

// finishLog appends what the bucket does not have as it is.
func (p *plan) finishLog(part *partition, l *log.Log, segmentRecords []backup.Record) error {
	if err := l.Lead(part.epoch, log.NoLimit); err != nil {
		return err
	}
	switch {
	case part.End == 0:
		if err := appendRecords(l, part.epoch, slices.Concat(p.backup.Logs[part.Partition], segmentRecords)); err != nil {
			return err
		}
		return p.appendPending(part, l)
	case p.topic(part.Topic).keepsProducers():
		return seed.EndTransactions(l, part.epoch, p.committing(part), slices.Collect(maps.Keys(p.ongoing))...)
	}
	return part.forgetProducers(l)
}

// keepsProducers reports whether the logs go on recognizing the batches of the old cluster's producers. Delayed delivery
// relies on that when it repeats its last round.
func (t *topic) keepsProducers() bool { return t.continuous && !t.wasMirror }

// forgetProducers treats the producers as another cluster's, as at the end of a mirror, and aborts their transactions.
func (part *partition) forgetProducers(l *log.Log) error {
	if len(l.Producers()) == 0 {
		return nil
	}
	l.SetMirror(true)
	w, err := l.OpenMirror(part.epoch)
	if err != nil {
		return err
	}
	defer w.Close()
	_, err = w.Stop(log.StopOptions{ID: controller.NewID(), StoresFork: true})
	return err
}

// storeForks tells the brokers where the old cluster's producers end. Forks from the backup may lie above that.
func (t *topic) storeForks() {
	if t.keepsProducers() {
		return
	}
	delete(t.config, topickey.MirrorForks)
	if !slices.ContainsFunc(t.partitions, func(part *partition) bool { return part.End > 0 }) {
		return
	}
	forks := make(log.Forks, len(t.partitions))
	for i, part := range t.partitions {
		forks[i] = log.Fork{Offset: part.End, LeaderEpoch: part.epoch}
	}
	t.config[topickey.MirrorForks] = forks.String()
}

// segmentRecords returns the records of each partition of __remote_log_metadata.
func (p *plan) segmentRecords(all []*partition) map[*partition][]backup.Record {
	records := map[*partition][]backup.Record{}
	metadata := p.topic(replica.RemoteMetadataTopic)
	for _, part := range all {
		id := segments.Partition{Topic: part.Topic, TopicID: p.topic(part.Topic).id, Index: part.Index}
		for _, segment := range p.segmentsOf(part) {
			home := metadata.partition(id.MetadataPartition(len(metadata.partitions)))
			for _, r := range id.History(segment) {
				records[home] = append(records[home], backup.Record{Timestamp: p.made.UnixMilli(), Value: r.Encode()})
			}
		}
	}
	return records
}

// segmentsOf includes those that are given up, which the leader deletes once no moment needs them.
func (p *plan) segmentsOf(part *partition) (all []segments.Segment) {
	if !p.ReadOnly {
		for _, m := range part.givenUp {
			segment := segments.FromManifest(m)
			segment.State = segments.DeleteStarted
			all = append(all, segment)
		}
	}
	for _, m := range part.Segments {
		all = append(all, segments.FromManifest(m))
	}
	return all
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
