package rpc

import (
	"context"
	"fmt"
	"sync"
)

// Handler answers a message, whose body it may keep. It may block until ctx ends.
type Handler func(ctx context.Context, m Message) ([]byte, error)

// Mux passes messages to the handlers of their kinds. The zero value is ready to use, and has no identity.
type Mux struct {
	mu       sync.Mutex
	quorum   Quorum
	self     Member
	handlers map[Kind]Handler
}

// SetIdentity says who this node is. Until then, only Hello is answered.
func (x *Mux) SetIdentity(quorum Quorum, self Member) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.quorum, x.self = quorum, self
}

// Handle sets the handler of a kind. Nil removes it.
func (x *Mux) Handle(kind Kind, h Handler) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.handlers == nil {
		x.handlers = map[Kind]Handler{}
	}
	x.handlers[kind] = h
}

// Serve answers a message that has arrived.
func (x *Mux) Serve(ctx context.Context, m Message) ([]byte, error) {
	x.mu.Lock()
	quorum, self, handle := x.quorum, x.self, x.handlers[m.Kind]
	x.mu.Unlock()
	if m.Kind != Hello {
		if err := checkReceiver(m, quorum, self); err != nil {
			return nil, err
		}
	}
	if handle == nil {
		return nil, ErrNotReady
	}
	return handle(ctx, m)
}

func checkReceiver(m Message, quorum Quorum, self Member) error {
	switch {
	case self == Member{}:
		return ErrNotReady
	case m.Quorum.Cluster != quorum.Cluster:
		return fmt.Errorf("%w: its cluster id is %q, not %q", ErrOtherQuorum, quorum.Cluster, m.Quorum.Cluster)
	case m.Quorum != quorum:
		return fmt.Errorf("%w: it has generation %d of cluster %q, started by directory %q, not generation %d, started by %q",
			ErrOtherQuorum, quorum.Generation, quorum.Cluster, quorum.Founder, m.Quorum.Generation, m.Quorum.Founder)
	case m.To != self:
		return fmt.Errorf("%w: it is %q, not %q", ErrOtherMember, self, m.To)
	}
	return nil
}
