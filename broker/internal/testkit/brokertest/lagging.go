package brokertest

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"gregor/broker/internal/quorum/state"
	"gregor/internal/meta"
)

// Lagging is a session whose copy of the metadata can fall behind, like that of a node of the built-in quorum.
type Lagging struct {
	*Session
	behind atomic.Pointer[staleCopy] // nil while it is current
}

type staleCopy struct {
	meta.Tree
	replaced chan struct{}
}

// Lagging returns a new session, which is current until Lag is called.
func (z *ZooKeeper) Lagging() *Lagging { return &Lagging{Session: z.Session()} }

// Lag hides all further changes from reads and watches, until a Sync or Multi of this session has an outcome.
func (l *Lagging) Lag(t testing.TB) {
	t.Helper()
	l.server.mu.Lock()
	defer l.server.mu.Unlock()
	copied, err := state.FromTree(t.Context(), l.server.Tree)
	Must(t, err)
	l.behind.CompareAndSwap(nil, &staleCopy{copied.ReadOnly(), make(chan struct{})})
}

// Get implements meta.Tree.
func (l *Lagging) Get(ctx context.Context, path string) ([]byte, int32, error) {
	if stale := l.behind.Load(); stale != nil {
		return stale.Get(ctx, path)
	}
	return l.Session.Get(ctx, path)
}

// Children implements meta.Tree.
func (l *Lagging) Children(ctx context.Context, path string) ([]string, error) {
	if stale := l.behind.Load(); stale != nil {
		return stale.Children(ctx, path)
	}
	return l.Session.Children(ctx, path)
}

// Owns implements metatree.Tree. Only the node's existence lags.
func (l *Lagging) Owns(ctx context.Context, path string) (bool, error) {
	if _, _, err := l.Get(ctx, path); err != nil {
		return false, err
	}
	return l.Session.Owns(ctx, path)
}

// Multi implements meta.Tree.
func (l *Lagging) Multi(ctx context.Context, ops ...meta.Op) error {
	return l.catchUp(l.Session.Multi(ctx, ops...))
}

// Sync implements metatree.Tree.
func (l *Lagging) Sync(ctx context.Context) error { return l.catchUp(l.Session.Sync(ctx)) }

// catchUp ends the lag after a call, unless that has timed out. It returns the call's error.
func (l *Lagging) catchUp(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	if stale := l.behind.Swap(nil); stale != nil {
		close(stale.replaced)
	}
	return err
}

// Watch implements meta.Tree.
func (l *Lagging) Watch(ctx context.Context, path string) (<-chan meta.Event, error) {
	changes, err := l.Session.Watch(ctx, path)
	if err != nil {
		return nil, err
	}
	delayed := make(chan meta.Event, 1)
	go func() {
		defer close(delayed)
		for event := range changes {
			if stale := l.behind.Load(); stale != nil {
				select {
				case <-stale.replaced:
				case <-ctx.Done():
				}
			}
			select {
			case delayed <- event:
			default: // an event is waiting already
			}
		}
	}()
	return delayed, nil
}

// TimeOutWrite makes the next write of a node time out although it is made. The session lags from just before it.
func (l *Lagging) TimeOutWrite(t testing.TB, path string) {
	l.Intercept(func(c Call) error {
		if !c.Writes(path) {
			return nil
		}
		l.Intercept(nil)
		l.Lag(t)
		Must(t, l.Commit(c))
		return context.DeadlineExceeded
	})
}
