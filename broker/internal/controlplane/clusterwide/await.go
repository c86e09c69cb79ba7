package clusterwide

import (
	"context"
	"maps"
	"time"

	"gregor/broker/internal/core/relay"
)

const (
	// maxWait is how long a small change waits for a broker that seems to work.
	maxWait = 3 * time.Second
	// tick is how often a wait checks whether its broker is still worth waiting for.
	tick = 25 * time.Millisecond
	// askTimeout limits a question that no request waits for any more. Its broker is then waited for again.
	askTimeout = 30 * time.Second
)

// catchUpQuestion is answered when a broker has applied all changes of a subject that were made before.
const catchUpQuestion = relay.Question[Subject, struct{}]("cluster.catch-up")

func (f *Front) catchUp(ctx context.Context, subject Subject) (none struct{}, err error) {
	apply := f.config.CatchUp[subject]
	if apply == nil {
		return none, nil
	}
	if err := f.config.Tree.Sync(ctx); err != nil {
		return none, err
	}
	return none, apply(ctx)
}

// target is what a call waits for.
type target struct {
	broker  int32
	subject Subject
}

// AwaitTopics returns when the other brokers have applied this controller's changes, or are too slow to wait for.
func (f *Front) AwaitTopics(ctx context.Context) { f.await(ctx, Topics, maxWait) }

// await returns when the other brokers have applied the changes that this one has made to a subject. It does not wait
// for a broker that is unfit, or that is overdue with an earlier change. So a slow broker delays one change, and not
// each of a series.
func (f *Front) await(ctx context.Context, subject Subject, limit time.Duration) {
	ids := f.config.Cluster.Snapshot().IDs()
	waiting, done := map[int32]bool{}, make(chan int32, len(ids))
	for _, id := range ids {
		if f.worthWaiting(id) && f.start(target{id, subject}, limit, done) {
			waiting[id] = true
		}
	}
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	// Ticks are counted, so that a pause of this process is not taken for slowness of the others.
	for waited := time.Duration(0); len(waiting) > 0 && waited < limit; {
		select {
		case id := <-done:
			delete(waiting, id)
		case <-ticker.C:
			waited += tick
			maps.DeleteFunc(waiting, func(id int32, _ bool) bool { return !f.worthWaiting(id) })
		case <-ctx.Done():
			return
		}
	}
}

func (f *Front) worthWaiting(id int32) bool {
	return f.config.Cluster.IsPeer(id) && f.config.Fit(id)
}

// start calls a broker in the background, unless it is overdue, and sends its id to done afterwards.
func (f *Front) start(to target, limit time.Duration, done chan<- int32) (started bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.overdue[to] > 0 || f.ctx.Err() != nil {
		return false
	}
	f.running.Go(func() {
		late := time.AfterFunc(limit, func() { f.addOverdue(to, 1) })
		f.call(to.broker, to.subject)
		if !late.Stop() {
			f.addOverdue(to, -1)
		}
		done <- to.broker
	})
	return true
}

func (f *Front) addOverdue(to target, calls int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.overdue[to] += calls
}

// call ignores errors. A broker that cannot answer, such as Apache Kafka, still follows the metadata by itself.
func (f *Front) call(id int32, subject Subject) {
	if subject == Topics {
		_ = f.config.Controller.FlushTo(f.ctx, id)
		return
	}
	ctx, cancel := context.WithTimeout(f.ctx, askTimeout)
	defer cancel()
	_, _ = relay.Ask(ctx, f.config.Asking.Self(), id, catchUpQuestion, subject)
}
