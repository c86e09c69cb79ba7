package groupcoord

import (
	"context"
	"errors"
	"sync"
	"time"

	"gregor/wire"
)

// presenceGracePeriod is how long a closed connection still counts. Some clients reconnect at every rebalance, and two
// such members would otherwise push each other out of the group for ever.
const presenceGracePeriod = 500 * time.Millisecond

// memberKey identifies a member among those of all groups.
type memberKey struct{ Group, ID string }

// presenceTracker knows the connections on which each member has sent requests. A client may join on one and send
// heartbeats on another.
type presenceTracker struct {
	after func(time.Duration, func()) (stop func())

	mu          sync.Mutex // a leaf
	connections map[memberKey]map[context.Context]bool
}

// newPresenceTracker returns a tracker whose timers are started by after.
func newPresenceTracker(after func(time.Duration, func()) (stop func())) *presenceTracker {
	return &presenceTracker{after: after, connections: make(map[memberKey]map[context.Context]bool)}
}

// Watch records that m uses the connection with the context conn. It calls gone if that is the last of m's connections
// to close, unless the broker has closed it to shut down.
func (t *presenceTracker) Watch(conn context.Context, m memberKey, gone func()) {
	if !t.add(conn, m) {
		return
	}
	context.AfterFunc(conn, func() {
		t.after(presenceGracePeriod, func() {
			last := t.remove(conn, m)
			if last && !errors.Is(context.Cause(conn), wire.ErrShutdown) {
				gone()
			}
		})
	})
}

func (t *presenceTracker) add(conn context.Context, m memberKey) (added bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.connections[m][conn] {
		return false
	}
	if t.connections[m] == nil {
		t.connections[m] = make(map[context.Context]bool)
	}
	t.connections[m][conn] = true
	return true
}

func (t *presenceTracker) remove(conn context.Context, m memberKey) (last bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.connections[m], conn)
	if len(t.connections[m]) > 0 {
		return false
	}
	delete(t.connections, m)
	return true
}
