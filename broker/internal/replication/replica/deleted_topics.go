package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
	"gregor/log/logdir"
)

// A broker gets a tombstone for each deleted topic, since it may have been away, or keep a copy. It looks for them at
// its start, when its tombstones or its logs change, and before it takes on another topic of the same name.

// UseTombstones makes the broker act on its tombstones in the metadata of a cluster. It must be called before Open.
func (m *Manager) UseTombstones(tree meta.Tree) { m.tombstones = tree }

// TombstonesChanged has RemoveDeletedTopics called soon. It needs no lock and does not block.
func (m *Manager) TombstonesChanged() {
	m.tombstonesDue.Store(true)
	m.LogsChanged()
}

// RemoveDeletedTopics deletes what this broker has of the topics that it has tombstones for, and then the tombstones.
// It takes the topics' locks.
func (m *Manager) RemoveDeletedTopics(ctx context.Context) (err error) {
	if m.tombstones == nil {
		return nil
	}
	m.tombstonesDue.Store(false)
	pending := false
	defer func() {
		if pending || err != nil {
			m.tombstonesDue.Store(true)
		}
	}()
	all, err := metanode.Tombstones(ctx, m.tombstones, m.nodeID)
	if err != nil || len(all) == 0 {
		return err
	}
	complete := m.dirs.Offline() == nil // an offline directory may have more
	names := make([]string, len(all))
	for i, t := range all {
		names[i] = t.Topic
	}
	unlock := m.locks.Lock(names...)
	unreadable, err := m.bury(ctx, all)
	unlock()
	if pending = !complete || len(unreadable) > 0; err != nil || !complete {
		return err
	}
	return controller.InParallel(len(all), func(i int) error {
		if unreadable[all[i].Topic] {
			return nil
		}
		if err := all[i].Remove(ctx, m.tombstones, m.nodeID); err != nil {
			return fmt.Errorf("%w: %w", errNotRemoved, err) // tried again, and no reason to end the start
		}
		return nil
	})
}

// RemoveReplaced deletes what this broker has of deleted topics whose names the updates use again. It reads the
// metadata only if something is in the way. An error means that it could not be read.
func (m *Manager) RemoveReplaced(ctx context.Context, updates []Update) error {
	if m.tombstones == nil {
		return nil
	}
	replaced := map[string]bool{}
	for i := range updates {
		if m.isInTheWay(&updates[i]) {
			replaced[updates[i].Name] = true
		}
	}
	if len(replaced) == 0 {
		return nil
	}
	if err := metatree.Sync(ctx, m.tombstones); err != nil {
		return fmt.Errorf("looking for deleted topics: %w", err)
	}
	all, err := metanode.Tombstones(ctx, m.tombstones, m.nodeID)
	if err != nil {
		return err
	}
	_, err = m.bury(ctx, slices.DeleteFunc(all, func(t metanode.Tombstone) bool { return !replaced[t.Topic] }))
	if errors.Is(err, errNotRemoved) {
		m.TombstonesChanged() // the new replicas are offline until that succeeds
		return nil
	}
	return err
}

// withoutBuried leaves out updates that were on their way while their topic was deleted. Its tombstone may be gone, and
// then nothing would delete the topic again.
func (m *Manager) withoutBuried(ctx context.Context, updates []Update) ([]Update, error) {
	buried := func(u Update) bool {
		_, ok := m.buried.Load(u.ID)
		return ok
	}
	if !slices.ContainsFunc(updates, buried) {
		return updates, nil
	}
	for _, u := range updates {
		if !buried(u) {
			continue
		}
		revoked, err := metanode.Tombstone{Topic: u.Name, ID: u.ID}.Revoked(ctx, m.tombstones)
		if err != nil {
			return nil, fmt.Errorf("reading the deleted topic %s: %w", u.Name, err)
		}
		if revoked {
			m.buried.Delete(u.ID)
		}
	}
	return slices.DeleteFunc(slices.Clone(updates), buried), nil
}

