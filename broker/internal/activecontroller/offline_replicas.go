package activecontroller

import (
	"slices"

	"gregor/broker/controller"
	"gregor/broker/internal/replica"
	"gregor/broker/peers"
)

// A replica is offline if its broker is live but responds with KAFKA_STORAGE_ERROR, as after the failure of a log
// directory (KIP-112). Its partition gets another leader or none, it leaves the ISR, and all brokers are told. It
// counts again when its broker has restarted.

// offlineFunc returns the offline replicas of a partition.
type offlineFunc func(topic *controller.Topic, partition int32) []int32

// replicaFailure is a replica that a broker has reported under one of its registrations.
type replicaFailure struct {
	topic             string
	partition, broker int32
	brokerEpoch       int64
}

// offline is the offlineFunc of the catalog.
func (t *term) offline(topic *controller.Topic, n int32) []int32 {
	known := t.catalog.ByName(topic.Name)
	if known == nil || !replica.SameID(known.ID, topic.ID) || known.Partition(n) == nil {
		return nil
	}
	return known.Partition(n).Leadership().Offline
}

// nextOffline is offline with the backlog applied, for the event goroutine only.
func (t *term) nextOffline(topic *controller.Topic, n int32) []int32 {
	if w := t.backlog[topic.Name]; w != nil {
		return append(without(t.offline(topic, n), w.reset), w.failed[n]...)
	}
	return t.offline(topic, n)
}

func without(ids, removed []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(removed, id) })
}

// reportFailures passes replicas from a broker's response to the event goroutine.
func (t *term) reportFailures(a *peers.Answer, failed []peers.PartitionError) {
	if len(failed) == 0 {
		return
	}
	t.mu.Lock()
	for _, p := range failed {
		t.failures = append(t.failures, replicaFailure{p.Topic, p.Partition, a.Broker, a.Epoch})
	}
	t.mu.Unlock()
	t.events.Notify(backlogEvent)
}

// collectFailures moves the reported replicas that are not known to be offline yet into the backlog.
func (t *term) collectFailures() {
	t.mu.Lock()
	failures := t.failures
	t.failures = nil
	t.mu.Unlock()
	for _, f := range failures {
		if !isRegistered(t.live.Load(), f.broker, f.brokerEpoch) {
			continue // it is asked again when it is back
		}
		known := t.catalog.ByName(f.topic)
		if known == nil || known.Partition(f.partition) == nil ||
			slices.Contains(t.nextOffline(&controller.Topic{Name: f.topic}, f.partition), f.broker) {
			continue
		}
		t.logger.Error("broker cannot use its replica of a partition, which has another leader or none until the broker "+
			"starts again; look at its log", "broker", f.broker, "topic", f.topic, "partition", f.partition)
		w := t.addToBacklog(f.topic)
		w.failed[f.partition] = append(w.failed[f.partition], f.broker)
	}
}
