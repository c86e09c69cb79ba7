package fetcher

import (
	"sync"

	"gregor/log"
)

// queue passes values to one goroutine, and never blocks the sender.
type queue[T any] struct {
	ready log.Signal

	mu     sync.Mutex
	values []T
}

func newQueue[T any]() *queue[T] { return &queue[T]{ready: make(log.Signal, 1)} }

func (q *queue[T]) put(values ...T) {
	if len(values) == 0 {
		return
	}
	q.mu.Lock()
	q.values = append(q.values, values...)
	q.mu.Unlock()
	q.ready.Wake()
}

func (q *queue[T]) take() (values []T) {
	q.mu.Lock()
	defer q.mu.Unlock()
	values, q.values = q.values, nil
	return values
}
