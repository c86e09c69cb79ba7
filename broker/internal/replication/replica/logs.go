package replica

import (
	"errors"
	"fmt"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/log/logdir"
)

// ErrOtherTopic means that a partition's directory belongs to another topic of the same name.
var ErrOtherTopic = errors.New("another topic of the same name")

var errHeld = errors.New("its only replica is in no log directory; mount its disk and list it in log.dirs, or run " +
	"gregor repair partitions_lost")

// HoldMissing keeps partitions offline until their logs appear, instead of creating empty ones. It precedes Open.
func (m *Manager) HoldMissing(logs []logdir.Spec) {
	for _, l := range logs {
		m.held.Store(l.TopicPartition, l.TopicID)
	}
}

// checkNotLost returns an error if a log that has existed may be in an offline directory. It must not start empty then.
// Neither must the log of a suspended or held replica.
func (m *Manager) checkNotLost(p *Partition, existed bool) error {
	if err := m.checkNotSuspended(p.ID()); err != nil {
		return err
	}
	if _, found := m.dirs.Get(p.ID()); found {
		return nil
	}
	if existed {
		if err := m.dirs.Offline(); err != nil {
			return err
		}
	}
	if topicID, held := m.held.Load(p.ID()); held && SameID(topicID.([16]byte), p.Topic.ID) {
		return errHeld
	}
	return nil
}

// openLogs gives new partitions their logs. It creates all that are missing, with one sync, or none of them.
func (m *Manager) openLogs(partitions []*Partition) error {
	var specs []logdir.Spec
	var missing []*Partition
	for _, p := range partitions {
		if p.Err != nil {
			continue
		}
		if dir, ok := m.dirs.Get(p.ID()); ok {
			m.attachLog(p, dir)
			continue
		}
		specs = append(specs, logdir.Spec{TopicPartition: p.ID(), TopicID: p.Topic.ID})
		missing = append(missing, p)
	}
	if len(specs) == 0 {
		return nil // without waiting for the directories of other topics
	}
	created, err := m.dirs.Create(specs...)
	if err != nil {
		return fmt.Errorf("making %d partitions: %w", len(specs), err)
	}
	for i, dir := range created {
		m.attachLog(missing[i], dir)
	}
	return nil
}

// openEach is like openLogs, but a log that cannot be created takes only its own partition offline. It returns
// those partitions.
func (m *Manager) openEach(partitions []*Partition) (uncreated []*Partition) {
	err := m.openLogs(partitions)
	for _, p := range partitions {
		switch {
		case p.IsLocal():
		case len(partitions) > 1:
			uncreated = append(uncreated, m.openEach([]*Partition{p})...)
		default:
			p.Err = err
			uncreated = append(uncreated, p)
		}
	}
	return uncreated
}

// attachLog gives a partition the log in dir, unless that holds the data of an earlier topic of the same name.
func (m *Manager) attachLog(p *Partition, dir *logdir.Partition) {
	switch id := dir.TopicID(); {
	case dir.Err() != nil:
		p.Err = dir.Err()
	case !SameID(id, p.Topic.ID):
		p.Err = fmt.Errorf("directory %s belongs to topic id %s, the topic has %s; move it away: %w",
			dir.Dir(), controller.FormatID(id), controller.FormatID(p.Topic.ID), ErrOtherTopic)
		m.mu.Lock()
		m.foreign[p.ID()] = id
		m.mu.Unlock()
		m.logger.Error("partition is offline", "topic", p.Topic.Name, "partition", p.Index, "error", p.Err)
	default:
		p.Log = dir.Log()
		m.RecordTopicID(p, p.Topic.ID)
	}
}

// RecordTopicID writes a topic id beside a log that has none, and reports whether that was needed. The id is missing
// after a crash during the creation, and in directories from before Kafka had topic ids.
func (m *Manager) RecordTopicID(p *Partition, id [16]byte) bool {
	var none [16]byte
	dir, ok := m.dirs.Get(p.ID())
	if id == none || !ok || p.Log == nil || dir.TopicID() != none {
		return false
	}
	if err := m.dirs.SetTopicID(dir, id); err != nil {
		m.logger.Warn("topic id cannot be written", "dir", dir.Dir(), "error", err)
	}
	return true
}

// LogsOf returns the partitions of a topic that have a directory. A directory with another topic id is left out: it was
// never served as this topic, and must not be deleted with it.
func (m *Manager) LogsOf(name string, id [16]byte, partitions int) (logs []logdir.TopicPartition) {
	for n := range int32(partitions) {
		tp := logdir.TopicPartition{Topic: name, Partition: n}
		if dir, ok := m.dirs.Get(tp); ok && SameID(dir.TopicID(), id) {
			logs = append(logs, tp)
		}
	}
	return logs
}

// StrayLogs returns the partitions that have a directory and are not known. It needs no lock.
func (m *Manager) StrayLogs(known func(logdir.TopicPartition) bool) (strays []logdir.TopicPartition) {
	for _, dir := range m.dirs.Partitions() {
		if !known(dir.ID()) {
			strays = append(strays, dir.ID())
		}
	}
	return strays
}

// KnownID implements controller.Config.KnownID from the catalog and the directories. It may be called before Open.
func (m *Manager) KnownID(name string, partitions int) (id [16]byte) {
	if t := m.catalog.ByName(name); t != nil && t.ID != id {
		return t.ID
	}
	if m.dirs == nil {
		return id
	}
	for n := range int32(partitions) {
		if dir, ok := m.dirs.Get(logdir.TopicPartition{Topic: name, Partition: n}); ok {
			return dir.TopicID()
		}
	}
	return id
}

// DeleteLogs closes logs and renames their directories for deletion, with one sync for all. A log that is gone already
// is not an error.
func (m *Manager) DeleteLogs(logs []logdir.TopicPartition) error {
	if len(logs) == 0 {
		return nil
	}
	if err := m.dirs.Delete(logs...); !onlyNotFound(err) {
		return err
	}
	return nil
}

// onlyNotFound reports whether every error joined in err is logdir.ErrNotFound.
func onlyNotFound(err error) bool {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return !slices.ContainsFunc(joined.Unwrap(), func(e error) bool { return !onlyNotFound(e) })
	}
	return errors.Is(err, logdir.ErrNotFound)
}
