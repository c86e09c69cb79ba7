package health

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/question"
	"gregor/internal/problem"
	"gregor/internal/protocol"
)

// checkReplicated returns why no node may stop yet. The running brokers judge their own replicas. If one of them is
// too old for that, every partition must have all its replicas in sync.
func (r *report) checkReplicated(ctx context.Context, seed *kgo.Broker) error {
	var verdict protocol.Replicated
	err := question.AskBroker(ctx, seed, protocol.CheckReplicated, problem.Scope{}, &verdict)
	if err != nil && !question.IsUnknown(err) {
		return err
	}
	failing := []problem.Kind{
		problem.UnregisteredBroker, problem.SilentBroker, problem.VoterAway, problem.NoController, problem.NoQuorumLeader,
	}
	if err != nil || verdict.Incomplete {
		failing = append(failing, problem.UnderReplicated, problem.UnderMinISR, problem.OfflinePartitions)
	}
	if found := r.List.Where(func(p problem.Problem) bool { return problem.List{p}.Has(failing...) }); len(found) > 0 {
		r.failure = found[0]
		return errors.New(r.failure.String())
	}
	if len(verdict.Reasons) > 0 {
		return errors.New(verdict.Reasons[0])
	}
	return nil
}
