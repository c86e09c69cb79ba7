package deferred

import "context"

// Committer makes the deferred appends of one disk durable. Implementations are comparable.
type Committer interface {
	// Commit sees to it that everything appended so far is synced. With here, it may do so on the caller's goroutine.
	// Otherwise it does not block.
	Commit(here bool)
}

// Slot holds the committer that a connection has yet to call.
type Slot struct{ committer Committer }

type contextKey struct{}

// WithSlot returns a context that carries s. The caller promises to call every committer that is put there, and to poll
// its oldest pending response afterwards.
func WithSlot(ctx context.Context, s *Slot) context.Context {
	return context.WithValue(ctx, contextKey{}, s)
}

// SlotOf returns the slot of a request's context, or nil. It may be used until the handler returns.
func SlotOf(ctx context.Context) *Slot {
	s, _ := ctx.Value(contextKey{}).(*Slot)
	return s
}

// Accepts reports whether Put may be called with c. A slot serves one disk at a time, so that a slow disk does not delay
// the syncs of another.
func (s *Slot) Accepts(c Committer) bool {
	return s != nil && (s.committer == nil || s.committer == c)
}

// Put leaves c to the connection.
func (s *Slot) Put(c Committer) { s.committer = c }

// Filled reports whether there is a committer to call.
func (s *Slot) Filled() bool { return s != nil && s.committer != nil }

// Take empties the slot and returns what it held, which may be nil.
func (s *Slot) Take() Committer {
	c := s.committer
	s.committer = nil
	return c
}
