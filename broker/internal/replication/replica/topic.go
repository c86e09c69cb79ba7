package replica

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
)

// The topics that package systemtopic describes.
const (
	OffsetsTopic        = systemtopic.Offsets
	TransactionsTopic   = systemtopic.Transactions
	ShareStateTopic     = systemtopic.ShareState
	DeliveryTopic       = systemtopic.Delivery
	RemoteMetadataTopic = systemtopic.RemoteMetadata
	SchemasTopic        = systemtopic.Schemas
)

// Topic is one topic and its partitions on this broker.
type Topic struct {
	Name     string
	ID       [16]byte // zero when the controller is older than topic ids (Kafka 2.8)
	Internal bool
	Traffic  Traffic
	// assignedID is the id that the topic got after it was added without one; guarded by Catalog.mu.
	assignedID [16]byte
	// deleted is set before the topic's logs are closed for good.
	deleted atomic.Bool
	// config is the effective configuration; it is replaced as a whole.
	config atomic.Pointer[config.Topic]
	// previous is the configuration before the last change of the overrides, or nil.
	previous atomic.Pointer[config.Topic]
	// partitions is replaced as a whole when partitions are added; the index is the partition's number.
	partitions atomic.Pointer[[]*Partition]
	// announced is the number of partitions that clients are told of; stored after partitions.
	announced atomic.Int32

	// grown is the stored topic while its new partitions could not be opened; guarded by the topic's lock.
	grown   *controller.Topic
	growing atomic.Bool // grown is set; read without the lock
	// settings are those that the first configuration was computed from.
	settings *config.Server
	holds    func(topic string, conf *config.Topic) bool // see Manager.HoldCleanup

	mu        sync.Mutex
	overrides map[string]string // the topic's own keys; guarded by mu, replaced and never changed in place
}

// Partition returns partition n, nil when the topic does not have it.
func (t *Topic) Partition(n int32) *Partition {
	parts := t.Partitions()
	if n < 0 || int(n) >= len(parts) {
		return nil
	}
	return parts[n]
}

// Overrides returns the topic's own configuration keys, which may be invalid. The map must not be modified.
func (t *Topic) Overrides() map[string]string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.overrides
}

// SameID reports whether two ids may belong to the same topic. A missing id matches any other.
func SameID(a, b [16]byte) bool {
	var none [16]byte
	return a == b || a == none || b == none
}

// Config returns the effective configuration, which must not be modified.
func (t *Topic) Config() *config.Topic { return t.config.Load() }

// Partitions returns the partitions by index. The slice must not be modified.
func (t *Topic) Partitions() []*Partition { return *t.partitions.Load() }

// Announced returns the partitions that clients are told of. LeaderAndIsr names only this broker's replicas, and a
// producer that took those for the whole topic would send keys to the wrong partitions. So partitions are left out
// until UpdateMetadata has come, and a topic without any counts as unknown.
func (t *Topic) Announced() []*Partition {
	n := t.announced.Load()
	return t.Partitions()[:n]
}

// Deleted reports whether the topic has been deleted. It is true before the logs are closed.
func (t *Topic) Deleted() bool { return t.deleted.Load() }

// CheckID returns INCONSISTENT_TOPIC_ID if the controller's id is that of another topic.
func (t *Topic) CheckID(id [16]byte) error {
	if SameID(t.ID, id) {
		return nil
	}
	return fmt.Errorf("topic %s has id %s here, the controller says %s: %w",
		t.Name, controller.FormatID(t.ID), controller.FormatID(id), kerr.InconsistentTopicID)
}
