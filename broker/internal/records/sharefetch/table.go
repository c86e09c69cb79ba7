package sharefetch

import (
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/records/sharefetch/sharesession"
)

// table holds the share partitions that are loaded or loading. The zero value is ready to use.
type table struct {
	mu     sync.RWMutex
	groups map[string]map[sharesession.Partition]*sharePartition
	closed bool
}

func partitionOf(key sharestate.Key) sharesession.Partition {
	return sharesession.Partition{TopicID: key.TopicID, Index: key.Partition}
}

func (t *table) get(group string, p sharesession.Partition) *sharePartition {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.groups[group][p]
}

// getOrAdd returns the share partition of key, and calls create if there is none. It fails after close.
func (t *table) getOrAdd(key sharestate.Key, create func() (*sharePartition, error)) (*sharePartition, error) {
	p := partitionOf(key)
	if s := t.get(key.Group, p); s != nil {
		return s, nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := t.groups[key.Group][p]; s != nil {
		return s, nil
	}
	if t.closed {
		return nil, kerr.NotLeaderForPartition
	}
	s, err := create()
	if err != nil {
		return nil, err
	}
	if t.groups == nil {
		t.groups = map[string]map[sharesession.Partition]*sharePartition{}
	}
	if t.groups[key.Group] == nil {
		t.groups[key.Group] = map[sharesession.Partition]*sharePartition{}
	}
	t.groups[key.Group][p] = s
	return s, nil
}

func (t *table) remove(key sharestate.Key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if delete(t.groups[key.Group], partitionOf(key)); len(t.groups[key.Group]) == 0 {
		delete(t.groups, key.Group)
	}
}

func (t *table) ofGroup(group string) []*sharePartition {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Collect(maps.Values(t.groups[group]))
}

func (t *table) ofPartition(p sharesession.Partition) (found []*sharePartition) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, group := range t.groups {
		if s := group[p]; s != nil {
			found = append(found, s)
		}
	}
	return found
}

func (t *table) all() (all []*sharePartition) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, group := range t.groups {
		all = slices.AppendSeq(all, maps.Values(group))
	}
	return all
}

func (t *table) len() (n int) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, group := range t.groups {
		n += len(group)
	}
	return n
}

// close makes the table refuse further share partitions, and returns those that it has.
func (t *table) close() []*sharePartition {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	return t.all()
}
