package reassign

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/placement"
)

// partitionsPerRequest keeps each request well within --timeout: a controller writes to its metadata for each of them.
const partitionsPerRequest = 200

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
	if started, err = submit(ctx, s, moves, func(m placement.Move) []int32 { return m.To }); err != nil {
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
	_, err := submit(ctx, s, moves, func(placement.Move) []int32 { return nil })
	return err
}

// unfinished adds to the reason why a command stops what the cluster goes on doing.
func unfinished(ctx context.Context, s *admin.Session, err error, rate Rate, unstarted int) error {
	if ctx.Err() != nil {
		err = errors.New("interrupted")
	}
	advice := "moves that are in progress go on in the cluster; gregor cluster wait follows them, " +
		"and gregor cluster cancel takes them back"
	if rate != 0 {
		advice += "\nthe throttle stays until one of the two removes it"
	}
	if unstarted > 0 {
		advice += fmt.Sprintf("\n%s did not start; run this command again afterwards", terminal.Count(unstarted, "move"))
	}
	return fmt.Errorf("%w\n%s", s.Connection.Explain(err), advice)
}

// submit sends the target of each move, or nil to cancel it, and returns how many the controller has accepted.
func submit(
	ctx context.Context, s *admin.Session, moves []placement.Move, target func(placement.Move) []int32,
) (accepted int, err error) {
	for chunk := range slices.Chunk(moves, partitionsPerRequest) {
		var req kadm.AlterPartitionAssignmentsReq
		for _, m := range chunk {
			req.Assign(m.Topic, m.Partition, target(m))
		}
		responses, err := admin.Within(ctx, s, func(ctx context.Context) (kadm.AlterPartitionAssignmentsResponses, error) {
			return s.Admin.AlterPartitionAssignments(ctx, req)
		})
		for _, r := range responses.Sorted() {
			if r.Err == nil || errors.Is(r.Err, kerr.NoReassignmentInProgress) {
				accepted++
			} else if err == nil {
				err = fmt.Errorf("partition %s-%d: %w", r.Topic, r.Partition, admin.BrokerError(r.Err, r.ErrMessage))
			}
		}
		if err != nil {
			return accepted, err
		}
	}
	return accepted, nil
}
