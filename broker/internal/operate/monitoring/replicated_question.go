package monitoring

import (
	"context"
	"fmt"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/internal/problem"
	"gregor/internal/protocol"
)

// AnswerReplicated gives gregor health the verdict of /health/replicated, which it cannot reach without a metrics
// listener. It uses Loading, Checks, Replicas and Quorum of the sources.
func AnswerReplicated(r *relay.Registry, sources *Sources) {
	own := &state{sources: sources}
	relay.AnswerWaiting(r, protocol.CheckReplicated,
		func(ctx context.Context, req api.Request, scope problem.Scope) (verdict protocol.Replicated, _ error) {
			if err := req.Check(api.Describe, api.Cluster()); err != nil {
				return verdict, err
			}
			if !scope.Local {
				return askEveryBroker(ctx, r.Caller(req))
			}
			reason := own.notReady()
			if reason == "" {
				reason, _ = sources.Replicas.check(ctx, sources, true)
			}
			if reason != "" {
				verdict.Reasons = []string{reason}
			}
			return verdict, nil
		})
}

func askEveryBroker(ctx context.Context, c relay.Caller) (verdict protocol.Replicated, _ error) {
	replies, silent, err := relay.AskAll(ctx, c, protocol.CheckReplicated, problem.Scope{Local: true})
	for _, reply := range replies {
		for _, reason := range reply.Value.Reasons {
			verdict.Reasons = append(verdict.Reasons, fmt.Sprintf("broker %d: %s", reply.Broker, reason))
		}
	}
	for _, b := range silent {
		if b.Unsupported {
			verdict.Incomplete = true
		} else {
			verdict.Reasons = append(verdict.Reasons, fmt.Sprintf("broker %d does not answer: %s", b.Broker, b.Reason))
		}
	}
	return verdict, err
}
