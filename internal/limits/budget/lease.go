package budget

import "context"

// Lease is what one request holds of a Budget. It is for one goroutine. The zero value holds nothing.
type Lease struct {
	budget *Budget
	held   int64
	waiter *Waiter // only while the request is or may be favored
}

// Lease returns a lease that holds nothing yet.
func (b *Budget) Lease() Lease { return Lease{budget: b} }

// Held returns the bytes of the lease.
func (l *Lease) Held() int64 { return l.held }

// TryGrow adds n bytes if that needs no wait.
func (l *Lease) TryGrow(n int64) bool {
	if l.waiter != nil && l.budget.Try(l.waiter, n) || l.waiter == nil && l.budget.Take(n) {
		l.held += n
		return true
	}
	return false
}

// Grow waits for n more bytes. It reports false if ctx ends first.
func (l *Lease) Grow(ctx context.Context, n int64) bool {
	if l.TryGrow(n) {
		return true
	}
	granted := make(chan struct{})
	l.waiter = &Waiter{Wake: func() { close(granted) }} // an earlier one is neither queued nor favored
	if !l.budget.Acquire(l.waiter, n) {
		select {
		case <-granted:
			l.budget.Granted(l.waiter)
		case <-ctx.Done():
			l.leave()
			return false
		}
	}
	l.held += n
	return true
}

// Shrink gives back all but n bytes. If that brings the budget within its limit, another request can be favored.
func (l *Lease) Shrink(n int64) {
	if n < l.held {
		l.budget.Release(l.held - n)
		l.held = n
	}
	if l.waiter != nil && (l.held == 0 || l.budget.Used() <= l.budget.Limit) {
		l.leave()
	}
}

// Release gives back everything. It may be called again.
func (l *Lease) Release() { l.Shrink(0) }

func (l *Lease) leave() {
	l.budget.Leave(l.waiter)
	l.waiter = nil
}
