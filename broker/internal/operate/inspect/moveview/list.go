package moveview

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/internal/placement"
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
	running, err := inProgress(ctx, c)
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

func inProgress(ctx context.Context, c relay.Caller) ([]placement.Move, error) {
	resp, err := relay.SendToController[*kmsg.ListPartitionReassignmentsResponse](ctx, c,
		kmsg.NewPtrListPartitionReassignmentsRequest())
	if err != nil {
		return nil, err
	}
	return placement.InProgress(resp), relay.ErrorOf(resp.ErrorCode, resp.ErrorMessage)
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
	ids := make([]placement.ID, len(running))
	for i, m := range running {
		ids[i] = m.ID
	}
	used, moves := measure(ctx, c, ids), make([]Move, len(running))
	for i, m := range running {
		moves[i] = Move{Move: m, Reason: reasons[m.ID], WaitsFor: slices.DeleteFunc(slices.Clone(m.To), c.Cluster().IsLive)}
		moves[i].Copied, moves[i].Total = used.sizes.Progress(m)
	}
	return moves, used.silent
}

// usage is what the brokers say of their disks.
type usage struct {
	sizes  placement.Sizes
	disks  map[int32]placement.Disk
	silent []relay.Unreachable
}

// measure asks all running brokers for the sizes of some partitions.
func measure(ctx context.Context, c relay.Caller, ids []placement.ID) usage {
	u := usage{placement.Sizes{}, map[int32]placement.Disk{}, []relay.Unreachable{}}
	if len(ids) == 0 {
		return u
	}
	byTopic := make(map[string][]int32)
	for _, id := range ids {
		byTopic[id.Topic] = append(byTopic[id.Topic], id.Partition)
	}
	var topics []kmsg.DescribeLogDirsRequestTopic
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		topics = append(topics, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: byTopic[topic]})
	}
	ctx, cancel := context.WithTimeout(ctx, relay.GatherTimeout)
	defer cancel()
	brokers := c.Cluster().IDs()
	responses, errs := make([]*kmsg.DescribeLogDirsResponse, len(brokers)), make([]error, len(brokers))
	var calls []func() error
	for i, broker := range brokers {
		calls = append(calls, func() error {
			responses[i], errs[i] = relay.Send[*kmsg.DescribeLogDirsResponse](ctx, c, broker,
				&kmsg.DescribeLogDirsRequest{Topics: topics})
			return nil
		})
	}
	_ = relay.Together(calls...) // each has its own error
	for i, broker := range brokers {
		if s, ok := errs[i].(relay.Unreachable); ok {
			u.silent = append(u.silent, s)
		} else if errs[i] == nil {
			u.sizes[broker], u.disks[broker] = placement.Usage(responses[i])
		}
	}
	return u
}
