package lockout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"
)

// ErrPaused matches a refusal that is repeated without asking the server.
var ErrPaused = errors.New("the login is paused")

// Policy weighs the cost of a pause against that of another refusal.
type Policy int

const (
	// Essential is for servers without which the broker cannot serve its clients: other brokers, ZooKeeper and the
	// bucket. They refuse for a moment whenever a credential changes, so the pause grows slowly, up to 5 seconds.
	Essential Policy = iota
	// Remote is for other servers that lock no accounts. The pause doubles up to a minute.
	Remote
	// Account is for a key or a password that a directory checks. Directories commonly lock an account after ten
	// failures, and forget failures after half an hour. Each Guard uses up two, and then one in an hour.
	Account
)

const longestPause = time.Hour

// after returns the pause that follows another. There is no jitter: a directory forgets failures only if all brokers
// stay away at the same time.
func (p Policy) after(last time.Duration) time.Duration {
	switch {
	case p == Essential:
		return min(max(last+last/4, 50*time.Millisecond), 5*time.Second)
	case p == Remote:
		return min(max(2*last, 2*time.Second), time.Minute)
	case last == 0:
		return 30 * time.Second
	}
	return longestPause
}

// Login identifies the attempts that share a pause.
type Login struct {
	Policy Policy
	// Server is empty if all servers would give the same answer.
	Server string
	// Credential is any text that changes with the credential. It is not needed if each credential has its own Guard.
	Credential string
}

// Guard remembers refusals. The zero value is ready, and safe for concurrent use.
type Guard struct {
	// Veto, if it is set, runs before each attempt at an Account, and prevents it with an error. Brokers that share the
	// account use it to learn of each other's refusals.
	Veto func(context.Context) error

	makeTurn sync.Once
	turn     chan struct{}

	mu     sync.Mutex
	pauses map[Login]pause
}

// pause is also the error of the attempts that fall into it.
type pause struct {
	cause  error
	length time.Duration
	end    time.Time
}

func (p pause) Unwrap() []error { return []error{p.cause, ErrPaused} }

func (p pause) Error() string {
	if p.length < time.Minute {
		return p.cause.Error()
	}
	return fmt.Sprintf("%v (not tried again before %s unless it changes)", p.cause, p.end.UTC().Format(time.RFC3339))
}

// Attempt tries a credential. With an error it returns how many of its passwords or keys the server has refused.
type Attempt = func() (refusals int, err error)

// Try makes an attempt, or returns the last refusal during a pause. Attempts at an Account run one at a time, so that
// connections that open together cause one refusal.
func (g *Guard) Try(ctx context.Context, l Login, attempt Attempt) error {
	if l.Policy == Account {
		g.makeTurn.Do(func() { g.turn = make(chan struct{}, 1) })
		select {
		case g.turn <- struct{}{}:
			defer func() { <-g.turn }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if err := g.Check(l); err != nil {
		return err
	}
	if l.Policy == Account && g.Veto != nil {
		if err := g.Veto(ctx); err != nil {
			return err
		}
	}
	refusals, err := attempt()
	if err == nil {
		g.Accepted(l)
	} else if refusals > 0 {
		g.note(l, refusals, err)
	}
	return err
}

// Check returns the last refusal during a pause. With Accepted and Refused, it replaces Try where a library logs in.
func (g *Guard) Check(l Login) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if p, found := g.pauses[l]; found && time.Now().Before(p.end) {
		return p
	}
	return nil
}

// AccountPaused reports whether any login with the policy Account is paused.
func (g *Guard) AccountPaused() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for l, p := range g.pauses {
		if l.Policy == Account && time.Now().Before(p.end) {
			return true
		}
	}
	return false
}

// Accepted forgets the refusals of a login.
func (g *Guard) Accepted(l Login) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.pauses, l)
}

// Refused begins a pause.
func (g *Guard) Refused(l Login, cause error) { g.note(l, 1, cause) }

func (g *Guard) note(l Login, refusals int, cause error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now, last := time.Now(), g.pauses[l]
	if now.Before(last.end) || errors.Is(cause, ErrPaused) { // concurrent attempts count once
		return
	}
	length := last.length
	for range refusals {
		length = l.Policy.after(length)
	}
	if g.pauses == nil {
		g.pauses = map[Login]pause{}
	}
	maps.DeleteFunc(g.pauses, func(_ Login, p pause) bool { return now.Sub(p.end) > longestPause })
	g.pauses[l] = pause{cause, length, now.Add(length)}
}

// Reset ends all pauses, for an operator who has corrected the account at the server.
func (g *Guard) Reset() {
	g.mu.Lock()
	defer g.mu.Unlock()
	clear(g.pauses)
}
