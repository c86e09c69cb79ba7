package replica

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/files/osfile"
	"gregor/log/logdir"
)

// Stop asks to stop one replica.
type Stop struct {
	logdir.TopicPartition
	// Epoch is the leader epoch of the decision, NoEpoch or EpochDeleting.
	Epoch int32
	// Delete also deletes the log, even if the catalog does not have the partition.
	Delete bool
}

// StopReplicas stops replicas, with one sync for all deletions. It returns the result of each.
func (m *Manager) StopReplicas(stops []Stop) []error {
	errs := make([]error, len(stops))
	var logs []logdir.TopicPartition
	for i, s := range stops {
		var p *Partition
		if t := m.catalog.ByName(s.Topic); t != nil {
			p = t.Partition(s.Partition)
		}
		if p != nil {
			if errs[i] = m.checkStop(p, s.Epoch); errs[i] != nil {
				continue
			}
			if s.Epoch == EpochDeleting {
				p.Topic.deleted.Store(true)
			}
			m.Deactivate(p)
		}
		if s.Delete && m.hasOwnDirectory(s.TopicPartition) {
			logs = append(logs, s.TopicPartition)
			if p != nil {
				m.detachLog(p)
			}
		} else if s.Delete && p != nil && p.stoppedForNow() {
			m.detachLog(p) // it must not be created any more
		}
	}
	if err := m.DeleteLogs(logs); err != nil {
		// Any of the deletions may not be durable, so all of them fail.
		m.logger.Error("partitions cannot be removed", "partitions", len(logs), "error", err)
		m.DeleteLater(logs, err)
		for i, s := range stops {
			if s.Delete && errs[i] == nil {
				errs[i] = fmt.Errorf("removing partition %s: %w: %w", s.TopicPartition, kerr.KafkaStorageError, err)
			}
		}
	}
	return errs
}

func (m *Manager) checkStop(p *Partition, epoch int32) error {
	// A full disk must not keep a replica from being deleted, which makes room. Nor must files that are gone already.
	full := p.stoppedForNow() && m.checkNotLost(p, true) == nil
	switch applied := p.Leadership().AppliedEpoch; {
	case errors.Is(p.Err, ErrOtherTopic), errors.Is(p.Err, errHeld) && epoch == EpochDeleting:
		return nil // there is no replica
	case p.Err != nil && !full:
		return p.StorageError()
	case p.Log != nil && p.Log.Err() != nil && !full && !osfile.Vanished(p.Log.Err()):
		return p.Log.Err()
	case epoch != NoEpoch && epoch != EpochDeleting && epoch < applied:
		return fmt.Errorf("partition %s: leader epoch %d is older than %d: %w",
			p.ID(), epoch, applied, kerr.FencedLeaderEpoch)
	}
	return nil
}

// hasOwnDirectory reports whether a partition has a directory that is not known to be that of an earlier topic.
func (m *Manager) hasOwnDirectory(tp logdir.TopicPartition) bool {
	m.mu.Lock()
	id, foreign := m.foreign[tp]
	m.mu.Unlock()
	dir, ok := m.dirs.Get(tp)
	return ok && (!foreign || id != dir.TopicID())
}

// detachLog replaces a partition with one that has no local replica, because Log is read without a lock.
func (m *Manager) detachLog(p *Partition) {
	l := *p.Leadership()
	l.AppliedEpoch = NoEpoch
	c := &change{topic: p.Topic, partitions: slices.Clone(p.Topic.Partitions())}
	c.partitions[p.Index] = m.newPartition(p.Topic, p.Index, &l)
	m.publish(c)
}

// MarkDeleting takes the leaders from partitions of a topic that is being deleted, and removes the topic with the last
// of them. Their logs stay until StopReplicas.
func (m *Manager) MarkDeleting(name string, partitions []int32) {
	t := m.catalog.ByName(name)
	if t == nil {
		return
	}
	for _, n := range partitions {
		if p := t.Partition(n); p != nil {
			l := *p.Leadership()
			l.Leader, l.IsLeader, l.Deleting = NoLeader, false, true
			m.SetLeadership(p, &l)
		}
	}
	remains := func(p *Partition) bool {
		l := p.Leadership()
		return !l.Deleting && l.Epoch != NoEpoch // the controller never mentions a partition without an epoch
	}
	if !slices.ContainsFunc(t.Partitions(), remains) {
		m.Delete(t)
	}
}
