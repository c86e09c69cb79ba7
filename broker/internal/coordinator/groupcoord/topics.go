package groupcoord

import (
	"sync"
	"sync/atomic"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
)

// topicCache gives modern groups the topics of the whole cluster, in the form that assignors take. It holds only those
// that a group has asked for.
//
// Groups are not told of each change. They compare the version at their next event, which is the earliest that a member
// could hear of it.
type topicCache struct {
	catalog *replica.Catalog
	cluster *cluster.Cache

	changes atomic.Uint64
	brokers atomic.Pointer[cluster.Snapshot] // the last one that racks was updated from

	mu     sync.RWMutex
	byName map[string]*assignor.Topic
	racks  map[int32]string // of brokers, also those that are down: a restart must not make every group rebalance
}

func newTopicCache(catalog *replica.Catalog, brokers *cluster.Cache) *topicCache {
	return &topicCache{
		catalog: catalog, cluster: brokers, byName: make(map[string]*assignor.Topic), racks: make(map[int32]string),
	}
}

// version returns a number that changes whenever a topic may have.
func (c *topicCache) version() uint64 {
	c.updateRacks()
	return c.changes.Load()
}

// updateRacks notes the racks of the live brokers.
func (c *topicCache) updateRacks() {
	if c.cluster.Snapshot() == c.brokers.Load() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	snapshot := c.cluster.Snapshot()
	for _, b := range snapshot.Brokers {
		if c.racks[b.ID] != b.Node.Rack {
			c.racks[b.ID] = b.Node.Rack
			clear(c.byName)
			c.changes.Add(1)
		}
	}
	c.brokers.Store(snapshot)
}

// invalidate notes that a topic was added, changed or removed.
func (c *topicCache) invalidate(t *replica.Topic) {
	c.updateRacks() // a broker may get its first group only when the owner of a replica is down
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.byName, t.Name)
	c.changes.Add(1)
}

// configChanged looks for a topic that is no longer hidden. A cached one was visible already.
func (c *topicCache) configChanged(t *replica.Topic) {
	c.mu.RLock()
	cached := c.byName[t.Name] != nil
	c.mu.RUnlock()
	if !cached {
		c.invalidate(t)
	}
}

// Topic returns a topic, or nil if it is not known. The result must not be changed.
func (c *topicCache) Topic(name string) *assignor.Topic {
	c.mu.RLock()
	t := c.byName[name]
	c.mu.RUnlock()
	if t != nil {
		return t
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if t = c.read(name); t != nil {
		c.byName[name] = t
	}
	return t
}

// read converts a topic of the catalog. c.mu must be held.
func (c *topicCache) read(name string) *assignor.Topic {
	source := c.catalog.ByName(name)
	if source == nil || source.ID == [16]byte{} || source.Hidden() {
		return nil
	}
	partitions := source.Announced()
	if len(partitions) == 0 {
		return nil
	}
	t := &assignor.Topic{ID: source.ID, Name: name, Partitions: int32(len(partitions))}
	if len(c.racks) == 0 {
		return t
	}
	t.Racks = make([][]string, len(partitions))
	for i, p := range partitions {
		for _, id := range p.Leadership().Replicas {
			if rack := c.racks[id]; rack != "" {
				t.Racks[i] = append(t.Racks[i], rack)
			}
		}
	}
	return t
}

// TopicName returns the name of the topic with an id.
func (c *topicCache) TopicName(id [16]byte) (string, bool) {
	if t := c.catalog.ByID(id); t != nil {
		return t.Name, true
	}
	return "", false
}
