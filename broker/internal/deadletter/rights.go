package deadletter

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/api"
	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/relay"
	"gregor/broker/internal/replica"
)

// askMayRead has the coordinator of a group check the sender's rights. The id is bytes, since it need not be UTF-8.
const askMayRead = relay.Question[[]byte, struct{}]("deadletter.mayRead")

// A coordinator that is moving or loading is asked again at this interval, for at most this long.
const (
	coordinatorInterval = 50 * time.Millisecond
	coordinatorPatience = 5 * time.Second
)

// Groups is what Rights uses of the group coordinator.
type Groups interface {
	coordinator.Locator
	ShareTopics(group string) ([]string, error)
}

// Rights decides who may have the records of a group copied into dead letters. Register must be called before its use.
type Rights struct {
	questions *relay.Registry
	catalog   *replica.Catalog
	groups    Groups
}

// Register makes this broker check the rights for the groups that it coordinates.
func (r *Rights) Register(questions *relay.Registry, catalog *replica.Catalog, groups Groups) {
	*r = Rights{questions, catalog, groups}
	relay.Answer(questions, askMayRead, func(_ context.Context, req api.Request, group []byte) (struct{}, error) {
		return struct{}{}, r.checkHere(req, string(group))
	})
}

// CheckReadSources returns nil if the sender may read every topic that a share group has consumed so far. Otherwise the
// right to configure a group would be enough to read the records that its members reject.
func (r *Rights) CheckReadSources(ctx context.Context, req api.Request, group string) error {
	unreadable := func(t *replica.Topic) bool { return !req.May(api.Read, api.Topic(t.Name)) }
	if req.Unrestricted() || r.catalog.ByName(r.groups.Topic()) == nil ||
		!slices.ContainsFunc(r.catalog.Unsorted(), unreadable) {
		return nil // whatever the coordinator would say
	}
	ctx, cancel := context.WithTimeout(ctx, coordinatorPatience)
	defer cancel()
	for {
		err := r.ask(ctx, r.questions.Caller(req), group)
		if err == nil || errors.Is(err, kerr.TopicAuthorizationFailed) {
			return err
		}
		code := kafkaerr.Of(err)
		if code.Retriable {
			select {
			case <-time.After(coordinatorInterval):
				continue
			case <-ctx.Done():
			}
		}
		return kafkaerr.New(code, "the group's coordinator must confirm that you may read the group's topics: %v; "+
			"try again, or ask a user who may read all topics", err)
	}
}

func (r *Rights) ask(ctx context.Context, caller relay.Caller, group string) error {
	if err := r.groups.EnsureTopic(ctx); err != nil { // it exists, but its partitions may not be counted yet
		return err
	}
	broker, err := r.groups.LeaderFor(group, caller.Cluster())
	if err == nil {
		_, err = relay.Ask(ctx, caller, broker, askMayRead, []byte(group))
	}
	return err
}

func (r *Rights) checkHere(req api.Request, group string) error {
	if err := req.Check(api.AlterConfigs, api.Group(group)); err != nil {
		return err
	}
	topics, err := r.groups.ShareTopics(group)
	for _, name := range topics {
		denied := req.Check(api.Read, api.Topic(name))
		switch {
		case denied == nil:
		case req.May(api.Describe, api.Topic(name)):
			return kafkaerr.New(kerr.TopicAuthorizationFailed, "%v, because dead letters would copy its records", denied)
		default:
			return kafkaerr.New(kerr.TopicAuthorizationFailed,
				"%v needs READ on every topic of the group, because dead letters would copy their records", req.Principal)
		}
	}
	return err
}
