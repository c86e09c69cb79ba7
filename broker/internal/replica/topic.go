package replica

import (
	"sync"
	"sync/atomic"

	"gregor/broker/config"
	"gregor/broker/controller"
	"gregor/log"
)

// The group coordinator: package group with clocks, locks, goroutines and __consumer_offsets around it.
//
//   - A group lives in the partition of __consumer_offsets that its id hashes to, in memory as a group.Group behind a lock of its own.
//   - An event runs on the goroutine of the connection that brings it. What it writes is appended under the group's lock, so that the log has
//     the order of the events; the sync is waited for by nobody. When the high watermark has passed a write, the coordinator's goroutine tells
//     the group, which then answers. Writes of all groups and partitions share syncs like any others.
//   - The same goroutine runs the timers. A second one expires offsets and compacts.

// OffsetsTopic is where groups are stored.
const OffsetsTopic = "__consumer_offsets"

// The transaction coordinator: package txn with clocks, locks, goroutines and __transaction_state around it.
//
//   - A transactional id lives in the partition of __transaction_state that it hashes to, in memory as a txn.Txn behind a lock of its own.
//   - An event runs on the goroutine of the connection that brings it. What it writes is appended under the id's lock; when the high watermark has
//     passed that, the coordinator's goroutine tells the Txn, which answers and asks for markers.
//   - Markers are appended under the id's lock too, and followed like any write; those of partitions that other brokers lead are sent there. Those of __consumer_offsets are told to the groups when
//     they are durable, before they count as written.
//   - Producers write their batches, and groups the offsets of a transaction, under the id's lock while the Txn admits them: none comes after its
//     marker. Partitions that another broker leads are kept by that broker (transactionsverify.go).

// TransactionsTopic is where transactional ids are stored.
const TransactionsTopic = "__transaction_state"

// Topic is one topic and its partitions on this broker.
type Topic struct {
	Name     string
	ID       [16]byte // zero when the controller is older than topic ids (Kafka 2.8)
	Internal bool
	// assignedID is the id that the topic got after it was added without one; guarded by catalog.mu.
	assignedID [16]byte
	// DeletedFlag is set before the topic's logs are closed for good.
	DeletedFlag atomic.Bool
	// ConfigPointer is the effective configuration; it is replaced as a whole.
	ConfigPointer atomic.Pointer[config.Topic]
	// PartitionList is replaced as a whole when partitions are added; the index is the partition's number.
	PartitionList atomic.Pointer[[]*Partition]

	// Grown is the topic in the tree while that has partitions that could not be opened here yet; guarded by Broker.admin.
	Grown *controller.Topic

	mu          sync.Mutex
	OverrideMap map[string]string // the topic's own keys; guarded by mu, replaced and never changed in place
}

// Partition returns partition n, nil when the topic does not have it.
func (t *Topic) Partition(n int32) *Partition {
	parts := t.Partitions()
	if n < 0 || int(n) >= len(parts) {
		return nil
	}
	return parts[n]
}

// Overrides returns the topic's own configuration keys, which may be invalid (see standIn). The map must not be changed.
func (t *Topic) Overrides() map[string]string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.OverrideMap
}

// Configure sets the topic's own keys and what follows from them.
func (t *Topic) Configure(overrides map[string]string, effective config.Topic) {
	t.mu.Lock()
	t.OverrideMap = overrides
	t.mu.Unlock()
	t.ConfigPointer.Store(&effective)
	for _, p := range t.Partitions() {
		if p.Log != nil {
			p.Log.SetConfig(LogConfig(effective, p.ProducerExpiryMs()))
		}
	}
}

// LogConfig is what the store needs of a topic's configuration.
func LogConfig(t config.Topic, producerExpiryMs int64) log.Config {
	if t.CleanupPolicy.Compact {
		// A segment that is not full must not keep its records from compaction for longer.
		t.SegmentMs = min(t.SegmentMs, t.MaxCompactionLagMs)
	}
	return log.Config{
		SegmentBytes:       int64(t.SegmentBytes),
		SegmentMs:          t.SegmentMs,
		SegmentJitterMs:    t.SegmentJitterMs,
		IndexIntervalBytes: int(t.IndexIntervalBytes),
		SegmentIndexBytes:  int(t.SegmentIndexBytes),
		FlushMessages:      t.FlushMessages,
		FlushMs:            t.FlushMs,
		Preallocate:        t.Preallocate,
		ProducerExpiryMs:   producerExpiryMs,
		Compacted:          t.CleanupPolicy.Compact,
		FileDeleteDelayMs:  t.FileDeleteDelayMs,
	}
}

// SameID says whether two ids may be of one topic: who has none, or does not know it, says nothing.
func SameID(a, b [16]byte) bool {
	var none [16]byte
	return a == b || a == none || b == none
}

// Config returns the effective configuration, which must not be modified.
func (t *Topic) Config() *config.Topic { return t.ConfigPointer.Load() }

// Partitions returns the partitions by index. The slice must not be modified.
func (t *Topic) Partitions() []*Partition { return *t.PartitionList.Load() }

// Deleted reports whether the topic has been deleted. It is true before the logs are closed.
func (t *Topic) Deleted() bool { return t.DeletedFlag.Load() }