// isInTheWay reports whether the catalog or a directory may belong to another topic than that of an update.
func (m *Manager) isInTheWay(u *Update) bool {
	if u.ID == [16]byte{} {
		return false
	}
	if t := m.catalog.ByName(u.Name); t != nil {
		return !SameID(t.ID, u.ID)
	}
	for n := range u.Partitions {
		if dir, ok := m.dirs.Get(logdir.TopicPartition{Topic: u.Name, Partition: n}); ok && dir.TopicID() != u.ID {
			return true
		}
	}
	return false
}

var errNotRemoved = errors.New("replicas of deleted topics cannot be removed yet")

// bury takes deleted topics out of the catalog and deletes the directories that have their ids, in use or set aside.
// A directory of such a name without an id is only set aside. It returns the topics with a directory that cannot be
// read yet.
func (m *Manager) bury(ctx context.Context, all []metanode.Tombstone) (unreadable map[string]bool, err error) {
	deleted := map[string][][16]byte{}
	var ids [][16]byte
	for _, t := range all {
		revoked, err := t.Revoked(ctx, m.tombstones)
		if err != nil {
			return nil, fmt.Errorf("reading the deleted topic %s: %w", t.Topic, err)
		}
		if !revoked {
			deleted[t.Topic] = append(deleted[t.Topic], t.ID)
			ids = append(ids, t.ID)
			m.buried.Store(t.ID, nil)
		}
	}
	for name, ofName := range deleted {
		if t := m.catalog.ByName(name); t != nil && slices.Contains(ofName, t.ID) {
			t.deleted.Store(true)
			for _, p := range t.Partitions() {
				m.Deactivate(p)
			}
			m.Delete(t)
		}
	}
	unreadable = map[string]bool{}
	var logs []logdir.TopicPartition
	for _, dir := range m.dirs.Partitions() {
		switch tp := dir.ID(); {
		case slices.Contains(deleted[tp.Topic], dir.TopicID()):
			logs = append(logs, tp)
		case deleted[tp.Topic] == nil || dir.TopicID() != [16]byte{} || m.serves(dir):
		case dir.Err() != nil:
			unreadable[tp.Topic] = true
		default:
			err = errors.Join(err, m.setAside(tp))
		}
	}
	if err = errors.Join(err, m.DeleteLogs(logs), m.DeleteCopies(ids)); err != nil {
		return unreadable, fmt.Errorf("%w: %w", errNotRemoved, err)
	}
	if len(logs) > 0 {
		m.logger.Info("replicas of topics that were deleted without this broker are deleted",
			"partitions", len(logs), "first", logs[0].String())
	}
	return unreadable, nil
}

// DeleteCopies deletes the directories that were set aside with records of the deleted topics that have these ids.
func (m *Manager) DeleteCopies(ids [][16]byte) error {
	paths, err := m.dirs.DeleteStrays(func(id [16]byte) bool { return slices.Contains(ids, id) })
	for _, path := range paths {
		m.logger.Info("directory that was set aside is deleted with its topic", "dir", path)
	}
	return err
}

// serves reports whether a partition of the catalog has the log in dir.
func (m *Manager) serves(dir *logdir.Partition) bool {
	t := m.catalog.ByName(dir.ID().Topic)
	if t == nil {
		return false
	}
	p := t.Partition(dir.ID().Partition)
	return p != nil && p.Log != nil
}

// setAside keeps the next topic of the same name from taking a directory without a topic id for its own.
func (m *Manager) setAside(tp logdir.TopicPartition) error {
	path, err := m.dirs.SetAside(tp)
	if err == nil {
		m.logger.Warn("directory has the name of a deleted topic but no topic id, and is set aside; "+
			"gregor repair prints or deletes it", "partition", tp.String(), "dir", path)
	}
	return err
}
