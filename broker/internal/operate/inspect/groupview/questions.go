package groupview

import (
	"context"
	"encoding/base64"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/history"
	"gregor/internal/protocol"
)

const (
	askList     = relay.Question[Query, brokerList]("groups.list")
	askDescribe = relay.Question[detailQuery, Detail]("groups.describe")
	askOffsets  = relay.Question[rawID, groupStatus]("groups.offsets")
)

// Register answers the questions of this package from s. Trends come from the recorder, which may be nil.
func Register(registry *relay.Registry, s *Source, recorder *history.Recorder, judge Judge) {
	relay.Answer(registry, askList, func(ctx context.Context, req api.Request, q Query) (brokerList, error) {
		return lister{s, recorder, judge}.list(ctx, registry.Caller(req), q)
	})
	relay.Answer(registry, askDescribe, s.describe)
	relay.Answer(registry, askOffsets, s.groupStatus)
	relay.Answer(registry, protocol.OfflineCoordinators, s.offlineCoordinators)
	relay.AnswerWaiting(registry, protocol.LagStarts, s.lagStarts)
}

// AskCoordinator puts a question to the coordinator of a group. Other brokers must answer it with the error of
// Source.Read. This broker is asked first, because FindCoordinator would create __consumer_offsets on a mere look.
// Another broker is silent unless it answers within patience.
func AskCoordinator[In, Out any](
	ctx context.Context, c relay.Caller, id string, q relay.Question[In, Out], in In, patience time.Duration,
) (out Out, err error) {
	if out, err = relay.Ask(ctx, c, c.Cluster().Self, q, in); !errors.Is(err, kerr.NotCoordinator) {
		return out, err
	}
	broker, err := relay.Coordinator(ctx, c, coordinator.GroupKey, id)
	if err != nil {
		return out, err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return relay.Ask(ctx, c, broker, q, in)
}

// rawID is a group id that survives JSON even if it is not UTF-8.
type rawID string

func (id rawID) MarshalText() ([]byte, error) {
	return base64.StdEncoding.AppendEncode(nil, []byte(id)), nil
}

func (id *rawID) UnmarshalText(text []byte) error {
	b, err := base64.StdEncoding.AppendDecode(nil, text)
	*id = rawID(b)
	return err
}
