package moveview

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/operate/inspect/selector"
	"gregor/internal/placement"
)

// partitionsPerRequest keeps each request short: the controller writes to its metadata for each partition.
const partitionsPerRequest = 200

// Plan is a set of moves to start or to cancel.
type Plan struct {
	Moves    []Move              `json:"moves"`
	Warnings []string            `json:"warnings"`
	Silent   []relay.Unreachable `json:"silent_brokers"`

	cancel bool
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
	selected, err := selector.Select(ctx, c, api.Describe, selectors)
	if err != nil {
		return Plan{}, err
	}
	running, err := inProgress(ctx, c)
	if err != nil {
		return Plan{}, err
	}
	chosen := make(map[placement.ID]bool)
	for _, p := range selected {
		chosen[p.ID] = true
	}
	running = slices.DeleteFunc(running, func(m placement.Move) bool { return len(selectors) > 0 && !chosen[m.ID] })
	plan, automatic := Plan{Warnings: []string{}, cancel: true}, brokerview.ReadMoves(ctx, c)
	plan.Moves, plan.Silent = describe(ctx, c, running, automatic)
	if slices.ContainsFunc(plan.Moves, func(m Move) bool { return m.Reason != "" }) && !automatic.Paused {
		plan.Warnings = append(plan.Warnings, "Automatic moves start again unless you run gregor cluster pause.")
	}
	return plan, nil
}

// Apply starts or cancels the moves, and does not wait for them. After an error, some may have been changed.
func (p Plan) Apply(ctx context.Context, c relay.Caller) error {
	accepted := 0
	for moves := range slices.Chunk(p.Moves, partitionsPerRequest) {
		n, err := p.submit(ctx, c, moves)
		if accepted += n; err != nil && accepted > 0 {
			return kafkaerr.New(kafkaerr.Of(err), "%v (the controller has accepted %d of the %d partitions)",
				err, accepted, len(p.Moves))
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (p Plan) submit(ctx context.Context, c relay.Caller, moves []Move) (accepted int, err error) {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	for _, m := range moves {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != m.Topic {
			req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: m.Topic})
		}
		one := kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: m.Partition}
		if !p.cancel {
			one.Replicas = m.To
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, one)
	}
	resp, err := relay.SendToController[*kmsg.AlterPartitionAssignmentsResponse](ctx, c, req)
	if err != nil {
		return 0, err
	}
	err = relay.ErrorOf(resp.ErrorCode, resp.ErrorMessage)
	for _, t := range resp.Topics {
		for _, result := range t.Partitions {
			switch code := kerr.TypedErrorForCode(result.ErrorCode); {
			case code == nil:
				accepted++
			case err != nil:
			case code == kerr.NoReassignmentInProgress:
				err = kafkaerr.New(code, "the move of %s-%d has just finished", t.Topic, result.Partition)
			default:
				err = kafkaerr.New(code, "%s-%d: %s", t.Topic, result.Partition,
					*cmp.Or(result.ErrorMessage, &code.Description))
			}
		}
	}
	return accepted, err
}
