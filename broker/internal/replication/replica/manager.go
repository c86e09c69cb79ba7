package replica

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/topiclock"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/logdir"
)

// Observer is told of changes of the catalog once they are visible. Any function may be nil. They are called with the
// topic's lock held, concurrently for different topics, and must not wait for a change of a topic.
type Observer struct {
	// TopicAdded reports a new topic. Unless complete is set, the topic may have more partitions than this broker has
	// heard of. LeadershipChanged follows for each partition that this broker leads.
	TopicAdded func(t *Topic, complete bool)
	// TopicRemoved reports that a topic has left the catalog. Unless deleted is set the topic may come back, and
	// whatever belongs to it, such as committed offsets, must be kept.
	TopicRemoved func(t *Topic, deleted bool)
	// PartitionsChanged reports that the number of partitions or their replicas may have changed, on any broker.
	PartitionsChanged func(*Topic)
	// LeadershipChanged reports that this broker has become the leader of a partition, or has ceased to be.
	LeadershipChanged func(*Partition)
	// ReplicaChanged reports that a local replica leads or follows under a new leader epoch, or has stopped doing so.
	ReplicaChanged func(*Partition)
	// ISRShrunk reports that a follower has left the ISR of a partition that this broker leads. Partition.mu is held.
	ISRShrunk func(*Partition)
	// ConfigChanged reports that a topic's overrides have changed.
	ConfigChanged func(*Topic)
	// Repaired reports that damage in the log of a local replica is gone. No lock is held.
	Repaired func(*Partition)
}

// ConfigReader reads the overrides of a topic from the metadata.
type ConfigReader func(ctx context.Context, topic string) (map[string]string, error)

// Manager changes the catalog and the partition directories. The caller of a method that changes topics holds their
// locks, unless the method says otherwise.
type Manager struct {
	catalog   *Catalog
	settings  func() *config.Server
	logger    *slog.Logger
	locks     topiclock.Table
	observers []Observer
	peers     *Peers                                      // nil without a cluster
	catchUp   func(context.Context) error                 // nil without a cluster
	behind    func(since time.Time) bool                  // nil without a cluster
	holds     func(topic string, conf *config.Topic) bool // see HoldCleanup

	keepProducersMs atomic.Int64 // see KeepProducers

	gate *leaderGate // see DelayLeaders

	remoteReader atomic.Pointer[RemoteReader]

	isrShrinks, isrExpands atomic.Int64

	// Set by Open.
	nodeID     int32
	dirs       *logdir.Set
	readConfig ConfigReader

	suspended sync.Map // from logdir.TopicPartition to the cause; see Suspend
	held      sync.Map // from logdir.TopicPartition to the topic id; see HoldMissing
	undeleted sync.Map // from logdir.TopicPartition to the topic id; see deleteLater
	uncopied  sync.Map // its keys are the partitions that have refused an empty follower; see AdmitEmpty

	logsChanged chan struct{} // wakes RetryFailures

	tombstones    meta.Tree   // nil without a cluster
	tombstonesDue atomic.Bool // RemoveDeletedTopics has something to do
	buried        sync.Map    // its keys are the ids of the topics that were deleted for tombstones

	mu sync.Mutex
	// foreign has the topic ids of directories that an earlier topic of the same name has left behind.
	foreign      map[logdir.TopicPartition][16]byte
	maySkipSyncs func(topic string) bool // see SyncUnless
}

// NewManager returns the manager of an empty catalog. Topics can be changed after Open.
func NewManager(catalog *Catalog, settings func() *config.Server, logger *slog.Logger) *Manager {
	return &Manager{
		catalog: catalog, settings: settings, logger: logger, foreign: map[logdir.TopicPartition][16]byte{},
		logsChanged: make(chan struct{}, 1),
	}
}

