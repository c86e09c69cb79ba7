package brokertest

import (
	"context"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/meta"
)

// ZooKeeper stands in for a ZooKeeper server: it is a local tree that several brokers share through sessions.
type ZooKeeper struct {
	meta.Tree

	mu     sync.Mutex
	owners map[string]*Session // of the ephemeral nodes
}

// NewZooKeeper returns an empty tree that is closed when the test ends.
func NewZooKeeper(t testing.TB) *ZooKeeper {
	t.Helper()
	tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tree.Close() })
	return &ZooKeeper{Tree: tree, owners: map[string]*Session{}}
}

// Multi changes the tree outside the brokers' sessions.
func (z *ZooKeeper) Multi(ctx context.Context, ops ...meta.Op) error { return z.multi(ctx, nil, ops) }

func (z *ZooKeeper) multi(ctx context.Context, s *Session, ops []meta.Op) error {
	z.mu.Lock()
	defer z.mu.Unlock()
	if err := z.Tree.Multi(ctx, ops...); err != nil {
		return err
	}
	for _, op := range ops {
		if op.Kind() == meta.OpDelete {
			delete(z.owners, op.Path())
		} else if op.Kind() == meta.OpCreate && op.Life() == meta.Ephemeral {
			z.owners[op.Path()] = s
		}
	}
	return nil
}

// Session returns a new session, for one broker.
func (z *ZooKeeper) Session() *Session { return &Session{server: z, expired: make(chan struct{})} }

// Session implements metatree.Tree.
type Session struct {
	server    *ZooKeeper
	expired   chan struct{} // guarded by server.mu
	intercept atomic.Pointer[func(Call) error]
}

// Call is a call of a Session.
type Call struct {
	Method string    // such as "Get" or "Multi"
	Path   string    // empty for Multi
	Ops    []meta.Op // of Multi
}

// Touches reports whether the call reads or writes a node.
func (c Call) Touches(path string) bool { return c.Path == path || c.Writes(path) }

// Writes reports whether the call is a Multi with an operation on a node.
func (c Call) Writes(path string) bool {
	return slices.ContainsFunc(c.Ops, func(op meta.Op) bool { return op.Path() == path })
}

// Intercept makes f run before each call, on the caller's goroutine. If f returns an error, the call fails with it.
func (s *Session) Intercept(f func(Call) error) { s.intercept.Store(&f) }

// Commit makes the write of an intercepted call, so that an error afterwards stands for a lost response.
func (s *Session) Commit(c Call) error { return s.server.multi(context.Background(), s, c.Ops) }

func (s *Session) before(c Call) error {
	if f := s.intercept.Load(); f != nil && *f != nil {
		return (*f)(c)
	}
	return nil
}

// Expire ends the session, which removes its ephemeral nodes, and starts the next.
func (s *Session) Expire() error {
	z := s.server
	z.mu.Lock()
	defer z.mu.Unlock()
	var ops []meta.Op
	for path, owner := range z.owners {
		if owner == s {
			ops = append(ops, meta.DeleteOp(path, meta.AnyVersion))
			delete(z.owners, path)
		}
	}
	defer close(s.expired)
	s.expired = make(chan struct{})
	return z.Tree.Multi(context.Background(), ops...)
}

// Close ends the session.
func (s *Session) Close() error { return s.Expire() }

// Get implements meta.Tree.
func (s *Session) Get(ctx context.Context, path string) ([]byte, int32, error) {
	if err := s.before(Call{Method: "Get", Path: path}); err != nil {
		return nil, 0, err
	}
	return s.server.Get(ctx, path)
}

// Children implements meta.Tree.
func (s *Session) Children(ctx context.Context, path string) ([]string, error) {
	if err := s.before(Call{Method: "Children", Path: path}); err != nil {
		return nil, err
	}
	return s.server.Children(ctx, path)
}

// Multi implements meta.Tree.
func (s *Session) Multi(ctx context.Context, ops ...meta.Op) error {
	if err := s.before(Call{Method: "Multi", Ops: ops}); err != nil {
		return err
	}
	return s.server.multi(ctx, s, ops)
}

// Watch implements meta.Tree.
func (s *Session) Watch(ctx context.Context, path string) (<-chan meta.Event, error) {
	if err := s.before(Call{Method: "Watch", Path: path}); err != nil {
		return nil, err
	}
	return s.server.Watch(ctx, path)
}

// Born implements meta.Tree.
func (s *Session) Born(ctx context.Context, path string) (int64, error) {
	if err := s.before(Call{Method: "Born", Path: path}); err != nil {
		return 0, err
	}
	return s.server.Born(ctx, path)
}

// Owns implements metatree.Tree.
func (s *Session) Owns(ctx context.Context, path string) (bool, error) {
	if err := s.before(Call{Method: "Owns", Path: path}); err != nil {
		return false, err
	}
	s.server.mu.Lock()
	defer s.server.mu.Unlock()
	_, _, err := s.server.Get(ctx, path)
	return s.server.owners[path] == s, err
}

// Expired implements metatree.Tree.
func (s *Session) Expired() <-chan struct{} {
	s.server.mu.Lock()
	defer s.server.mu.Unlock()
	return s.expired
}

// Reconnected implements metatree.Tree. The connection is never lost.
func (s *Session) Reconnected() <-chan struct{} { return nil }

// SessionTimeout returns the default of zookeeper.session.timeout.ms.
func (s *Session) SessionTimeout() time.Duration { return 18 * time.Second }

// Sync implements metatree.Tree. Reads never lag.
func (s *Session) Sync(context.Context) error { return s.before(Call{Method: "Sync"}) }
