package state

import (
	"context"
	"errors"
	"fmt"

	"gregor/internal/meta"
)

// Get is like [meta.Tree.Get].
func (m *Machine) Get(ctx context.Context, path string) ([]byte, int32, error) {
	n, _, err := m.read(ctx, "read", path)
	if err != nil {
		return nil, 0, err
	}
	return []byte(n.data), n.version, nil
}

// Children is like [meta.Tree.Children].
func (m *Machine) Children(ctx context.Context, path string) ([]string, error) {
	n, _, err := m.read(ctx, "list", path)
	if err != nil {
		return nil, err
	}
	names := make([]string, 0, count(n.children))
	for child := range sorted(n.children) {
		names = append(names, child.name)
	}
	return names, nil
}

// Born is like [meta.Tree.Born]. It is 0 for the nodes that [FromTree] copied.
func (m *Machine) Born(ctx context.Context, path string) (int64, error) {
	n, _, err := m.read(ctx, "read", path)
	if err != nil {
		return 0, err
	}
	return n.born, nil
}

// Owner returns the id of the session with which a node ends, or 0 if the node is persistent.
func (m *Machine) Owner(ctx context.Context, path string) (uint64, error) {
	_, owner, err := m.read(ctx, "read", path)
	return owner, err
}

func (m *Machine) read(ctx context.Context, verb, path string) (n *node, owner uint64, err error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if err := m.admit(ctx, path); err != nil {
		return nil, 0, err
	}
	if n = lookup(m.root, path); n == nil {
		return nil, 0, fmt.Errorf("%s %s: %w", verb, path, meta.ErrNoNode)
	}
	if n.owner != noOwner {
		owner = m.sessions[n.owner].ID
	}
	return n, owner, nil
}

// admit checks what every read needs. The caller holds m.mu.
func (m *Machine) admit(ctx context.Context, path string) error {
	switch err := ctx.Err(); {
	case err != nil:
		return err
	case !meta.ValidPath(path):
		return fmt.Errorf("%q: %w", path, meta.ErrBadPath)
	case m.closed:
		return meta.ErrClosed
	}
	return nil
}

// watcher is one Watch. Its channel is sent to and closed under Machine.mu.
type watcher struct {
	events chan meta.Event
	stop   func() bool // takes the callback off the context
}

// Watch is like [meta.Tree.Watch].
func (m *Machine) Watch(ctx context.Context, path string) (<-chan meta.Event, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.admit(ctx, path); err != nil {
		return nil, err
	}
	w := &watcher{events: make(chan meta.Event, 1)}
	w.stop = context.AfterFunc(ctx, func() { m.unwatch(path, w) })
	if m.watchers[path] == nil {
		m.watchers[path] = map[*watcher]struct{}{}
	}
	m.watchers[path][w] = struct{}{}
	return w.events, nil
}

func (m *Machine) unwatch(path string, w *watcher) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return
	}
	delete(m.watchers[path], w)
	if len(m.watchers[path]) == 0 {
		delete(m.watchers, path)
	}
	close(w.events)
}

// notify fires the watches of a path. The caller holds m.mu.
func (m *Machine) notify(path string) {
	for w := range m.watchers[path] {
		select {
		case w.events <- meta.Event{Path: path}:
		default: // an event is waiting already
		}
	}
}

// Close ends the watches, and makes reads of the tree fail with [meta.ErrClosed]. Entries and snapshots still work, so
// raft may stop later.
func (m *Machine) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, set := range m.watchers {
		for w := range set {
			w.stop()
			close(w.events)
		}
	}
	m.closed, m.watchers = true, nil
	m.wake()
}

// ErrReadOnly is a change through the tree that ReadOnly returns.
var ErrReadOnly = errors.New("this copy of the metadata is read-only")

// ReadOnly returns the machine as a tree that rejects changes. Closing that tree has no effect.
func (m *Machine) ReadOnly() meta.Tree { return readOnly{m} }

type readOnly struct{ *Machine }

func (readOnly) Multi(context.Context, ...meta.Op) error { return ErrReadOnly }

func (readOnly) Close() error { return nil }
