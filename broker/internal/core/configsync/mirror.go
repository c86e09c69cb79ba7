package configsync

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
)

// Mirror applies a family of configuration nodes, such as those of all groups.
type Mirror struct {
	control *controller.Controller
	list    List
	apply   Apply
	logger  *slog.Logger
	nodes   keyLocks // by path

	mu      sync.Mutex
	applied map[string]Keys // by path; nil keys mark a node that may just have been created
}

// List reads all nodes of a family that have keys, by path. It logs and leaves out those that are malformed.
type List func(context.Context) (map[string]Keys, error)

// Apply puts the keys of a node into effect; a deleted node has none. It must not modify them or wait for I/O. Calls
// do not overlap.
type Apply func(path string, keys Keys)

// Load applies the stored nodes and returns their mirror.
func Load(
	ctx context.Context, control *controller.Controller, list List, apply Apply, logger *slog.Logger,
) (*Mirror, error) {
	stored, err := list(ctx)
	if err != nil {
		return nil, err
	}
	m := &Mirror{control: control, list: list, apply: apply, logger: logger, applied: map[string]Keys{}}
	for path, keys := range stored {
		m.set(path, keys)
	}
	return m, nil
}

// Observe calls also for each node that is applied, and from then on with each change.
func (m *Mirror) Observe(also Apply) {
	m.mu.Lock()
	defer m.mu.Unlock()
	first := m.apply
	m.apply = func(path string, keys Keys) {
		first(path, keys)
		also(path, keys)
	}
	for path, keys := range m.applied {
		also(path, keys)
	}
}

// Applied returns the keys that are in effect, by path. They must not be modified.
func (m *Mirror) Applied() map[string]Keys {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.applied)
}

// Update edits a node. If it succeeds, and validateOnly is false, the new keys are durable and applied.
func (m *Mirror) Update(ctx context.Context, path string, validateOnly bool, edit Edit) error {
	unlock, err := m.nodes.Lock(ctx, path)
	if err != nil {
		return err
	}
	defer unlock()
	return m.control.UpdateConfig(ctx, path, func(stored Keys, u controller.ConfigUpdate) error {
		keys, err := edit(stored)
		if err != nil || validateOnly {
			return err
		}
		m.track(path)
		if err := u.Store(keys); err != nil {
			return err
		}
		m.set(path, keys)
		return nil
	})
}

// Refresh reads a node again, and applies and logs what changed. After an error the earlier keys stay applied.
func (m *Mirror) Refresh(ctx context.Context, path string) error {
	unlock, err := m.nodes.Lock(ctx, path)
	if err != nil {
		return err
	}
	defer unlock()
	keys, err := m.control.EntityConfig(ctx, path)
	if err != nil {
		return err
	}
	change := Change{Before: m.set(path, keys), After: keys}
	change.LogExternal(m.logger, path)
	return nil
}

// RefreshAll refreshes every node that is stored or applied, for when notifications may have been missed.
func (m *Mirror) RefreshAll(ctx context.Context) error {
	// The listing holds no lock, so its keys may be older than what Update applies meanwhile. Only its paths count.
	stored, err := m.list(ctx)
	if err != nil {
		return err
	}
	m.mu.Lock()
	maps.Copy(stored, m.applied)
	m.mu.Unlock()
	paths := slices.Collect(maps.Keys(stored))
	return controller.InParallel(len(paths), func(i int) error {
		if err := m.Refresh(ctx, paths[i]); !errors.Is(err, meta.ErrBadNode) {
			return err
		}
		return nil
	})
}

// track makes RefreshAll visit a node that Update is about to create. Another broker may empty the node before Update
// has applied it, and it would then be neither listed nor applied.
func (m *Mirror) track(path string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, ok := m.applied[path]; !ok {
		m.applied[path] = nil
	}
}

func (m *Mirror) set(path string, keys Keys) (before Keys) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if before = m.applied[path]; !maps.Equal(before, keys) {
		m.apply(path, keys)
	}
	m.applied[path] = keys
	if len(keys) == 0 {
		delete(m.applied, path)
	}
	return before
}
