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
	purpose := problem.NodeStop
	if err != nil || verdict.Incomplete {
		purpose = problem.NodeStopByMetadata
	}
	if err := r.fail(r.List.Verdict(purpose)); err != nil {
		return err
	}
	if len(verdict.Reasons) > 0 {
		return errors.New(verdict.Reasons[0])
	}
	return nil
}
