package moveview

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/controlplane/automove"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/adminrelay"
	"gregor/internal/admin"
	"gregor/internal/protocol/placement"
)

// Target says where the replicas of some partitions should be. Exactly one of Replicas, Factor and AwayFrom is set.
type Target struct {
	// Topics are names, or some partitions as in "orders:0-3,7".
	Topics []string `json:"topics"`
	// Replicas are the new brokers of each partition, the preferred leader first.
	Replicas []int32 `json:"replicas"`
	// Factor is the new number of replicas.
	Factor *int16 `json:"replication_factor"`
	// AwayFrom are the brokers whose replicas move to others.
	AwayFrom []int32 `json:"away_from"`
	// Throttle limits the copying of each broker, as in "50MB" per second. It may be empty.
	Throttle string `json:"throttle"`
}

func invalid(format string, args ...any) error {
	return kafkaerr.New(kerr.InvalidRequest, format, args...)
}

func selectPartitions(ctx context.Context, c relay.Caller, selectors []string) ([]admin.Partition, error) {
	selectors, err := admin.ResolveSelectors(ctx, adminrelay.Cluster(c), selectors)
	if err != nil {
		return nil, err
	}
	return adminrelay.Select(ctx, c, api.Describe, admin.ParseSelection(selectors))
}

// PlanMoves returns the moves that reach a target, and refuses those that could not finish.
func PlanMoves(ctx context.Context, c relay.Caller, t Target) (Plan, error) {
	if err := c.Request().Check(api.Alter, api.Cluster()); err != nil {
		return Plan{}, err
	}
	if err := t.check(); err != nil {
		return Plan{}, err
	}
	selected, err := selectPartitions(ctx, c, t.Topics)
	if err != nil {
		return Plan{}, err
	}
	running, err := admin.MovesInProgress(ctx, adminrelay.Cluster(c))
	if err != nil {
		return Plan{}, err
	}
	byID, partitions := make(map[placement.ID]admin.Partition), make([]placement.Partition, len(selected))
	for i, p := range selected {
		// Without the ISR and the sizes, which change by the second, the plan is still the same when it is confirmed.
		byID[p.ID], partitions[i] = p, placement.Partition{ID: p.ID, Replicas: p.Replicas, ISR: p.Replicas}
		if t.Factor != nil && int(*t.Factor) < len(p.Replicas) {
			partitions[i].ISR = p.ISR // but the replicas that stay must be those in sync
		}
	}
	for _, m := range running {
		if _, chosen := byID[m.ID]; chosen {
			return Plan{}, kafkaerr.New(kerr.ReassignmentInProgress,
				"%v is already moving; wait for that move, cancel it, or leave the partition out", m.ID)
		}
	}
	brokers := brokersExcept(c, t.AwayFrom)
	moves, err := t.moves(brokers, partitions)
	if err != nil {
		return Plan{}, kafkaerr.New(kerr.InvalidReplicaAssignment, "%v; start more brokers, or ask for fewer replicas", err)
	}
	if err := admin.CheckMoves(ctx, adminrelay.Cluster(c), moves, byID, c.Cluster().IDs()); err != nil {
		return Plan{}, err
	}
	plan := newPlan(ctx, c, moves)
	for _, id := range api.Distinct(t.AwayFrom) {
		hasReplica := func(p admin.Partition) bool { return slices.Contains(p.Replicas, id) }
		if live := c.Cluster(); !live.IsLive(id) && !slices.ContainsFunc(selected, hasReplica) {
			plan.Warnings = append(plan.Warnings, fmt.Sprintf("Broker %d is not running and has none of these replicas. "+
				"Check its id; the running brokers are %v.", id, live.IDs()))
		}
	}
	plan.Warnings = append(plan.Warnings, admin.RackWarnings(brokersExcept(c, nil), moves)...)
	for _, found := range admin.MoveConsequences(moves) {
		plan.Warnings = append(plan.Warnings, found.Sentence())
	}
	if err := admin.CheckRacks(brokers); err != nil && len(t.Replicas) == 0 {
		plan.Warnings = append(plan.Warnings, fmt.Sprintf("The replicas may share a rack: %v.", err))
	}
	if t.Throttle != "" {
		err = plan.addThrottle(c, t.Throttle, running)
	}
	return plan, err
}

func (t Target) check() error {
	given := min(len(t.Replicas), 1) + min(len(t.AwayFrom), 1)
	if t.Factor != nil {
		given++
	}
	switch {
	case len(t.Topics) == 0 || len(t.Topics) > adminrelay.MaxPartitions:
		return invalid("name from 1 to %d topics, or their partitions as in orders:0-3,7", adminrelay.MaxPartitions)
	case given != 1:
		return invalid("give exactly one of replicas, replication_factor and away_from")
	case t.Factor != nil && *t.Factor < 1:
		return invalid("replication_factor=%d: must be at least 1", *t.Factor)
	case len(t.Replicas) > maxBrokers || len(t.AwayFrom) > maxBrokers:
		return invalid("a list can have at most %d brokers", maxBrokers)
	case len(api.Distinct(t.Replicas)) < len(t.Replicas):
		return invalid("replicas=%v: name each broker only once", t.Replicas)
	}
	return nil
}

const maxBrokers = 100

// brokersExcept returns the registered brokers that are not excluded.
func brokersExcept(c relay.Caller, excluded []int32) (brokers []placement.Broker) {
	for _, b := range c.Cluster().Brokers {
		if !slices.Contains(excluded, b.ID) {
			brokers = append(brokers, placement.Broker{ID: b.ID, Rack: b.Node.Rack})
		}
	}
	return brokers
}

func (t Target) moves(brokers []placement.Broker, partitions []placement.Partition) (moves []placement.Move, err error) {
	switch {
	case t.Factor != nil:
		return placement.Resize(brokers, partitions, int(*t.Factor), func(string) bool { return true })
	case len(t.AwayFrom) > 0:
		return placement.Drain(brokers, partitions, api.Distinct(t.AwayFrom))
	}
	for _, p := range partitions {
		if !slices.Equal(p.Replicas, t.Replicas) {
			moves = append(moves, placement.Move{ID: p.ID, From: p.Replicas, To: t.Replicas})
		}
	}
	return moves, nil
}

func newPlan(ctx context.Context, c relay.Caller, moves []placement.Move) Plan {
	used, silent := measure(ctx, c, moves)
	plan := Plan{Moves: make([]Move, len(moves)), Warnings: used.Warnings(moves), Silent: silent}
	for i, m := range moves {
		plan.Moves[i].Move = m
		_, plan.Moves[i].Total = used.Sizes.Progress(m)
	}
	return plan
}

// addThrottle includes the running moves of the plan's topics, because a throttle replaces the lists of a topic.
func (p *Plan) addThrottle(c relay.Caller, rate string, running []placement.Move) (err error) {
	if p.Throttle, err = admin.ParseRate(rate); err != nil {
		return invalid("throttle=%.40q: %v", rate, err)
	}
	topics := make(map[string]bool)
	for _, m := range p.Moves {
		topics[m.Topic] = true
	}
	running = slices.DeleteFunc(running, func(m placement.Move) bool { return !topics[m.Topic] })
	p.throttled = append(running, p.Assignments()...)
	p.throttle = automove.ConsoleThrottle{
		Topics: slices.Sorted(maps.Keys(topics)), Brokers: c.Cluster().IDs(), Rate: p.Throttle,
	}
	return p.throttle.Authorize(c.Request())
}
