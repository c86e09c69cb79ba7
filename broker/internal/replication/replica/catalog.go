package replica

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// Catalog is the topics of this broker, by name and by id.
type Catalog struct {
	mayLackTopics atomic.Bool

	mu         sync.RWMutex
	byName     map[string]*Topic
	byID       map[[16]byte]*Topic
	delivering map[string]*Topic
	sorted     []*Topic // nil until All needs it
	changes    int      // counts the topics that have come or gone
}

// NewCatalog returns an empty catalog.
func NewCatalog() *Catalog {
	return &Catalog{byName: map[string]*Topic{}, byID: map[[16]byte]*Topic{}, delivering: map[string]*Topic{}}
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

// All returns every topic, sorted by name. It sorts only after a topic has come or gone.
func (c *Catalog) All() []*Topic {
	c.mu.RLock()
	sorted, changes := c.sorted, c.changes
	c.mu.RUnlock()
	if sorted == nil {
		sorted = c.Unsorted()
		slices.SortFunc(sorted, func(a, b *Topic) int { return strings.Compare(a.Name, b.Name) })
		c.mu.Lock()
		if c.changes == changes {
			c.sorted = sorted
		}
		c.mu.Unlock()
	}
	return slices.Clone(sorted)
}

// Unsorted returns every topic, in no particular order.
func (c *Catalog) Unsorted() []*Topic {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.AppendSeq(make([]*Topic, 0, len(c.byName)), maps.Values(c.byName))
}

// Any reports whether a topic passes a test, which must not use the catalog.
func (c *Catalog) Any(test func(*Topic) bool) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, t := range c.byName {
		if test(t) {
			return true
		}
	}
	return false
}

// Delivering returns the topics that have a gregor.deliver.to, in no particular order.
func (c *Catalog) Delivering() []*Topic {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Collect(maps.Values(c.delivering))
}

func (c *Catalog) add(t *Topic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byName[t.Name] = t
	if t.ID != [16]byte{} {
		c.byID[t.ID] = t
	}
	c.indexLocked(t)
	c.sorted = nil
	c.changes++
}

func (c *Catalog) remove(t *Topic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.byName, t.Name)
	delete(c.byID, t.ID)
	delete(c.byID, t.assignedID)
	delete(c.delivering, t.Name)
	c.sorted = nil
	c.changes++
}

// configured follows a change of a topic's configuration.
func (c *Catalog) configured(t *Topic) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byName[t.Name] == t {
		c.indexLocked(t)
	}
}

func (c *Catalog) indexLocked(t *Topic) {
	delete(c.delivering, t.Name)
	if t.Config().Delivery.To != "" {
		c.delivering[t.Name] = t
	}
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
