// Package presence notices that a member of a group has no connection left.
package presence

import (
	"context"
	"errors"
	"sync"
	"time"

	"gregor/wire"
)

// gracePeriod is how long a closed connection still counts. Some clients reconnect at every rebalance, and two such
// members would otherwise push each other out of the group for ever.
const gracePeriod = 500 * time.Millisecond

// Member identifies a member among those of all groups.
type Member struct{ Group, ID string }

// Tracker knows the connections on which each member has sent requests. A client may join on one and send heartbeats
// on another.
type Tracker struct {
	after func(time.Duration, func()) (stop func())

	mu          sync.Mutex // a leaf
	connections map[Member]map[context.Context]bool
}

// NewTracker returns a tracker whose timers are started by after.
func NewTracker(after func(time.Duration, func()) (stop func())) *Tracker {
	return &Tracker{after: after, connections: make(map[Member]map[context.Context]bool)}
}

// Watch records that m uses the connection with the context conn. It calls gone if that is the last of m's connections
// to close, unless the broker has closed it to shut down.
func (t *Tracker) Watch(conn context.Context, m Member, gone func()) {
	if !t.add(conn, m) {
		return
	}
	context.AfterFunc(conn, func() {
		t.after(gracePeriod, func() {
			last := t.remove(conn, m)
			if last && !errors.Is(context.Cause(conn), wire.ErrShutdown) {
				gone()
			}
		})
	})
}

func (t *Tracker) add(conn context.Context, m Member) (added bool) {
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

func (t *Tracker) remove(conn context.Context, m Member) (last bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.connections[m], conn)
	if len(t.connections[m]) > 0 {
		return false
	}
	delete(t.connections, m)
	return true
}
