package coordinator

import (
	"context"
	"sync"
	"time"
)

// Barrier delays the steps that tie several partitions together, while a backup or a mirror reads the ends of all
// logs. The zero value is open.
type Barrier struct {
	switching sync.Mutex // held while it closes, and while it opens and runs what has waited

	mu      sync.Mutex
	timeout *time.Timer // not nil while it is closed; changed under both locks
	waiting []func()
}

// Pass calls now if the barrier is open, and reports whether it is. Close waits for now, which must not block.
// Otherwise later is called when the barrier opens, before it can close again.
func (b *Barrier) Pass(now, later func()) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.timeout != nil {
		b.waiting = append(b.waiting, later)
		return false
	}
	now()
	return true
}

// Wait returns nil once the barrier has been open. b may be nil.
func (b *Barrier) Wait(ctx context.Context) error {
	if b == nil {
		return nil
	}
	opened := make(chan struct{})
	if b.Pass(func() {}, func() { close(opened) }) {
		return nil
	}
	select {
	case <-opened:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close closes the barrier until open is called, limit has passed, or Close is called again. open reports whether it
// was the first of these. read may look at what the now functions of Pass have written.
func (b *Barrier) Close(limit time.Duration, read func()) (open func() bool) {
	b.switching.Lock()
	defer b.switching.Unlock()
	b.open()
	return b.close(limit, read)
}

// TryClose is Close, except that it returns nil if the barrier is closed already.
func (b *Barrier) TryClose(limit time.Duration, read func()) (open func() bool) {
	b.switching.Lock()
	defer b.switching.Unlock()
	if b.timeout != nil {
		return nil
	}
	return b.close(limit, read)
}

// close needs switching.
func (b *Barrier) close(limit time.Duration, read func()) (open func() bool) {
	var timeout *time.Timer
	open = func() bool {
		b.switching.Lock()
		defer b.switching.Unlock()
		if b.timeout != timeout {
			return false
		}
		b.open()
		return true
	}
	timeout = time.AfterFunc(limit, func() { open() })
	b.mu.Lock()
	defer b.mu.Unlock()
	b.timeout = timeout
	read()
	return open
}

// open needs switching.
func (b *Barrier) open() {
	if b.timeout == nil {
		return
	}
	b.timeout.Stop()
	b.mu.Lock()
	waiting := b.waiting
	b.timeout, b.waiting = nil, nil
	b.mu.Unlock()
	for _, later := range waiting {
		later()
	}
}
