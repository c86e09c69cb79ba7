package groupview

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/adminrelay"
	"gregor/internal/admin"
)

// loadTimeout is how long a reset waits for a coordinator that is being elected or is loading.
const loadTimeout = 3 * time.Second

// Plan is the moves of a reset, and the token with which Apply makes exactly these.
type Plan struct {
	admin.ResetPlan
	Token string `json:"plan"`
}

// Preview returns what a reset would do, and changes nothing. Like Apply, it refuses a user who may not read the group
// or one of the topics. Members are only a warning here.
func Preview(ctx context.Context, c relay.Caller, id string, r admin.Reset) (Plan, error) {
	if offset, ok := r.To.Offset(); ok && offset < 0 {
		return Plan{}, invalid("offset=%d: must not be negative; to move back, use a shift", offset)
	}
	g, err := groupToReset(ctx, c, id)
	if err != nil {
		return Plan{}, err
	}
	if g.Type == "" && !r.CanCreate() {
		return Plan{}, notFound(id)
	}
	if r.Topics, err = admin.ResolveSelectors(ctx, adminrelay.Cluster(c), r.Topics); err != nil {
		return Plan{}, err
	}
	selected, err := adminrelay.Select(ctx, c, api.Read, r.Selection(g)) // as for a commit
	if err != nil {
		return Plan{}, err
	}
	plan, err := admin.PlanReset(ctx, adminrelay.Cluster(c), g, r, selected)
	return Plan{plan, encodePlan(id, plan.Share, plan.Moves)}, err
}

// Apply makes the moves of a plan that Preview has returned for the group, unless it is out of date. It may be repeated.
func Apply(ctx context.Context, c relay.Caller, id, token string) (Plan, error) {
	share, moves, ok := decodePlan(id, token)
	if !ok {
		return Plan{}, invalid("the plan is incomplete or not for group %s; send that of a preview unchanged",
			prose.Quote(id))
	}
	g, err := groupToReset(ctx, c, id)
	if err != nil {
		return Plan{}, err
	}
	user := c.Request()
	for i, m := range moves { // the coordinator would store the offsets of the other topics
		if i > 0 && moves[i-1].Topic == m.Topic {
			continue
		}
		if err := user.Check(api.Read, api.Topic(m.Topic)); err != nil {
			return Plan{}, err
		}
	}
	plan := admin.ResetPlan{Group: id, Share: share, Moves: moves, Warnings: []string{}}
	if err := plan.Refresh(ctx, adminrelay.Cluster(c), g); err != nil {
		return Plan{}, err
	}
	return Plan{plan, token}, plan.Apply(ctx, adminrelay.Cluster(c), loadTimeout)
}

// groupToReset returns a group whose offsets the user may change. It need not exist.
func groupToReset(ctx context.Context, c relay.Caller, id string) (admin.Group, error) {
	if err := c.Request().Check(api.Read, api.Group(id)); err != nil {
		return admin.Group{}, err
	}
	if len(id) > math.MaxInt16 {
		return admin.Group{}, kafkaerr.New(kerr.InvalidGroupID, "the group id has %d bytes; the limit is %d",
			len(id), math.MaxInt16)
	}
	var g groupStatus
	err := admin.AwaitCoordinator(ctx, loadTimeout, func() (err error) {
		g, err = askStatus(ctx, c, id)
		return err
	})
	if errors.Is(err, kerr.GroupIDNotFound) {
		return admin.Group{ID: id}, nil
	}
	return g.Group, err
}

func invalid(format string, args ...any) error {
	return kafkaerr.New(kerr.InvalidRequest, format, args...)
}
