package clusterwide

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/internal/limits/backoff"
	"gregor/wire"
)

const (
	// maxSearch is how long a request waits for a controller that takes it. It covers an election. The
	// controller may work on it for that long too, or for the request's timeout if that is longer.
	maxSearch = 10 * time.Second
	// maxForwarded leaves room for the encoding of a question within the 16 MiB of a frame.
	maxForwarded = 8 << 20
)

// atController returns an interceptor that has the controller handle a request with next.
func (f *Front) atController(next api.Interceptor) api.Interceptor {
	return func(ctx context.Context, req api.Request, serve api.Handler) wire.Reply {
		// Brokers and consoles choose the controller themselves, so nothing is forwarded twice.
		mayForward := !req.FromBroker && !relay.IsRelayed(req) && req.Size <= maxForwarded
		deadline := time.Now().Add(min(maxSearch, halfTimeout(req.Body)))
		for !f.config.TurnsAway() {
			var reply wire.Reply
			switch {
			case f.config.Controller.Ready():
				reply = next(ctx, req, serve)
				if ctx.Err() != nil && hasUnknownError(wire.MessageOf(reply.Body)) {
					return wire.Reply{Close: "the broker stops"} // after which the sender tries the next controller
				}
			case f.config.Elected(): // it is still reading the topics
			case !mayForward:
				return serve(ctx, req)
			default:
				reply, mayForward = f.forward(ctx, req, deadline)
			}
			if reply.Body != nil && !needsController(wire.MessageOf(reply.Body)) {
				return reply
			}
			if time.Now().After(deadline) || backoff.Sleep(ctx, tick) != nil {
				break
			}
		}
		return next(ctx, req, serve) // NOT_CONTROLLER, unless this broker has just been elected
	}
}

// forward makes one attempt, and returns the zero reply if it has no response. Apache Kafka is never asked, because it
// would check the rights of this broker and not those of the client.
//
// As in Kafka, a request is repeated if its response is lost, and may then find its own change. A controller that has
// been replaced cannot make that change afterwards, because its writes check the controller epoch.
func (f *Front) forward(ctx context.Context, req api.Request, deadline time.Time) (reply wire.Reply, supported bool) {
	live := f.config.Cluster.Snapshot()
	if live.Controller < 0 || live.Controller == live.Self {
		return reply, true
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithTimeout(ctx, max(maxSearch, timeoutOf(req.Body)))
	defer cancel()
	watching.Go(func() {
		defer cancel()
		f.awaitReplacement(ctx, live.Controller, deadline)
	})

	caller := f.config.Forwarding.Caller(req).OnListener(req.Conn.Listener)
	resp, err := relay.Forward(ctx, caller, live.Controller, req.Body)
	if err != nil {
		silent, _ := errors.AsType[relay.Unreachable](err)
		return reply, !silent.Unsupported
	}
	reply = wire.Reply{Body: wire.Message(resp), Mute: caller.Throttled()}
	if r, ok := resp.(kmsg.ThrottleResponse); ok {
		millis, _ := r.Throttle()
		reply.Mute = max(reply.Mute, time.Duration(millis)*time.Millisecond)
	}
	return reply, true
}

// awaitReplacement returns when a controller's response is no longer worth waiting for, or ctx ends.
func (f *Front) awaitReplacement(ctx context.Context, controller int32, deadline time.Time) {
	for backoff.Sleep(ctx, tick) == nil {
		if time.Now().After(deadline) && !f.config.Fit(controller) {
			return
		}
		if f.config.Cluster.Snapshot().Controller != controller || f.config.Elected() || f.config.TurnsAway() {
			return
		}
	}
}
