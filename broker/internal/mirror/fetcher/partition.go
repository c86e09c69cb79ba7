package fetcher

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/replication/fetchclient"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/invariants"
	"gregor/internal/protocol/mirrorapi"
	"gregor/log"
)

// partition is a mirror partition under one local leader epoch and one state of its topic.
type partition struct {
	*replica.Partition
	state  link.Topic
	epoch  int32
	writer *log.MirrorWriter
	router *router // nil unless it is being copied
	ended  atomic.Bool
	totals *totals

	// These belong to the goroutine that has the partition.
	retry      fetchclient.Backoff
	due        time.Time // of the next attempt
	mustCommit int64     // nothing more is fetched until the replicas are here
	beyondEnd  bool      // the last attempt found that the source ends below this log

	mu sync.Mutex
	status
}

// totals are shared by the partitions of a topic, so that metrics do not fall when one of them moves away.
type totals struct{ bytes, skipped atomic.Int64 }

// status is what reports say about a partition.
type status struct {
	progress
	confirmed, verified bool
	needsEpoch          bool // the log was cut under this leader epoch
	reason, failure     string
	stopped             *log.Stopped
	throttledUntil      int64 // the end of the last pause that a quota of the source has asked for, in Unix milliseconds
}

var errNeedsEpoch = errors.New("waiting for the controller to raise the leader epoch")

// failure is an error after which copying must not go on.
type failure struct{ error }

func failf(format string, args ...any) error { return failure{fmt.Errorf(format, args...)} }

// openPartition returns nil if the leadership or the state has changed again, of which the manager will be told.
func openPartition(local *replica.Partition, state link.Topic, previous *partition) *partition {
	epoch := local.LeaderEpoch()
	writer, err := local.Log.OpenMirror(epoch)
	if err != nil {
		return nil
	}
	p := &partition{Partition: local, state: state, epoch: epoch, writer: writer}
	p.sourceStart, p.sourceEnd = -1, -1
	if previous != nil {
		previous.update(func(s *status) {
			p.progress = s.progress
			p.needsEpoch = s.needsEpoch && previous.epoch == epoch
		})
	}
	if state.State == mirrorapi.Stopping {
		p.progress.stop(time.Now().UnixMilli())
	}
	p.detach()
	return p
}

func (p *partition) update(change func(*status)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(&p.status)
}

func (p *partition) setReason(err error) { p.update(func(s *status) { s.reason = err.Error() }) }

// confirm notes that the state was current after this broker had become the leader.
func (p *partition) confirm() {
	p.ConfirmMirror(p.epoch)
	last := p.readLastTimestamp()
	p.update(func(s *status) {
		s.confirmed, s.reason = true, ""
		s.lastTimestamp = max(s.lastTimestamp, last)
	})
}

// readLastTimestamp gives a new leader a lag even if it never reaches the source. It returns 0 if there is no batch.
func (p *partition) readLastTimestamp() int64 {
	// The slice is empty after an error.
	slice, _ := p.Log.Fetch(log.FetchRequest{Offset: p.Log.EndOffset() - 1, Limit: log.ToLogEnd, MinOne: true})
	defer slice.Release()
	for header := range slice.Headers() {
		if written, known := slice.Modified(); known {
			return min(header.MaxTimestamp, written) // the producer's clock may have been ahead
		}
		return header.MaxTimestamp
	}
	return 0
}

// stop cuts the log at its point, and appends the markers that end the mirror. Reports tell when they are committed, or
// that they need another leader epoch.
func (m *Manager) stop(p *partition, at point) error {
	if invariants.Enabled {
		p.assertMayWrite(mirrorapi.Stopping)
	}
	if ready, err := m.cut(p); !ready {
		p.setReason(cmp.Or(err, errNeedsEpoch))
		return err
	}
	stopped, err := p.writer.Stop(log.StopOptions{
		ID: p.Topic.ID, StoresFork: p.state.StoresForks, Committed: p.committed(at),
	})
	if err != nil {
		p.setReason(fmt.Errorf("cannot append the markers that end the mirror: %w", err))
		return err
	}
	if invariants.Enabled {
		p.assertStopped(stopped)
	}
	p.update(func(s *status) { s.stopped = &stopped })
	return nil
}

func (p *partition) hasOpenTransaction() bool {
	if stable := p.Log.LastStable(); stable == p.Log.EndOffset() && stable > p.Log.StartOffset() {
		return false
	}
	return len(p.Log.OpenTransactions()) > 0
}

func topicNames(partitions iter.Seq[*partition]) []string {
	names := map[string]struct{}{}
	for p := range partitions {
		names[p.Topic.Name] = struct{}{}
	}
	return slices.Collect(maps.Keys(names))
}
