package replica

import (
	"context"
	"slices"
	"sync"
	"time"

	"gregor/internal/syserr"
	"gregor/log/logdir"
)

// A full disk can keep a replica from being created, opened or deleted, and can take its log offline. The log
// directories open such a log again when there is room. The Manager then puts the replica back into service, and repeats
// the creations and deletions.

// fullDiskRetry is the pause between two attempts.
const fullDiskRetry = time.Second

// stoppedByFullDisk reports whether the local replica is offline because its disk was full.
func (p *Partition) stoppedByFullDisk() bool {
	return syserr.NoSpace(p.Err) || p.Log != nil && syserr.NoSpace(p.Log.Err())
}

// LogsChanged says that a log has gone offline or was opened again. It needs no lock and does not block.
func (m *Manager) LogsChanged() {
	select {
	case m.logsChanged <- struct{}{}:
	default:
	}
}

// RecoverFromFullDisks starts a goroutine that does so until stop is called. notifyController must make the controller
// send this broker all its partitions again, and must not block.
func (m *Manager) RecoverFromFullDisks(notifyController func()) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			resumed, waiting := m.resumeReplicas(ctx)
			deleted, undeleted := m.repeatDeletions()
			if resumed || deleted {
				notifyController()
			}
			var retry <-chan time.Time
			if waiting || undeleted {
				retry = time.After(fullDiskRetry)
			}
			select {
			case <-ctx.Done():
			case <-m.logsChanged:
			case <-retry:
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// resumeReplicas reports whether any replica has got a log, and whether another attempt is needed.
func (m *Manager) resumeReplicas(ctx context.Context) (resumed, waiting bool) {
	for _, t := range m.catalog.Unsorted() {
		if ctx.Err() == nil && slices.ContainsFunc(t.Partitions(), (*Partition).stoppedByFullDisk) {
			some, more := m.resumeTopic(t)
			resumed, waiting = resumed || some, waiting || more
		}
	}
	return resumed, waiting
}

// resumeTopic is resumeReplicas for one topic. It takes the topic's lock.
func (m *Manager) resumeTopic(t *Topic) (resumed, waiting bool) {
	defer m.locks.Lock(t.Name)()
	if m.catalog.ByName(t.Name) != t || t.Deleted() {
		return false, false
	}
	c := &change{topic: t, partitions: slices.Clone(t.Partitions())}
	for _, p := range t.Partitions() {
		if !m.mayResume(p) {
			continue
		}
		l := *p.Leadership()
		if l.Replicated() && l.Leader == m.nodeID && p.Log != nil {
			// Followers may have records that the new log lacks, so it must not lead under the same epoch.
			waiting = true
			continue
		}
		l.AppliedEpoch = NoEpoch                   // the controller may repeat its last decision
		l.IsLeader = l.IsLeader && !l.Replicated() // a replica that has others waits for that decision
		l.follow = false
		next := m.newPartition(t, p.Index, &l)
		if m.openEach([]*Partition{next}); syserr.NoSpace(next.Err) {
			waiting = true
			break
		}
		m.Deactivate(p)
		c.partitions[p.Index], c.local = next, append(c.local, next)
	}
	if len(c.local) > 0 {
		m.publish(c)
		m.logger.Info("replicas that were offline because the disk was full are tried again",
			"topic", t.Name, "partitions", len(c.local))
	}
	return len(c.local) > 0, waiting
}

// mayResume reports whether a replica that a full disk has stopped has a usable log again, or is yet to be created.
func (m *Manager) mayResume(p *Partition) bool {
	l := p.Leadership()
	if !p.stoppedByFullDisk() || l.Deleting || !slices.Contains(l.Replicas, m.nodeID) || m.checkNotLost(p, true) != nil {
		return false
	}
	dir, found := m.dirs.Get(p.ID())
	if !found {
		return p.Log == nil
	}
	return dir.Log() != nil && dir.Log().Err() == nil
}

// deleteLater remembers the logs that a full disk has kept from being deleted.
func (m *Manager) deleteLater(logs []logdir.TopicPartition) {
	for _, tp := range logs {
		if dir, ok := m.dirs.Get(tp); ok {
			m.undeleted.Store(tp, dir.TopicID())
		}
	}
	m.LogsChanged()
}

// repeatDeletions reports whether any log of deleteLater is gone now, and whether any is left.
func (m *Manager) repeatDeletions() (deleted, waiting bool) {
	m.undeleted.Range(func(key, topicID any) bool {
		tp := key.(logdir.TopicPartition)
		defer m.locks.Lock(tp.Topic)()
		t := m.catalog.ByName(tp.Topic)
		assignedAgain := t != nil && t.Partition(tp.Partition) != nil && t.Partition(tp.Partition).IsLocal()
		if dir, ok := m.dirs.Get(tp); ok && dir.TopicID() == topicID && !assignedAgain {
			if waiting = syserr.NoSpace(m.DeleteLogs([]logdir.TopicPartition{tp})); waiting {
				return false
			}
			deleted = true
		}
		m.undeleted.Delete(tp)
		return true
	})
	return deleted, waiting
}
