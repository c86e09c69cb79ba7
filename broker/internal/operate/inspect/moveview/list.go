package moveview

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/adminrelay"
	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/internal/admin"
	"gregor/internal/protocol/placement"
)

// Move is a move with its progress, which is estimated from the sizes of the replicas.
type Move struct {
	placement.Move
	Copied int64 `json:"copied_bytes"`
	Total  int64 `json:"total_bytes"`
	// Reason says why the controller has started the move. It is empty if an operator has.
	Reason string `json:"reason,omitempty"`
	// WaitsFor are the brokers of To that are not running. The move cannot finish without them.
	WaitsFor []int32 `json:"waits_for,omitempty"`
}

// Moves is a page of the moves in progress.
type Moves struct {
	listing.Page[Move]
	// Automatic is nil for a single broker, and if the controller does not tell.
	Automatic *brokerview.Moves   `json:"automatic,omitempty"`
	Silent    []relay.Unreachable `json:"silent_brokers"`
}

// List returns a page of the moves in progress, whoever has started them.
func List(ctx context.Context, c relay.Caller, q listing.Query) (list Moves, err error) {
	running, err := admin.MovesInProgress(ctx, adminrelay.Cluster(c))
	if err != nil {
		return Moves{}, err
	}
	page, err := listing.Table[placement.Move]{
		Name:     func(m *placement.Move) string { return fmt.Sprintf("%s %010d", m.Topic, m.Partition) },
		Searched: func(m *placement.Move) string { return m.String() },
	}.Page(running, q)
	if err != nil {
		return Moves{}, err
	}
	list.Total, list.Next, list.Automatic = page.Total, page.Next, brokerview.ReadMoves(ctx, c)
	list.Items, list.Silent = describe(ctx, c, page.Items, list.Automatic)
	return list, nil
}

// describe adds the progress to moves that are running.
func describe(
	ctx context.Context, c relay.Caller, running []placement.Move, automatic *brokerview.Moves,
) ([]Move, []relay.Unreachable) {
	reasons := make(map[placement.ID]string)
	if automatic != nil {
		for _, m := range automatic.Moves {
			reasons[m.ID] = m.Reason
		}
	}
	used, silent := measure(ctx, c, running)
	moves := make([]Move, len(running))
	for i, m := range running {
		moves[i] = Move{Move: m, Reason: reasons[m.ID], WaitsFor: slices.DeleteFunc(slices.Clone(m.To), c.Cluster().IsLive)}
		moves[i].Copied, moves[i].Total = used.Sizes.Progress(m)
	}
	return moves, silent
}

// measure asks all running brokers for the sizes of the moving partitions.
func measure(ctx context.Context, c relay.Caller, moves []placement.Move) (admin.Usage, []relay.Unreachable) {
	silent := []relay.Unreachable{}
	if len(moves) == 0 {
		return admin.Usage{}, silent
	}
	ctx, cancel := context.WithTimeout(ctx, relay.GatherTimeout)
	defer cancel()
	used := admin.Measure(ctx, adminrelay.Cluster(c), c.Cluster().IDs(), moves)
	for _, err := range used.Failures {
		if broker, ok := errors.AsType[relay.Unreachable](err); ok {
			silent = append(silent, broker)
		}
	}
	return used, silent
}
