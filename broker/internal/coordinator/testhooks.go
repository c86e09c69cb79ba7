package coordinator

import "gregor/broker/internal/core/controller"

// Only the tests of the area use this file. They run in a package of their own, so it cannot be an export_test.go.

// Config returns the runtime's configuration.
func (r *Runtime[S]) Config() Config { return r.config }

// Definition returns the definition of the runtime's topic.
func (r *Runtime[S]) Definition() controller.NewTopic { return r.topic }

// At is Find without the error.
func (r *Runtime[S]) At(key string) S {
	s, _ := r.Find(key)
	return s
}

// Stall blocks the loop's goroutine until resume is closed.
func (r *Runtime[S]) Stall(resume chan struct{}) {
	r.loop.schedule(&timer{tick: func() { <-resume }}, 1)
}

// AwaitLoop waits until the loop has looked at every Log that was woken before. A task is started after such a look,
// but the first may be started by a pass that had already looked.
func (r *Runtime[S]) AwaitLoop() {
	for range 2 {
		started := make(chan struct{})
		r.loop.spawn(func() { close(started) })
		<-started
	}
}

// SetLoading makes the log report that it is loading.
func (l *Log) SetLoading() { l.state.Store(stateLoading) }

// InFlight returns the number of writes that wait for their commit.
func (l *Log) InFlight() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.inFlight)
}
