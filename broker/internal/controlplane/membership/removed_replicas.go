package membership

import (
	"context"
	"slices"

	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/replica"
	"gregor/log/logdir"
)

// removedReplicasEvent follows each new controller and each new registration.
const removedReplicasEvent = "removed replicas"

// deleteRemovedReplicas deletes the local replicas that a reassignment has removed while this broker was away. No
// controller remembers them beyond its own term, and Kafka's does not even then.
func (m *Member) deleteRemovedReplicas(ctx context.Context) error {
	// Metadata from before a replica came to this broker looks the same as that from after it has left.
	if err := m.ledger.CheckCurrent(ctx); err != nil {
		return err
	}
	busy := m.replicas.Locks().Busy() // a request of the controller may be about to remove them from the catalog
	names, unlock := m.replicas.Locks().TryLock(append(busy, m.unassignedTopics()...), removedReplicasEvent, m.events.Notify)
	defer unlock()
	names = slices.DeleteFunc(m.unassignedTopics(), func(name string) bool { return !slices.Contains(names, name) })
	if len(names) == 0 {
		return nil
	}
	if err := m.control.SameCluster(ctx); err != nil {
		return err
	}
	if err := m.tree.Sync(ctx); err != nil {
		return err
	}
	stored, err := m.control.LoadTopics(ctx, names...)
	if err != nil {
		return err
	}
	var stops []replica.Stop
	for _, t := range stored {
		for _, id := range m.replicas.LogsOf(t.Name, t.ID, len(t.Partitions)) {
			if m.isUnassigned(id) && m.ledger.Known(id) && election.Removed(t.Partitions[id.Partition], m.nodeID) {
				stops = append(stops, replica.Stop{TopicPartition: id, Epoch: replica.NoEpoch, Delete: true})
			}
		}
	}
	for i, err := range m.replicas.StopReplicas(stops) {
		attrs := []any{"topic", stops[i].Topic, "partition", stops[i].Partition}
		if err != nil {
			m.logger.Error("a replica that was moved to other brokers cannot be deleted", append(attrs, "error", err)...)
		} else {
			m.logger.Info("a replica that was moved to other brokers is deleted", attrs...)
		}
	}
	return nil
}

// unassignedTopics returns the topics with a directory for which isUnassigned is true.
func (m *Member) unassignedTopics() (names []string) {
	for _, id := range m.replicas.StrayLogs(func(id logdir.TopicPartition) bool { return !m.isUnassigned(id) }) {
		names = append(names, id.Topic)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// isUnassigned reports whether the catalog has a partition and gives it no replica on this broker.
func (m *Member) isUnassigned(id logdir.TopicPartition) bool {
	t := m.replicas.Catalog().ByName(id.Topic)
	if t == nil || t.Partition(id.Partition) == nil {
		return false
	}
	return !slices.Contains(t.Partition(id.Partition).Leadership().Replicas, m.nodeID)
}
