package keylock

import (
	"context"
	"slices"
	"sync"
)

// Locks is a set of locks by key. The zero value is ready to use, and a key takes memory only while it is in use.
type Locks struct {
	mu    sync.Mutex
	byKey map[string]*lock
}

type lock struct {
	held  chan struct{} // capacity 1
	users int           // the holder and those who wait; guarded by Locks.mu
}

// Lock locks all keys, or none if ctx ends while it waits. It takes them in sorted order, so calls cannot deadlock
// unless a caller already holds a key.
func (l *Locks) Lock(ctx context.Context, keys ...string) (unlock func(), err error) {
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	var taken []*lock
	unlock = func() {
		for i, k := range taken {
			<-k.held
			l.leave(keys[i], k)
		}
	}
	for _, key := range keys {
		k := l.enter(key)
		select {
		case k.held <- struct{}{}:
			taken = append(taken, k)
		case <-ctx.Done():
			l.leave(key, k)
			unlock()
			return nil, ctx.Err()
		}
	}
	return unlock, nil
}

func (l *Locks) enter(key string) *lock {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byKey == nil {
		l.byKey = map[string]*lock{}
	}
	k := l.byKey[key]
	if k == nil {
		k = &lock{held: make(chan struct{}, 1)}
		l.byKey[key] = k
	}
	k.users++
	return k
}

func (l *Locks) leave(key string, k *lock) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if k.users--; k.users == 0 {
		delete(l.byKey, key)
	}
}
