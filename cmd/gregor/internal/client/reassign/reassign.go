package reassign

import (
	"context"
	"errors"
	"fmt"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

// Run carries out the stages of a plan one after the other, and returns when the last has finished. If rate is not 0,
// it throttles them. The error says what goes on in the cluster, also when ctx ends.
func Run(ctx context.Context, s *admin.Session, rate Rate, stages ...[]placement.Move) error {
	unstarted := 0
	for _, moves := range stages {
		unstarted += len(moves)
	}
	for _, moves := range stages {
		started, err := runStage(ctx, s, rate, moves)
		if unstarted -= started; err != nil {
			return unfinished(ctx, s, err, rate, unstarted)
		}
	}
	if rate == 0 {
		return nil
	}
	_, err := Unthrottle(ctx, s)
	return err
}

func runStage(ctx context.Context, s *admin.Session, rate Rate, moves []placement.Move) (started int, err error) {
	if len(moves) == 0 {
		return 0, nil
	}
	// Each stage sets its own throttle, because another command may remove it whenever nothing is moving.
	if err := Throttle(ctx, s, rate, moves); err != nil {
		return 0, err
	}
	if started, err = changes.StartMoves(ctx, s.Transport(), moves); err != nil {
		return started, err
	}
	if err := await(ctx, s, moves); err != nil {
		return started, err
	}
	return started, verify(ctx, s, moves)
}

// Wait returns when the moves, which are in progress, have finished or were cancelled.
func Wait(ctx context.Context, s *admin.Session, moves []placement.Move) error {
	if err := await(ctx, s, moves); err != nil {
		return unfinished(ctx, s, err, 0, 0)
	}
	return nil
}

// Cancel returns the partitions to the replicas that they had before their moves, unless they have just finished.
func Cancel(ctx context.Context, s *admin.Session, moves []placement.Move) error {
	cancelled, err := changes.CancelMoves(ctx, s.Transport(), moves)
	if err == nil && cancelled < len(moves) {
		s.Warnf("%s had just finished, and could not be cancelled", terminal.Count(len(moves)-cancelled, "move"))
	}
	return err
}

// unfinished adds to the reason why a command stops what the cluster goes on doing.
func unfinished(ctx context.Context, s *admin.Session, err error, rate Rate, unstarted int) error {
	if ctx.Err() != nil {
		err = errors.New("interrupted")
	}
	var more string
	if rate != 0 {
		more += "\nthe throttle stays until one of the two removes it"
	}
	if unstarted > 0 {
		more += fmt.Sprintf("\n%s did not start; run this command again afterwards", terminal.Count(unstarted, "move"))
	}
	return advice.Errorf("%w\nmoves that are in progress go on in the cluster; %s follows them, and %s takes them back%s",
		s.Connection.Explain(err), advice.Command("cluster wait"), advice.Command("cluster cancel"), more)
}
