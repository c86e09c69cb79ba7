package initiator

import (
	"cmp"
	"context"
	"sync"
	"time"
)

const (
	fetchTimeout = 10 * time.Second // for a login without a valid ticket
	fetchPause   = time.Second      // for which such logins get the last error
	renewTimeout = time.Second      // for a login that can fall back on its ticket
	renewPause   = 5 * time.Second
	renewPercent = 80 // of a ticket's lifetime, as in Kafka
	// refusedAfter is the time without a broker's reply after which its ticket is replaced. The broker may have lost the
	// key for it, and a SASL mechanism is not told of a refusal.
	refusedAfter = 2 * time.Second
)

type beforeKDCKey struct{}

// BeforeKDC returns a context with which Authenticate calls f before it waits for a KDC, on the caller's goroutine.
func BeforeKDC(ctx context.Context, f func()) context.Context {
	return context.WithValue(ctx, beforeKDCKey{}, f)
}

type fetchFunc func(ctx context.Context, renewal bool) (*ticket, error)

// slot keeps the ticket for one host, and decides when to ask for the next.
type slot struct {
	now  func() time.Time
	turn chan struct{}

	mu         sync.Mutex
	ticket     *ticket
	renewAt    time.Time
	unanswered time.Time // when the ticket was first used since the broker last accepted one, or zero
	askedAt    time.Time
	err        error // of the last fetch
}

func newSlot(now func() time.Time) *slot { return &slot{now: now, turn: make(chan struct{}, 1)} }

func (s *slot) get(ctx context.Context, fetch fetchFunc) (*ticket, error) {
	valid, due, err := s.use()
	if !due {
		return valid, err
	}
	if f, ok := ctx.Value(beforeKDCKey{}).(func()); ok {
		f()
	}
	timeout := fetchTimeout
	if valid != nil {
		timeout = renewTimeout
		if deadline, ok := ctx.Deadline(); ok { // leave time for the login itself
			timeout = min(timeout, time.Until(deadline)/2)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if !s.takeTurn(ctx, valid == nil) {
		if valid != nil {
			return valid, nil
		}
		return nil, cmp.Or(err, errNoKDCInTime)
	}
	defer func() { <-s.turn }()
	if valid, due, err = s.use(); !due {
		return valid, err
	}
	t, err := fetch(ctx, valid != nil)
	// That one caller gives up must not fail the others. With a valid ticket, it only spares them the wait.
	if err == nil || valid != nil || ctx.Err() != context.Canceled {
		s.store(t, err)
	}
	if t = cmp.Or(t, valid); t != nil {
		return t, nil
	}
	return nil, err
}

func (s *slot) takeTurn(ctx context.Context, wait bool) bool {
	select {
	case s.turn <- struct{}{}:
		return true
	default:
	}
	if wait {
		select {
		case s.turn <- struct{}{}:
			return true
		case <-ctx.Done():
		}
	}
	return false
}

// use returns the ticket if it is valid, or else the last error, and whether it is time to ask the KDC.
func (s *slot) use() (valid *ticket, due bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	if s.ticket == nil || !s.ticket.validAt(now) {
		return nil, s.err == nil || now.Sub(s.askedAt) >= fetchPause, s.err
	}
	if s.unanswered.IsZero() {
		s.unanswered = now
	}
	wanted := now.After(s.renewAt) || now.Sub(s.unanswered) >= refusedAfter
	return s.ticket, wanted && now.Sub(s.askedAt) >= renewPause, nil
}

func (s *slot) store(t *ticket, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	if s.askedAt, s.err = now, err; err == nil {
		s.ticket, s.unanswered, s.renewAt = t, now, now.Add(t.end.Sub(now)/100*renewPercent)
	}
}

func (s *slot) accepted() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unanswered = time.Time{}
}
