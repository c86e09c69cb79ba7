package coordinator

import (
	"context"
	"time"

	"gregor/broker/internal/core/relay"
)

// askTimeout is short because a repeated question does no harm, and the partition may have another leader by then.
const askTimeout = 4 * time.Second

// Ask puts a question to the leader of a partition. If that is this broker, serve answers it.
func Ask[In, Out any](
	ctx context.Context, self relay.Caller, leader int32,
	q relay.Question[In, Out], serve func(context.Context, In) (Out, error), in In,
) (Out, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if leader == self.Cluster().Self {
		return serve(ctx, in)
	}
	return relay.Ask(ctx, self, leader, q, in)
}

// Answer lets serve answer the other brokers' calls of Ask.
func Answer[In, Out any](r *relay.Registry, q relay.Question[In, Out], serve func(context.Context, In) (Out, error)) {
	relay.AnswerBrokers(r, q, func(ctx context.Context, in In) (Out, error) {
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		return serve(ctx, in)
	})
}
