package membership

import (
	"context"
	"errors"
	"slices"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// elect makes this broker the controller if there is none, and starts or ends the controller's work accordingly.
func (m *Member) elect(ctx context.Context) error {
	if err := m.stayRegistered(ctx); err != nil { // an unregistered controller would lead nothing
		return err
	}
	holder, err := m.deposeIfUnfit(ctx)
	if err != nil {
		return err
	}
	if holder != m.nodeID {
		m.control.Resign()
	}
	if err := m.control.CheckSeat(ctx); err != nil && !errors.Is(err, controller.ErrNotController) {
		return err
	}
	if !m.control.Seated() && !m.abstains(holder) {
		if holder, err = m.control.Elect(ctx); err != nil {
			return err
		}
	}
	if epoch, active := m.active.Epoch(); active && epoch != m.control.Epoch() {
		m.active.Deactivate()
		if holder != m.nodeID {
			m.logger.Info("another broker is the controller", "controller", holder)
		}
	}
	m.cluster.Update(func(s *cluster.Snapshot) { s.Controller = holder })
	if !m.control.Seated() {
		return m.dropDeletedTopics(ctx)
	}
	if _, active := m.active.Epoch(); active {
		return nil
	}
	defer m.events.Notify(removedReplicasEvent)
	return m.active.Activate(ctx)
}

// dropDeletedTopics removes the topics that were deleted before the controller knew of this broker's registration. The
// controller will not mention them again, and every topic that it has mentioned was in the tree.
func (m *Member) dropDeletedTopics(ctx context.Context) error {
	if m.control.Seated() {
		return nil
	}
	names := m.replicas.Locks().Busy() // a request of the previous controller may be adding them
	for _, t := range m.replicas.Catalog().All() {
		names = append(names, t.Name)
	}
	names, err := m.missingTopics(ctx, names)
	if err != nil {
		return err
	}
	names, unlock := m.replicas.Locks().TryLock(names, deletedTopicsEvent, m.events.Notify)
	defer unlock()
	if names, err = m.missingTopics(ctx, names); err != nil { // they may have been created again before the lock
		return err
	}
	if len(names) > 0 {
		if err := m.ledger.CheckCurrent(ctx); err != nil {
			return err // the metadata may be from before their creation
		}
	}
	for _, name := range names {
		t := m.replicas.Catalog().ByName(name)
		if t != nil && !slices.ContainsFunc(t.Partitions(), (*replica.Partition).IsLocal) {
			m.replicas.Delete(t)
		}
	}
	return nil
}

// missingTopics returns those of the names that the tree does not have.
func (m *Member) missingTopics(ctx context.Context, names []string) ([]string, error) {
	if len(names) == 0 {
		return nil, nil
	}
	if err := m.control.SameCluster(ctx); err != nil {
		return nil, err // an emptied ZooKeeper must not cost the committed offsets
	}
	if err := m.tree.Sync(ctx); err != nil {
		return nil, err
	}
	stored, err := m.tree.Children(ctx, meta.TopicsPath)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(names, func(name string) bool {
		_, found := slices.BinarySearch(stored, name)
		return found
	}), nil
}
