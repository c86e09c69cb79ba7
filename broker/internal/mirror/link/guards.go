package link

import (
	"context"
	"crypto/sha256"
	"sync"
	"sync/atomic"

	"gregor/broker/internal/core/relay"
	"gregor/internal/login/lockout"
)

// Guards remembers the refused logins of a broker's links. The fetchers and the controller share it, because their
// failures count against the same account. The zero value is ready, and safe for concurrent use.
type Guards struct {
	asking atomic.Pointer[relay.Registry] // nil until Sources.ShareRefusals

	mu     sync.Mutex
	byName map[string]*linkGuard
}

type linkGuard struct {
	lockout.Guard
	source  [sha256.Size]byte
	version int32
}

// Of returns the guard of a stored link. Any change of the link ends its pauses, since the operator may have corrected
// the account at the source and stored the same login again.
func (g *Guards) Of(l Link) *lockout.Guard {
	source := sha256.Sum256([]byte(l.Source))
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.byName == nil {
		g.byName = map[string]*linkGuard{}
	}
	guard := g.byName[l.Name]
	if guard == nil || guard.source != source {
		guard = &linkGuard{source: source}
		guard.Veto = func(ctx context.Context) error { return g.askController(ctx, l.Name) }
		g.byName[l.Name] = guard
	}
	if guard.version != l.NodeVersion {
		guard.version = l.NodeVersion
		guard.Reset()
	}
	return &guard.Guard
}
