package admission

import (
	"fmt"
	"log/slog"
	"runtime"
	"sync"
	"time"

	"gregor/broker/internal/core/loglimit"
	"gregor/internal/problem"
)

const (
	// longWait is the time in the queue from which a request counts as slowed down.
	longWait = 250 * time.Millisecond
	// A broker is overloaded when it has slowed requests down in sustainedSeconds different seconds, so that a burst or
	// a pause of the process does not count. A time of calmPeriod without such a request starts the count again.
	sustainedSeconds = 5
	calmPeriod       = 5 * time.Second

	fix = "give the broker more CPU or add brokers, or reduce the load with larger batches (linger.ms) or quotas"
)

// Problems is the health check.
func (q *Queue) Problems(broker int32) []problem.Problem {
	wait, overloaded := q.overload.current(q.now())
	if !overloaded {
		return nil
	}
	return []problem.Problem{{
		Kind: problem.CPUOverloaded, Subject: problem.Broker(broker), Fix: fix,
		Cause: fmt.Sprintf("broker %d lacks CPU, so each request of a producer or consumer waits about %v",
			broker, wait.Round(100*time.Millisecond)),
	}}
}

// overload judges the waits of requests.
type overload struct {
	logger   *slog.Logger
	warnings loglimit.Limiter

	mu      sync.Mutex
	seconds int
	at      time.Duration // when the last long wait ended
	wait    time.Duration // its length
}

func (o *overload) note(now, wait time.Duration) {
	if wait >= longWait && o.count(now, wait) >= sustainedSeconds && o.warnings.Allow() {
		o.logger.Warn("this broker lacks CPU and slows its clients down; "+fix,
			"wait", wait.Round(time.Millisecond), "cores", runtime.GOMAXPROCS(0))
	}
}

func (o *overload) count(now, wait time.Duration) (seconds int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now-o.at > calmPeriod {
		o.seconds = 0
	}
	if now/time.Second > o.at/time.Second {
		o.seconds++
	}
	o.at, o.wait = max(o.at, now), wait
	return o.seconds
}

// current returns how long requests wait, if the broker is overloaded.
func (o *overload) current(now time.Duration) (wait time.Duration, overloaded bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.wait, o.seconds >= sustainedSeconds && now-o.at <= calmPeriod
}
