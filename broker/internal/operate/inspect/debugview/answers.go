package debugview

import (
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/internal/config"
	"gregor/internal/protocol"
)

// Config is what the answers come from.
type Config struct {
	Settings func() *config.Server
	Metrics  func(context.Context) string
	Warnings *Warnings
}

// Register answers the questions of this package.
func Register(r *relay.Registry, c Config) {
	answer(r, protocol.DebugMetrics, func(ctx context.Context, _ struct{}) (string, error) { return c.Metrics(ctx), nil })
	answer(r, protocol.DebugWarnings, func(context.Context, struct{}) (string, error) { return c.Warnings.String(), nil })
	answer(r, protocol.DebugProfile, c.profile)
}

// maxAnswers limits the answers to each question that are in progress, since each is built in memory.
const maxAnswers = 4

func answer[In, Out any](r *relay.Registry, q relay.Question[In, Out], f func(context.Context, In) (Out, error)) {
	var running atomic.Int32
	relay.AnswerWaiting(r, q, func(ctx context.Context, req api.Request, in In) (none Out, err error) {
		if err := req.Check(api.Alter, api.Cluster()); err != nil {
			return none, err
		}
		defer running.Add(-1)
		if running.Add(1) > maxAnswers {
			return none, kafkaerr.New(kerr.ThrottlingQuotaExceeded,
				"%d such requests are in progress; try again when one has ended", maxAnswers)
		}
		return f(ctx, in)
	})
}
