package groupexplain

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/operate/inspect/refusalview"
	"gregor/broker/internal/records/unfinished"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/protocol"
)

// MaxConsumers limits the consumers in an Explanation.
const MaxConsumers = 200

// coordinatorPatience allows for the coordinator's own waits: for the lag, for aborted records and for transactions.
const coordinatorPatience = 4 * relay.GatherTimeout

// The questions that a coordinator answers about its own groups. A group id need not be UTF-8.
const (
	explainLocal  = relay.Question[[]byte, Explanation]("groups.explain")
	troubledLocal = relay.Question[troubleQuery, []Trouble]("groups.troubled")
)

// Config is what the answers read. All fields are required.
type Config struct {
	Groups      *groupcoord.Coordinator
	Catalog     *replica.Catalog
	Source      *groupview.Source
	Maintenance *maintenance.Manager
	Losses      *unfinished.Counters
	Backlog     *unfinished.Watcher
	Arrivals    *Arrivals
	Refusals    refusalview.Config
	// Warns reports whether the health check covers a group.
	Warns func(group string) bool
}

// Register makes this broker answer the questions of this package.
func Register(r *relay.Registry, c Config) {
	relay.AnswerWaiting(r, protocol.ExplainGroup, func(ctx context.Context, req api.Request, q Query) (Explanation, error) {
		return Explain(ctx, r.Caller(req), q.Name)
	})
	relay.Answer(r, explainLocal, func(ctx context.Context, req api.Request, id []byte) (Explanation, error) {
		caller := r.Caller(req)
		f, err := c.read(ctx, caller, string(id))
		if errors.Is(err, kerr.GroupIDNotFound) {
			if e, ok := c.explainUnstarted(ctx, req, string(id)); ok {
				return e, nil
			}
			if e, ok := explainRefused(ctx, caller, string(id)); ok {
				return e, nil
			}
		}
		if err != nil {
			return Explanation{}, err
		}
		var quotas throttling
		_ = relay.Together( // neither fails
			quotas.asker(ctx, r.Unrestricted(), caller, f.view),
			func() error { c.askLeaders(ctx, caller, f); return nil },
		)
		e := f.explanation()
		quotas.addTo(&e)
		e.Coordinator = caller.Cluster().Self
		return e, nil
	})
	relay.Answer(r, troubledLocal, func(ctx context.Context, req api.Request, _ troubleQuery) ([]Trouble, error) {
		return c.troubled(ctx, r.Caller(req)), nil
	})
	relay.Answer(r, nextRecords, c.answerNextRecords)
	relay.Answer(r, retentionQuestion, c.answerRetention)
}

// Explain asks the coordinator of a group. The error is GROUP_ID_NOT_FOUND if there is no such group.
func Explain(ctx context.Context, caller relay.Caller, id string) (Explanation, error) {
	return groupview.AskCoordinator(ctx, caller, id, explainLocal, []byte(id), coordinatorPatience)
}

// Troubled returns the groups of all brokers that need attention: at most MaxTroubled of each. Slow ones come last.
func Troubled(ctx context.Context, caller relay.Caller) ([]Trouble, []relay.Unreachable, error) {
	replies, silent, err := relay.AskAll(ctx, caller, troubledLocal, troubleQuery{Notes: true})
	all := []Trouble{}
	for _, r := range replies {
		all = append(all, r.Value...)
	}
	isSlow := func(t Trouble) bool { return t.Problem == string(Slow) }
	slow := slices.DeleteFunc(slices.Clone(all), func(t Trouble) bool { return !isSlow(t) })
	return append(slices.DeleteFunc(all, isSlow), slow...), silent, err
}
