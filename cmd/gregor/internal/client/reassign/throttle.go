package reassign

import (
	"context"
	"fmt"
	"strconv"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/topology"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

// Rate is the value of --throttle: bytes per second for each broker, or 0 for no limit.
type Rate int64

// Set implements pflag.Value.
func (r *Rate) Set(value string) error {
	n, err := changes.ParseRate(value)
	*r = Rate(n)
	return err
}

// String implements pflag.Value.
func (r *Rate) String() string { return strconv.FormatInt(int64(*r), 10) }

// Type implements pflag.Value.
func (r *Rate) Type() string { return "rate" }

// Throttle limits the traffic of the moves. It does nothing if rate is 0.
func Throttle(ctx context.Context, s *admin.Session, rate Rate, moves []placement.Move) error {
	if rate == 0 {
		return nil
	}
	running, err := runningBrokers(ctx, s)
	if err != nil {
		return err
	}
	if err := changes.Throttle(ctx, s.Transport(), int64(rate), moves, running); err != nil {
		return fmt.Errorf("setting the throttle: %w", err)
	}
	return nil
}

// Unthrottle removes the throttle unless a move is still in progress, and reports whether it has removed one.
func Unthrottle(ctx context.Context, s *admin.Session) (removed bool, err error) {
	running, err := runningBrokers(ctx, s)
	if err == nil {
		removed, err = changes.Unthrottle(ctx, s.Transport(), running)
	}
	if err != nil {
		return false, advice.Errorf("removing the throttle: %w; run %s to try again",
			s.Connection.Explain(err), advice.Command("cluster wait"))
	}
	return removed, nil
}

func runningBrokers(ctx context.Context, s *admin.Session) ([]int32, error) {
	ctx, cancel := s.Connection.WithTimeout(ctx)
	defer cancel()
	c, err := topology.Load(ctx, s)
	if err != nil {
		return nil, err
	}
	c.Probe(ctx, s)
	return c.Running(), nil
}
