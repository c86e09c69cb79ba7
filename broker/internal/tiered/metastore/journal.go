package metastore

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/tiered/segments"
)

var errOutdated = errors.New("the coordinator has an older state than this broker has seen")

// Journal reads and writes the records of one tiered partition. It is safe for concurrent use.
type Journal struct {
	store     *Store
	partition segments.Partition
	known     atomic.Pointer[segments.Known]

	mu    sync.Mutex
	table *segments.Table // empty while the coordinator is on this broker, whose Sets are used as they are
}

// Open returns the journal of a partition, which is not loaded yet. It needs no closing.
func (s *Store) Open(p segments.Partition) *Journal {
	j := &Journal{store: s, partition: p, table: segments.NewTable(p)}
	j.known.Store(new(segments.Known))
	return j
}

// Known does not block.
func (j *Journal) Known() segments.Known { return *j.known.Load() }

// Load returns the coordinator's current state. After an error it returns the last known one, or nil.
func (j *Journal) Load(ctx context.Context) (*segments.Set, error) {
	j.store.Refresh(ctx, []*Journal{j})
	known := j.Known()
	return known.Set, known.Err
}

// publish records the outcome of a read. The caller holds mu.
func (j *Journal) publish(set *segments.Set, err error) {
	known := j.Known()
	if err == nil && known.Set != nil && set.Version < known.Set.Version {
		err = errOutdated
	}
	if known.Err = unavailable(err); err == nil {
		known.Set, known.At = set, time.Now()
	}
	j.known.Store(&known)
}

func (j *Journal) fail(err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.publish(nil, err)
}

// readHere takes the state from the coordinator on this broker.
func (j *Journal) readHere() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.table = segments.NewTable(j.partition)
	j.publish(j.store.read(j.partition))
}

func (j *Journal) cursor() segments.Cursor {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.table.Cursor()
}

// merge takes another broker's answer to a cursor. It reports false if the journal has to ask again.
func (j *Journal) merge(asked segments.Cursor, answer readResult) (done bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if answer.Error != "" {
		j.publish(nil, errors.New(answer.Error))
		return true
	}
	if j.table.Cursor() != asked { // a concurrent read came first
		return false
	}
	complete, err := j.table.Merge(answer.Delta)
	if done = complete || err != nil; done {
		j.publish(j.table.Set(), err)
	}
	return done
}
