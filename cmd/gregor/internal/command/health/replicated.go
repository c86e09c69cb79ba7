package health

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/question"
	"gregor/internal/problem"
	"gregor/internal/protocol"
)

// confirmReplicated adds the brokers' verdict to a report that has passed. If they find their replicas in sync and the
// report does not, it is made again, because its metadata is older than their verdict.
func confirmReplicated(ctx context.Context, seed kmsg.Requestor, r report, quorumLimit limiter) (report, error) {
	if err := r.checkReplicated(ctx, seed); err != nil || len(r.UnderReplicated) == 0 && !r.List.Unavailable() {
		return r, err
	}
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, seed)
	if err != nil {
		return r, err
	}
	return examine(ctx, seed, metadata, criteria{replicated: true}, quorumLimit)
}

// checkReplicated returns why no node may stop yet. The running brokers judge their own replicas. If one of them is
// Apache Kafka, every partition must have all its replicas in sync.
func (r *report) checkReplicated(ctx context.Context, seed kmsg.Requestor) error {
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
