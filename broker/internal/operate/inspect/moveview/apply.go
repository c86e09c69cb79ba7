package moveview

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/controlplane/automove"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/adminrelay"
	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/internal/admin"
	"gregor/internal/protocol/placement"
)

// Plan is a set of moves to start or to cancel.
type Plan struct {
	Moves    []Move              `json:"moves"`
	Warnings []string            `json:"warnings"`
	Silent   []relay.Unreachable `json:"silent_brokers"`
	Throttle int64               `json:"throttle,omitempty"` // bytes per second

	cancel    bool
	throttle  automove.ConsoleThrottle
	throttled []placement.Move
}

// Assignments returns the moves without what changes while they run.
func (p Plan) Assignments() []placement.Move {
	moves := make([]placement.Move, len(p.Moves))
	for i, m := range p.Moves {
		moves[i] = m.Move
	}
	return moves
}

// Bytes returns how much the moves have copied, and how much they copy in all.
func (p Plan) Bytes() (copied, total int64) {
	for _, m := range p.Moves {
		copied, total = copied+m.Copied, total+m.Total
	}
	return copied, total
}

// PlanCancel returns the moves in progress of the partitions that selectors name, or all if there are no selectors.
func PlanCancel(ctx context.Context, c relay.Caller, selectors []string) (Plan, error) {
	if err := c.Request().Check(api.Alter, api.Cluster()); err != nil {
		return Plan{}, err
	}
	selected, err := selectPartitions(ctx, c, selectors)
	if err != nil {
		return Plan{}, err
	}
	running, err := admin.MovesInProgress(ctx, adminrelay.Cluster(c))
	if err != nil {
		return Plan{}, err
	}
	chosen := make(map[placement.ID]bool)
	for _, p := range selected {
		chosen[p.ID] = true
	}
	running = slices.DeleteFunc(running, func(m placement.Move) bool { return len(selectors) > 0 && !chosen[m.ID] })
	if running, err = admin.PlanCancellation(ctx, adminrelay.Cluster(c), running); err != nil {
		return Plan{}, err
	}
	plan, automatic := Plan{Warnings: []string{}, cancel: true}, brokerview.ReadMoves(ctx, c)
	plan.Moves, plan.Silent = describe(ctx, c, running, automatic)
	if slices.ContainsFunc(plan.Moves, func(m Move) bool { return m.Reason != "" }) && !automatic.Paused {
		plan.Warnings = append(plan.Warnings, "Automatic moves start again unless you run gregor cluster pause.")
	}
	return plan, nil
}

// Apply starts or cancels the moves, and does not wait for them. After an error, some may have been changed.
func (p Plan) Apply(ctx context.Context, c relay.Caller) error {
	if p.cancel {
		return p.cancelMoves(ctx, c)
	}
	if len(p.throttled) == 0 {
		return p.startMoves(ctx, c)
	}
	return p.throttle.RemoveAfter(ctx, c, func(ctx context.Context) error { return p.startMoves(ctx, c) })
}

func (p Plan) startMoves(ctx context.Context, c relay.Caller) error {
	if err := admin.Throttle(ctx, adminrelay.Cluster(c), p.Throttle, p.throttled, p.throttle.Brokers); err != nil {
		return kafkaerr.New(kafkaerr.Of(err), "no move was started, because setting the throttle failed: %v", err)
	}
	return p.withProgress(admin.StartMoves(ctx, adminrelay.Cluster(c), p.Assignments()))
}

func (p Plan) cancelMoves(ctx context.Context, c relay.Caller) error {
	cancelled, err := admin.CancelMoves(ctx, adminrelay.Cluster(c), p.Assignments())
	if err != nil {
		return p.withProgress(cancelled, err)
	}
	if finished := len(p.Moves) - cancelled; finished > 0 {
		return kafkaerr.New(kerr.NoReassignmentInProgress, "%s had just finished, so only %d could be cancelled",
			prose.Count(finished, "move"), cancelled)
	}
	return nil
}

func (p Plan) withProgress(accepted int, err error) error {
	if err == nil || accepted == 0 {
		return err
	}
	return kafkaerr.New(kafkaerr.Of(err), "%v (the controller has accepted %d of the %d partitions)",
		err, accepted, len(p.Moves))
}
