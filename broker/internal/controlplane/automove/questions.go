package automove

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/internal/protocol"
)

// Any broker passes the first two on to the controller, as the last two.
const (
	askControllerStatus = relay.Question[struct{}, protocol.AutomaticMoves]("moves.controller.status")
	askControllerOrder  = relay.Question[protocol.MoveOrder, struct{}]("moves.controller.order")
)

// Register answers the questions of the commands and the console. A single broker has a nil Mover.
func (m *Mover) Register(r *relay.Registry) {
	relay.AnswerWaiting(r, protocol.DescribeMoves,
		func(ctx context.Context, req api.Request, in struct{}) (protocol.AutomaticMoves, error) {
			return askController(ctx, r.Caller(req), askControllerStatus, in)
		})
	relay.AnswerWaiting(r, protocol.OrderMoves,
		func(ctx context.Context, req api.Request, in protocol.MoveOrder) (struct{}, error) {
			return askController(ctx, r.Caller(req), askControllerOrder, in)
		})
	relay.AnswerWaiting(r, askControllerStatus, m.answerStatus)
	relay.AnswerWaiting(r, askControllerOrder, m.answerOrder)
	relay.AnswerWaiting(r, askRemoveLater, m.answerRemoveLater)
}

// ReadStatus asks the controller for the status, with the rights of the caller.
func ReadStatus(ctx context.Context, c relay.Caller) (protocol.AutomaticMoves, error) {
	return askController(ctx, c, askControllerStatus, struct{}{})
}

func askController[In, Out any](ctx context.Context, c relay.Caller, q relay.Question[In, Out], in In) (out Out, err error) {
	id := c.Cluster().Controller
	if id < 0 {
		return out, errNoController()
	}
	return relay.Ask(ctx, c, id, q, in)
}

func errNoController() error {
	return kafkaerr.New(kerr.NotController, "the controller is changing or there is none; see gregor cluster status, and try again")
}

func errSingleBroker() error {
	return kafkaerr.New(kerr.InvalidRequest, "this is a single broker, and only a cluster moves replicas")
}

func (m *Mover) answerStatus(ctx context.Context, req api.Request, _ struct{}) (protocol.AutomaticMoves, error) {
	if err := req.Check(api.Describe, api.Cluster()); err != nil {
		return protocol.AutomaticMoves{}, err
	}
	if m == nil {
		return protocol.AutomaticMoves{}, errSingleBroker()
	}
	if s, ok := m.Status(); ok {
		return s, nil
	}
	// A new controller has not made its first step yet.
	if err := m.order(ctx, protocol.MoveOrder{}, req.Sender()); err != nil {
		return protocol.AutomaticMoves{}, err
	}
	if s, ok := m.Status(); ok {
		return s, nil
	}
	return protocol.AutomaticMoves{}, errNoController()
}

func (m *Mover) answerOrder(ctx context.Context, req api.Request, o protocol.MoveOrder) (none struct{}, err error) {
	if err := req.Check(api.Alter, api.Cluster()); err != nil {
		return none, err
	}
	if m == nil {
		return none, errSingleBroker()
	}
	return none, m.order(ctx, o, req.Sender())
}

// order carries out an order between two steps, so that no move starts against it once it has returned.
func (m *Mover) order(ctx context.Context, o protocol.MoveOrder, by slog.Attr) error {
	return m.betweenSteps(ctx, func(ctx context.Context, r *run) error { return r.apply(ctx, o, by) })
}

func (m *Mover) betweenSteps(ctx context.Context, change func(context.Context, *run) error) error {
	result := make(chan error, 1)
	carryOut := func(ctx context.Context, r *run) {
		if r == nil {
			result <- errNoController()
			return
		}
		err := change(ctx, r)
		if err == nil {
			r.nextLook = time.Time{}
			r.tryStep(ctx, time.Now())
		}
		result <- err
	}
	select {
	case m.orders <- carryOut:
	case <-m.stopped:
		return errNoController()
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *run) apply(ctx context.Context, o protocol.MoveOrder, by slog.Attr) error {
	if err := r.load(ctx); err != nil {
		return err
	}
	s, before := &r.state, r.state
	if len(o.Begin)+len(o.End) > 0 {
		known := r.knownBrokers()
		if unknown := without(slices.Concat(o.Begin, o.End), known...); len(unknown) > 0 {
			return kafkaerr.New(kerr.BrokerIDNotRegistered, "the cluster has no broker %d; its brokers are %v", unknown[0], known)
		}
	}
	if o.Paused != nil {
		s.Paused = *o.Paused
	}
	s.Maintenance, s.Drained = without(with(s.Maintenance, o.Begin...), o.End...), without(s.Drained, o.End...)
	if err := r.save(ctx); err != nil {
		return err
	}
	r.losing = without(r.losing, o.End...)
	if s.Paused && !before.Paused {
		r.Logger.Info("automatic moves paused", by)
	} else if before.Paused && !s.Paused {
		r.Logger.Info("automatic moves resumed", by)
	}
	for _, id := range without(s.Maintenance, before.Maintenance...) {
		r.Logger.Info("maintenance began", "broker", id, by)
	}
	for _, id := range without(before.Maintenance, s.Maintenance...) {
		delete(r.absent, id) // it may be starting right now, so it gets the whole time
		r.Logger.Info("maintenance ended", "broker", id, by)
	}
	return nil
}

func (r *run) knownBrokers() []int32 {
	known := with(r.state.Maintenance, slices.Concat(r.state.Drained, r.Members())...)
	for _, b := range r.controller.Brokers() {
		known = with(known, b.ID)
	}
	for _, p := range r.controller.Partitions() {
		for _, id := range p.Replicas {
			if !slices.Contains(known, id) {
				known = with(known, id)
			}
		}
	}
	return known
}
