package restore

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/backup/seed"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config/systemtopic"
	"gregor/log/batch"
)

// replayState turns the logs of the internal topics into their current records, which the later steps edit.
func (p *plan) replayState(ctx context.Context) error {
	var targets []extents.Target
	replays := map[*partition]*replay{}
	for _, part := range p.partitions() {
		if systemtopic.Named(part.Topic) == nil || part.Stored == nil {
			continue
		}
		r := newReplay(part.Topic, part.Start)
		replays[part] = r
		targets = append(targets, extents.Target{Extents: part.Stored.Extents, Write: r.write})
	}
	if err := p.download(ctx, "Reading groups and schemas (MiB)", targets); err != nil {
		return err
	}
	for part, r := range replays {
		p.backup.Logs[part.Partition] = r.records(p.committing(part))
		part.pending = r.pending(p.ongoing)
		if part.Topic != systemtopic.Schemas { // which is not edited, and which others may read by its offsets
			part.Plan = seed.Plan{Partition: part.Partition}
			delete(p.backup.Partitions, part.Partition)
		}
	}
	return nil
}

// ReadState passes the current records of a coordinator's topic in a moment to visit, one partition at a time.
func ReadState(
	ctx context.Context, store objectstore.Store, b *backup.Backup, topic string, visit func([]backup.Record) error,
) (err error) {
	for p, records := range b.Logs {
		if p.Topic == topic {
			err = cmp.Or(err, visit(records))
		}
	}
	for p, l := range b.Partitions.OfTopic(topic) {
		r := newReplay(topic, l.Start)
		if failure := extents.Download(ctx, store, []extents.Target{{Extents: l.Extents, Write: r.write}}, nil); failure != nil {
			err = cmp.Or(err, failure) // the other partitions are still of use
			continue
		}
		var committing []int64
		if !slices.Contains(b.Moment.Behind, p) { // otherwise its open transactions may be earlier ones
			committing = b.Moment.Committing
		}
		err = cmp.Or(err, visit(r.records(committing)))
	}
	return err
}

// replay collects the committed records of a log.
type replay struct {
	start   int64
	keepAll bool
	reader  batch.Reader

	all  []placed           // with keepAll
	last map[string]placed  // otherwise
	open map[int64][]placed // by producer
}

func newReplay(topic string, start int64) *replay {
	r := &replay{start: start, last: map[string]placed{}, open: map[int64][]placed{}}
	r.keepAll = topic == systemtopic.ShareState // an update does not replace the one before
	return r
}

// placed is a record with its offset.
type placed struct {
	backup.Record
	offset int64
}

func (r *replay) write(batches []byte) error {
	for len(batches) > 0 {
		entry, err := batch.ReadEntry(batches)
		var header batch.Header
		if err == nil && entry.Magic == 2 {
			header, err = batch.ReadHeader(batches)
		}
		if err == nil {
			err = r.readBatch(&header, batches[:entry.Size])
		}
		if err != nil {
			return err
		}
		batches = batches[entry.Size:]
	}
	return nil
}

func (r *replay) readBatch(h *batch.Header, stored []byte) error {
	const commitKey = "\x00\x00\x00\x01"
	if err := r.reader.Reset(stored, batch.DefaultMaxDecompressed); err != nil {
		return err
	}
	var in batch.Record
	for r.reader.Next(&in) {
		record := placed{backup.Record{Timestamp: in.Timestamp, Key: bytes.Clone(in.Key), Value: bytes.Clone(in.Value)}, in.Offset}
		switch {
		case in.Offset < r.start:
		case h.Control():
			r.endTransaction(h.ProducerID, string(in.Key) == commitKey)
		case h.Transactional():
			r.open[h.ProducerID] = append(r.open[h.ProducerID], record)
		default:
			r.apply(record)
		}
	}
	return r.reader.Err()
}

func (r *replay) endTransaction(producer int64, commit bool) {
	if commit {
		for _, record := range r.open[producer] {
			r.apply(record)
		}
	}
	delete(r.open, producer)
}

// apply lets the later record in the log win, whichever is committed first.
func (r *replay) apply(record placed) {
	if r.keepAll {
		r.all = append(r.all, record)
	} else if record.offset >= r.last[string(record.Key)].offset {
		r.last[string(record.Key)] = record
	}
}

// records ends the replay, and returns the records in the order of the log.
func (r *replay) records(committing []int64) (records []backup.Record) {
	for _, producer := range committing {
		r.endTransaction(producer, true)
	}
	for _, record := range r.last {
		if record.Value != nil {
			r.all = append(r.all, record)
		}
	}
	slices.SortFunc(r.all, func(a, b placed) int { return cmp.Compare(a.offset, b.offset) })
	for _, record := range r.all {
		records = append(records, record.Record)
	}
	return records
}

// pending returns the records of the given producers that are still open, unless a later record has replaced them.
func (r *replay) pending(producers map[int64]int16) map[int64][]backup.Record {
	records := map[int64][]backup.Record{}
	for producer := range producers {
		for _, record := range r.open[producer] {
			if record.offset >= r.last[string(record.Key)].offset {
				records[producer] = append(records[producer], record.Record)
			}
		}
	}
	return records
}
