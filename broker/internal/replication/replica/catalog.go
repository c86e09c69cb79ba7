package replica

import (
	"sort"
	"sync"
	"sync/atomic"
)

// Catalog is the topics of this broker, by name and by id.
type Catalog struct {
	mayLackTopics atomic.Bool

	mu     sync.RWMutex
	byName map[string]*Topic
	byID   map[[16]byte]*Topic
}

// NewCatalog returns an empty catalog.
func NewCatalog() *Catalog {
	return &Catalog{byName: make(map[string]*Topic), byID: make(map[[16]byte]*Topic)}
}

// ByName returns the topic of that name, nil when there is none.
func (c *Catalog) ByName(name string) *Topic {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.byName[name]
}

// ByID returns the topic with that id, nil when there is none.
func (c *Catalog) ByID(id [16]byte) *Topic {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.byID[id]
}

// All returns every topic, sorted by name.
func (c *Catalog) All() []*Topic {
	topics := c.Unsorted()
	sort.Slice(topics, func(i, j int) bool { return topics[i].Name < topics[j].Name })
	return topics
}

// Unsorted returns every topic, in no particular order.
func (c *Catalog) Unsorted() []*Topic {
	c.mu.RLock()
	defer c.mu.RUnlock()
	topics := make([]*Topic, 0, len(c.byName))
	for _, t := range c.byName {
		topics = append(topics, t)
	}
	return topics
}

func (c *Catalog) add(t *Topic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byName[t.Name] = t
	if t.ID != [16]byte{} {
		c.byID[t.ID] = t
	}
}

func (c *Catalog) remove(t *Topic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.byName, t.Name)
	delete(c.byID, t.ID)
	delete(c.byID, t.assignedID)
}

// assignID lets requests find a topic that had no id by the one that a controller has given it since.
func (c *Catalog) assignID(t *Topic, id [16]byte) {
	if t.ID != [16]byte{} || id == [16]byte{} {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.byID, t.assignedID)
	t.assignedID, c.byID[id] = id, t
}

// SetMayLackTopics notes that the broker has started on metadata that is older than its logs.
func (c *Catalog) SetMayLackTopics() { c.mayLackTopics.Store(true) }

// MayLackTopics reports whether a topic that the metadata lacks may come back with newer metadata. What the
// coordinators have stored for it must then be kept.
func (c *Catalog) MayLackTopics() bool { return c.mayLackTopics.Load() }
