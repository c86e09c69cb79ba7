package coordinator

import (
	"context"
	"math"
	"sync"
	"time"

	"gregor/log"
	"gregor/log/batch"
)

// loop is the goroutine that reports completed writes and runs timers.
type loop struct {
	clock    *timerClock
	now      func() time.Time
	builders sync.Pool // of *batch.Builder
	timers   timers
	wakeups  log.Signal // there is work in ready or tasks, or an earlier timer

	mu    sync.Mutex
	ready []*Log   // logs whose writes may have completed
	tasks []func() // to be started

	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
}

func newLoop(now func() time.Time) *loop {
	l := &loop{clock: newTimerClock(), now: now, wakeups: make(log.Signal, 1)}
	l.builders.New = func() any { return new(batch.Builder) }
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

func (l *loop) stopped() bool { return l.ctx.Err() != nil }

func (l *loop) run() {
	timer := time.NewTimer(math.MaxInt64)
	defer timer.Stop()
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-l.wakeups:
		case <-timer.C:
		}
		l.completeReady()
		l.startTasks()
		timer.Reset(l.fire())
	}
}

// spawn has the loop start f on a goroutine. Starting it here could race with the wait in Stop.
func (l *loop) spawn(f func()) {
	l.mu.Lock()
	l.tasks = append(l.tasks, f)
	l.mu.Unlock()
	l.wakeups.Wake()
}

func (l *loop) startTasks() {
	l.mu.Lock()
	tasks := l.tasks
	l.tasks = nil
	l.mu.Unlock()
	for _, f := range tasks {
		l.running.Go(f)
	}
}

func (l *loop) completeReady() {
	l.mu.Lock()
	ready := l.ready
	l.ready = nil
	l.mu.Unlock()
	for _, p := range ready {
		p.complete()
	}
}