// Open fills the catalog with the topics of the metadata, except those marked for deletion. It creates missing logs,
// which completes a creation that a crash has interrupted. While a log directory is offline, a missing log is assumed
// to be in it, and its partition is offline. The missing log of a replicated partition is created only when the
// controller names it.
func (m *Manager) Open(
	ctx context.Context, nodeID int32, dirs *logdir.Set, readConfig ConfigReader, topics []controller.Topic,
) error {
	m.nodeID, m.dirs, m.readConfig = nodeID, dirs, readConfig
	if err := m.RemoveDeletedTopics(ctx); err != nil && !errors.Is(err, errNotRemoved) {
		return err
	}
	topics = slices.DeleteFunc(slices.Clone(topics), func(t controller.Topic) bool {
		_, buried := m.buried.Load(t.ID) // deleted after the topics were read
		return t.Deleting || buried
	})
	return m.create(topics, true)
}

// SetCatchUp sets the function that waits until this broker reads all that the controller has written to the metadata.
// It must be called before the broker joins a cluster.
func (m *Manager) SetCatchUp(wait func(context.Context) error) { m.catchUp = wait }

// SetBehind sets the function that reports whether changes of the controller may have waited for this broker ever since
// a time. It must be called before the broker joins a cluster.
func (m *Manager) SetBehind(behind func(since time.Time) bool) { m.behind = behind }

// Catalog returns the catalog that m changes.
func (m *Manager) Catalog() *Catalog { return m.catalog }

// Locks returns the topic locks.
func (m *Manager) Locks() *topiclock.Table { return &m.locks }

// NodeID returns the id of this broker.
func (m *Manager) NodeID() int32 { return m.nodeID }

// Observe adds an observer and calls its TopicAdded for the topics that Open has found. It must be called before the
// broker joins a cluster or serves requests.
func (m *Manager) Observe(o Observer) {
	m.observers = append(m.observers, o)
	if o.TopicAdded != nil {
		for _, t := range m.catalog.All() {
			o.TopicAdded(t, true)
		}
	}
}

// change is the next state of a topic, which readers do not see before publish.
type change struct {
	topic      *Topic
	complete   bool
	announce   bool                       // clients may be told of all partitions
	isrOnly    bool                       // see changesOnlyISRs
	partitions []*Partition               // all of them
	local      []*Partition               // the new ones that need a log
	leaders    map[*Partition]*Leadership // for those that exist already
}

// publish makes a change visible. It is the only way into the catalog.
func (m *Manager) publish(c *change) {
	t := c.topic
	previous := m.catalog.ByName(t.Name)
	added := previous != t
	if added && previous != nil {
		m.Forget(previous) // it has vanished from the metadata, and its name is used again
	}
	m.mu.Lock()
	if added && t.settings != m.settings() { // ApplySettings has run while the logs were being opened
		m.applySettings(t)
	}
	m.configureLogs(c.local)
	for _, p := range c.local {
		p.takeFirstRole()
	}
	t.partitions.Store(&c.partitions)
	if c.complete || c.announce {
		t.announced.Store(int32(len(c.partitions)))
	}
	if added {
		m.catalog.add(t)
	}
	m.mu.Unlock()

	for _, o := range m.observers {
		if added && o.TopicAdded != nil {
			o.TopicAdded(t, c.complete)
		}
	}
	for _, p := range c.local {
		m.roleChanged(p, &Leadership{}, p.Leadership())
	}
	if slices.ContainsFunc(c.local, (*Partition).isOffline) {
		m.LogsChanged()
	}
	for p, l := range c.leaders {
		m.SetLeadership(p, l)
	}
	for _, o := range m.observers {
		if o.PartitionsChanged != nil && !c.isrOnly {
			o.PartitionsChanged(t)
		}
	}
}

// Delete removes a deleted topic from the catalog. Its logs stay open until DeleteLogs or StopReplicas.
func (m *Manager) Delete(t *Topic) { m.remove(t, true) }

// Forget removes a topic from the catalog that is not known to be deleted. Its data and committed offsets stay.
func (m *Manager) Forget(t *Topic) { m.remove(t, false) }

// remove is the only way out of the catalog.
func (m *Manager) remove(t *Topic, deleted bool) {
	if deleted {
		t.deleted.Store(true)
	}
	m.catalog.remove(t)
	for _, p := range t.Partitions() {
		p.wakeAll()
	}
	for _, o := range m.observers {
		if o.TopicRemoved != nil {
			o.TopicRemoved(t, deleted)
		}
	}
}
