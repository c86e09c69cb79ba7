package moveview

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/selector"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/internal/placement"
)

// Target says where the replicas of some partitions should be. Exactly one field after Topics is set.
type Target struct {
	// Topics are names, or some partitions as in "orders:0-3,7".
	Topics []string `json:"topics"`
	// Replicas are the new brokers of each partition, the preferred leader first.
	Replicas []int32 `json:"replicas"`
	// Factor is the new number of replicas.
	Factor *int16 `json:"replication_factor"`
	// AwayFrom are the brokers whose replicas move to others.
	AwayFrom []int32 `json:"away_from"`
}

func invalid(format string, args ...any) error {
	return kafkaerr.New(kerr.InvalidRequest, format, args...)
}

// PlanMoves returns the moves that reach a target, and refuses those that could not finish.
func PlanMoves(ctx context.Context, c relay.Caller, t Target) (Plan, error) {
	if err := c.Request().Check(api.Alter, api.Cluster()); err != nil {
		return Plan{}, err
	}
	if err := t.check(); err != nil {
		return Plan{}, err
	}
	selected, err := selector.Select(ctx, c, api.Describe, t.Topics)
	if err != nil {
		return Plan{}, err
	}
	running, err := inProgress(ctx, c)
	if err != nil {
		return Plan{}, err
	}
	byID, partitions := make(map[placement.ID]selector.Partition), make([]placement.Partition, len(selected))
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
	moves, err := t.moves(c, partitions)
	if err != nil {
		return Plan{}, kafkaerr.New(kerr.InvalidReplicaAssignment, "%v; start more brokers, or ask for fewer replicas", err)
	}
	if err := checkMoves(ctx, c, moves, byID); err != nil {
		return Plan{}, err
	}
	return newPlan(ctx, c, moves), nil
}

func (t Target) check() error {
	given := min(len(t.Replicas), 1) + min(len(t.AwayFrom), 1)
	if t.Factor != nil {
		given++
	}
	switch {
	case len(t.Topics) == 0 || len(t.Topics) > selector.MaxPartitions:
		return invalid("name from 1 to %d topics, or their partitions as in orders:0-3,7", selector.MaxPartitions)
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

func (t Target) moves(c relay.Caller, partitions []placement.Partition) (moves []placement.Move, err error) {
	var brokers []placement.Broker
	for _, b := range c.Cluster().Brokers {
		if !slices.Contains(t.AwayFrom, b.ID) {
			brokers = append(brokers, placement.Broker{ID: b.ID, Rack: b.Node.Rack})
		}
	}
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

// checkMoves refuses what the commands refuse. A move needs a leader to copy from, and all its new brokers.
func checkMoves(
	ctx context.Context, c relay.Caller, moves []placement.Move, partitions map[placement.ID]selector.Partition,
) error {
	live, lowered := c.Cluster(), make(map[string]int)
	for _, m := range moves {
		if !live.IsLive(partitions[m.ID].Leader) {
			return kafkaerr.New(kerr.LeaderNotAvailable, "%v has no leader to copy from; start a broker of its ISR %v",
				m.ID, partitions[m.ID].ISR)
		}
		if down := slices.DeleteFunc(slices.Clone(m.To), live.IsLive); len(down) > 0 {
			return kafkaerr.New(kerr.InvalidReplicaAssignment,
				"the move of %v could not finish, because broker %d is not running; the running brokers are %v",
				m.ID, down[0], live.IDs())
		}
		if len(m.To) < len(m.From) {
			lowered[m.Topic] = len(m.To) // the same for all partitions
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(lowered)) {
		if value := topicview.SettingsIfAllowed(ctx, c, topic).Find("min.insync.replicas").Value; value != nil {
			if least, _ := strconv.Atoi(*value); least > lowered[topic] {
				return kafkaerr.New(kerr.InvalidReplicationFactor, "topic %s has min.insync.replicas=%d, which is more "+
					"than %s; lower that setting first", topic, least, prose.Count(lowered[topic], "replica"))
			}
		}
	}
	return nil
}

func newPlan(ctx context.Context, c relay.Caller, moves []placement.Move) Plan {
	ids := make([]placement.ID, len(moves))
	for i, m := range moves {
		ids[i] = m.ID
	}
	used := measure(ctx, c, ids)
	plan := Plan{Moves: make([]Move, len(moves)), Warnings: []string{}, Silent: used.silent}
	incoming, fewer := make(map[int32]int64), 0
	for i, m := range moves {
		plan.Moves[i].Move = m
		_, plan.Moves[i].Total = used.sizes.Progress(m)
		for _, id := range m.Added() {
			incoming[id] += used.sizes.Largest(m.ID, m.From)
		}
		if len(m.To) < len(m.From) {
			fewer++
		}
	}
	for _, id := range slices.Sorted(maps.Keys(incoming)) {
		if disk := used.disks[id]; !disk.Takes(incoming[id]) {
			plan.Warnings = append(plan.Warnings, fmt.Sprintf("Broker %d gets %s, and has only %s free.",
				id, prose.Bytes(incoming[id]), prose.Bytes(disk.Free)))
		}
	}
	if fewer > 0 {
		plan.Warnings = append(plan.Warnings, prose.Count(fewer, "partition")+" will have fewer replicas than now.")
	}
	return plan
}
