package metastore

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/tiered/segments"
	"gregor/log/batch"
)

// shard is a partition of the internal topic while this broker leads it.
type shard struct {
	*coordinator.Log
	store *Store

	mu      sync.Mutex
	entries map[segments.Partition]*entry
	pruneAt int64 // the log end offset at which to consider pruning
	pruning bool
}

// entry is the state of one tiered partition.
type entry struct {
	table             *segments.Table
	latest, committed *segments.Set
}

func (s *Store) newShard(l *coordinator.Log) *shard {
	return &shard{Log: l, store: s, entries: map[segments.Partition]*entry{}}
}

// Load implements coordinator.Loadable. A record that cannot be read fails it, since it may be the only trace of a segment.
func (p *shard) Load(_ context.Context, stop func() bool) (count int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, err = p.Replay(stop, func(_ *batch.Header, stored *batch.Record) error {
		r, err := segments.Decode(stored.Value)
		if err == nil {
			p.apply(r, stored.Offset+1)
		}
		return err
	})
	for _, e := range p.entries {
		e.latest = e.table.Set()
		e.committed = e.latest
		count += e.latest.Len()
	}
	return count, err
}

// Unload implements coordinator.Loadable. The entries go with the shard.
func (*shard) Unload() {}

// entryOf returns the entry of a partition, or an empty one that is not kept. The caller holds mu.
func (p *shard) entryOf(key segments.Partition) *entry {
	e := p.entries[key]
	if e == nil {
		table := segments.NewTable(key)
		return &entry{table, table.Set(), table.Set()}
	}
	if e.committed != e.latest && p.IsCommitted(e.latest.Version) {
		e.committed = e.latest
	}
	return e
}

func (p *shard) apply(r segments.Record, version int64) {
	if r.Kind == segments.KindPartition && r.Deletion == segments.DeletionFinished {
		delete(p.entries, r.Partition)
		return
	}
	e := p.entryOf(r.Partition)
	e.table.Apply(r, version)
	p.entries[r.Partition] = e
}

// read returns the committed state of a partition.
func (p *shard) read(key segments.Partition) *segments.Set {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.entryOf(key).committed
}

// change appends records of one partition if its state admits them, and returns the next version.
func (p *shard) change(epoch int32, version int64, records []segments.Record) (int64, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.entryOf(records[0].Partition).latest.Admit(epoch, version); err != nil {
		return 0, err
	}
	return p.record(records)
}

// record appends and applies records of one partition. The caller holds mu.
func (p *shard) record(records []segments.Record) (end int64, err error) {
	if end, err = p.write(records); err != nil {
		return 0, err
	}
	for _, r := range records {
		p.apply(r, end)
	}
	if e := p.entries[records[0].Partition]; e != nil {
		e.latest = e.table.Set()
	}
	p.pruneIfDue(end)
	return end, nil
}

// write appends records as one batch, and returns the offset after them. The caller holds mu.
func (p *shard) write(records []segments.Record) (end int64, err error) {
	values := make([]coordinator.Record, len(records))
	for i, r := range records {
		values[i].Value = r.Encode()
	}
	a, _, err := coordinator.Append(p.Log, batch.Options{}, values)
	return a.LastOffset + 1, err
}

// await returns when the log is committed and on the disk up to end.
func (p *shard) await(ctx context.Context, end int64) error {
	if !p.AwaitCommitted(end, func() bool { return ctx.Err() != nil }) {
		return kerr.CoordinatorNotAvailable
	}
	if p.Partition.Topic.Config().FlushMessages > 1 { // a topic that Apache Kafka has created follows the broker's default
		return p.Partition.Log.Flush()
	}
	return nil
}
