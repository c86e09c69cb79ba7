package clusterwide

import (
	"context"
	"errors"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/internal/protocol"
	"gregor/wire"
)

// clientWait is how long a client's request waits for this broker to catch up. It exceeds maxWait, which is the longest
// that the catching up takes once the controller has made contact.
const clientWait = 5 * time.Second

// flushQuestion is answered by the controller when the given broker has applied all that was decided before.
const flushQuestion = relay.Question[int32, struct{}]("cluster.flush")

func (f *Front) flush(ctx context.Context, broker int32) (none struct{}, err error) {
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	return none, f.config.Controller.FlushTo(ctx, broker)
}

// becomeCurrent closes f.current when this broker knows what the others may have shown before its start.
func (f *Front) becomeCurrent() {
	select {
	case <-f.config.Informed:
	case <-f.ctx.Done():
		return
	}
	defer close(f.current)
	live := f.config.Cluster.Snapshot()
	if live.Controller == live.Self {
		return
	}
	// The controller's first request has the state from when this broker registered. Later changes are queued behind it.
	ctx, cancel := context.WithTimeout(f.ctx, maxWait)
	defer cancel()
	// If the controller is gone or lacks the question, this broker is no further behind than a slow one that runs.
	_, _ = relay.Ask(ctx, f.config.Asking.Self(), live.Controller, flushQuestion, live.Self)
}

// whenCurrent is the interceptor of the requests that describe brokers and topics. A client would take a missing topic
// for a deleted one, and hash its keys over too few partitions.
func (f *Front) whenCurrent(ctx context.Context, req api.Request, serve api.Handler) wire.Reply {
	switch {
	case f.isCurrent():
	case req.FromBroker: // the controller may be checking which broker it has reached
	case req.Conn.SoftwareName == protocol.SoftwareName || relay.Relayed(req):
		// Commands and the console must be able to show why no controller reaches this broker.
		f.awaitCurrent(ctx, time.Until(f.operatorDeadline()))
	default:
		f.awaitCurrent(ctx, clientWait)
		if !f.isCurrent() {
			// No error code would make every client ask another broker.
			err := errors.New("no controller has reached this broker since its start; run gregor health to see why")
			req.Conn.TurnAway(err)
			return wire.Reply{Close: err.Error()}
		}
	}
	return serve(ctx, req)
}

func (f *Front) isCurrent() bool {
	select {
	case <-f.current:
		return true
	default:
		return false
	}
}

func (f *Front) awaitCurrent(ctx context.Context, limit time.Duration) {
	select {
	case <-f.current:
	case <-time.After(limit):
	case <-ctx.Done():
	}
}
