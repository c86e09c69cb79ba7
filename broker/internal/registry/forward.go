package registry

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/registry/model"
	"gregor/broker/internal/registry/store"
	"gregor/internal/limits/backoff"
)

const (
	// leaderTimeout limits one attempt on the leader, so that its reason arrives before the request times out.
	leaderTimeout = 10 * time.Second
	// leaderCheck is how often a forwarded request looks for a new leader.
	leaderCheck = 50 * time.Millisecond
	// deposedWait is how long a former leader has to report the outcome of a request that cannot be repeated.
	deposedWait = time.Second

	firstBackoff, maxBackoff = 2 * time.Millisecond, 100 * time.Millisecond
)

// reply is the answer of a broker that was taken for the leader.
type reply[T any] struct {
	Value T `json:"value"`
	// Retry says why there is no value. Unless Uncertain is set, nothing was changed.
	Retry     string `json:"retry,omitempty"`
	Uncertain bool   `json:"uncertain,omitempty"`
}

// withView runs f on this broker's state. Any error of f asks for another attempt.
func withView[T any](
	ctx context.Context, s *Service, f func(context.Context, store.View) (T, error),
) (r reply[T], err error) {
	if s == nil {
		return r, kafkaerr.New(kerr.InvalidConfig, "its registry is off; set gregor.registry.listener on every broker")
	}
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	view, err := s.config.Store.View(ctx)
	if err == nil {
		r.Value, err = f(ctx, view)
	}
	if err != nil {
		return reply[T]{Retry: err.Error(), Uncertain: errors.Is(err, store.ErrUncertain)}, nil
	}
	return r, nil
}

// atLeader asks the leader until it has an answer or ctx ends, since many clients do not retry. A request that is not
// repeatable is sent again only if it is known to have changed nothing.
func atLeader[T any](
	ctx context.Context, s *store.Store, repeatable bool, ask func(leader int32) (reply[T], error),
) (none T, failure error) {
	var retry backoff.Backoff
	for {
		again := true
		if leader, err := s.Leader(); err != nil {
			failure = model.NoLeader.Errorf("%v", err)
		} else if r, err := ask(leader); err != nil {
			if failure == nil || ctx.Err() == nil || !repeatable { // otherwise the earlier reason says more
				failure = model.ForwardingFailed.Errorf("broker %d leads the schema registry, but %v", leader, err)
			}
			_, silent := errors.AsType[relay.Unreachable](err)
			again = silent && repeatable
		} else if r.Retry != "" {
			failure, again = model.NoLeader.Errorf("%s", r.Retry), repeatable || !r.Uncertain
		} else {
			return r.Value, nil
		}
		if !again || backoff.Sleep(ctx, retry.Next(firstBackoff, maxBackoff)) != nil {
			return none, failure
		}
	}
}

// whileLeading ends the wait for a broker when another one leads, since a broker that hangs keeps its connections open.
func whileLeading[T any](
	ctx context.Context, s *store.Store, leader int32, repeatable bool, ask func(context.Context) (reply[T], error),
) (reply[T], error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watch := time.AfterFunc(leaderCheck, func() { // most requests end before they need a goroutine
		for backoff.Sleep(ctx, leaderCheck) == nil {
			if current, err := s.Leader(); err != nil || current == leader {
				continue
			}
			if repeatable || backoff.Sleep(ctx, deposedWait) == nil {
				cancel(store.ErrUncertain)
			}
		}
	})
	defer watch.Stop()
	r, err := ask(ctx)
	if cause := context.Cause(ctx); err != nil && errors.Is(cause, store.ErrUncertain) {
		return reply[T]{Retry: cause.Error(), Uncertain: true}, nil
	}
	return r, err
}
