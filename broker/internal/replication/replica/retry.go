package replica

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/internal/files/osfile"
	"gregor/log/logdir"
)

// An error that passes, such as a full disk, can keep a replica from being created, opened or deleted, and can take its
// log offline. The log directories open such a log again when they can. The Manager then puts the replica back into
// service, and repeats the creations and deletions.

// retryInterval is the pause between two attempts.
const retryInterval = time.Second

// isOffline reports whether this broker has a replica that it cannot use.
func (p *Partition) isOffline() bool { return p.Err != nil || p.Log != nil && p.Log.Err() != nil }

// stoppedForNow reports whether the local replica is offline for a reason that says nothing against its disk.
func (p *Partition) stoppedForNow() bool {
	return osfile.Transient(p.Err) || p.Log != nil && osfile.Transient(p.Log.Err())
}

// LogsChanged says that a log has gone offline or was opened again. It needs no lock and does not block.
func (m *Manager) LogsChanged() {
	select {
	case m.logsChanged <- struct{}{}:
	default:
	}
}

// RetryFailures starts a goroutine that does so until stop is called. notifyController must make the controller send
// this broker all its partitions again, and must not block.
func (m *Manager) RetryFailures(supervisor *jobs.Supervisor, notifyController func()) (stop func()) {
	job := supervisor.Job(jobs.Spec{
		Symptom: "deleted topics are not cleaned up yet",
		Fix:     "deleting needs a little room, so remove some other files from a full disk; otherwise " + jobs.FixDisk,
	})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			end := job.Begin()
			err := m.retryTombstones(ctx)
			resumed, waiting := m.resumeReplicas(ctx) // replicas that stay offline are a problem of their own
			deleted, undeleted := m.repeatDeletions()
			end()
			err = cmp.Or(err, undeleted)
			if ctx.Err() == nil {
				job.Report(err)
			}
			if resumed || deleted {
				notifyController()
			}
			var retry <-chan time.Time
			if waiting || err != nil {
				retry = time.After(retryInterval)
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

// retryTombstones leaves out a directory that is offline, which causes another attempt when it is opened.
func (m *Manager) retryTombstones(ctx context.Context) error {
	if !m.tombstonesDue.Load() {
		return nil
	}
	return m.RemoveDeletedTopics(ctx)
}

// resumeReplicas reports whether any replica has got a log, and whether another attempt is needed.
func (m *Manager) resumeReplicas(ctx context.Context) (resumed, waiting bool) {
	for _, t := range m.catalog.Unsorted() {
		if ctx.Err() == nil && (t.growing.Load() || slices.ContainsFunc(t.Partitions(), (*Partition).isOffline)) {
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
	waiting = m.FinishGrow(t) != nil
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
		if m.openEach([]*Partition{next}); next.Err != nil {
			if waiting = true; osfile.Transient(next.Err) {
				break // the others would fail too
			}
			continue
		}
		m.Deactivate(p)
		c.partitions[p.Index], c.local = next, append(c.local, next)
	}
	if len(c.local) > 0 {
		m.publish(c)
		m.logger.Info("replicas that were offline can be used again", "topic", t.Name, "partitions", len(c.local))
	}
	return len(c.local) > 0, waiting
}

// mayResume reports whether an offline replica has a usable log again, or is yet to be created.
func (m *Manager) mayResume(p *Partition) bool {
	l := p.Leadership()
	if !p.isOffline() || l.Deleting || !slices.Contains(l.Replicas, m.nodeID) || m.checkNotLost(p, true) != nil {
		return false
	}
	dir, found := m.dirs.Get(p.ID())
	if !found {
		return p.Log == nil
	}
	return dir.Log() != nil && dir.Log().Err() == nil && SameID(dir.TopicID(), p.Topic.ID)
}

// DeleteLater schedules another attempt to delete logs if DeleteLogs failed with a temporary error, such as ENOSPC.
func (m *Manager) DeleteLater(logs []logdir.TopicPartition, err error) {
	if !osfile.Transient(err) {
		return
	}
	for _, tp := range logs {
		if dir, ok := m.dirs.Get(tp); ok {
			m.undeleted.Store(tp, dir.TopicID())
		}
	}
	m.LogsChanged()
}

// repeatDeletions reports whether any log of DeleteLater is gone now, and why any is left.
func (m *Manager) repeatDeletions() (deleted bool, failure error) {
	m.undeleted.Range(func(key, topicID any) bool {
		tp := key.(logdir.TopicPartition)
		defer m.locks.Lock(tp.Topic)()
		t := m.catalog.ByName(tp.Topic)
		assignedAgain := t != nil && t.Partition(tp.Partition) != nil && t.Partition(tp.Partition).IsLocal()
		if dir, ok := m.dirs.Get(tp); ok && dir.TopicID() == topicID && !assignedAgain {
			if err := m.DeleteLogs([]logdir.TopicPartition{tp}); osfile.Transient(err) {
				failure = err
				return false
			}
			deleted = true
		}
		m.undeleted.Delete(tp)
		return true
	})
	return deleted, failure
}
