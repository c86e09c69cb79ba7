package groupview

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/ctxtime"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/selector"
)

// A reset that creates the first group has to wait for the coordinator to load a new topic.
const (
	loadAttempts = 30
	loadPause    = 100 * time.Millisecond
)

// ErrOutdated is wrapped by the error for a plan that no longer fits the group or the logs.
var ErrOutdated = errors.New("nothing was changed, so preview the reset again")

// Apply makes the moves of a plan that Preview has returned for the group, and returns them. It changes nothing if an
// offset has been committed since, or if a new offset is no longer in its log. It may be repeated.
func Apply(ctx context.Context, c relay.Caller, id, token string) (Plan, error) {
	share, planned, ok := decodePlan(id, token)
	if !ok {
		return Plan{}, invalid("the plan is incomplete or not for group %s; send that of a preview unchanged",
			prose.Quote(id))
	}
	g, exists, err := idleGroup(ctx, c, id)
	if err != nil {
		return Plan{}, err
	}
	if exists && share != (g.Type == shareType) {
		return Plan{}, fmt.Errorf("group %s has become a %s group; %w", prose.Quote(id), g.Type, ErrOutdated)
	}
	moves, err := confirm(ctx, c, g, planned)
	if err != nil {
		return Plan{}, err
	}
	err = awaitCoordinator(ctx, func() error { return commit(ctx, c, id, share, moves) })
	return Plan{Moves: moves, Warnings: []string{}, Token: token}, err
}

// awaitCoordinator repeats a call for as long as the coordinator is being elected or is loading, within limits.
func awaitCoordinator(ctx context.Context, call func() error) error {
	for attempt := 1; ; attempt++ {
		err := call()
		starting := errors.Is(err, kerr.CoordinatorLoadInProgress) || errors.Is(err, kerr.NotCoordinator) ||
			errors.Is(err, kerr.CoordinatorNotAvailable)
		if !starting || attempt == loadAttempts {
			return err
		}
		if ctxtime.Sleep(ctx, loadPause) != nil {
			return err
		}
	}
}

// confirm checks planned moves against the group and the logs, and completes them.
func confirm(ctx context.Context, c relay.Caller, g groupStatus, planned []Move) ([]Move, error) {
	topics := make([]string, len(planned))
	for i, m := range planned {
		topics[i] = m.Topic
	}
	partitions, err := selector.Topics(ctx, c, api.Read, slices.Compact(topics))
	if err != nil {
		return nil, err
	}
	selected := make([]selector.Partition, len(planned))
	for i, m := range planned {
		if int(m.Partition) >= len(partitions[m.Topic]) {
			return nil, fmt.Errorf("%s-%d does not exist any more; %w", m.Topic, m.Partition, ErrOutdated)
		}
		selected[i] = partitions[m.Topic][m.Partition]
	}
	moves, err := boundedMoves(ctx, c, selected)
	if err != nil {
		return nil, err
	}
	for i := range moves {
		m := &moves[i]
		m.Old, m.New, m.NewLag = planned[i].Old, planned[i].New, m.End-planned[i].New
		if now, was := offsetText(known(g.offset(m.Topic, m.Partition))), offsetText(m.Old); now != was &&
			now != offsetText(&m.New) {
			return nil, fmt.Errorf("the offset of %s-%d has changed from %s to %s since the preview; %w",
				m.Topic, m.Partition, was, now, ErrOutdated)
		}
		if m.New < m.Start || m.New > m.End {
			return nil, fmt.Errorf("offset %d is outside %s-%d, which now goes from %d to %d; %w",
				m.New, m.Topic, m.Partition, m.Start, m.End, ErrOutdated)
		}
	}
	return moves, nil
}

func offsetText(offset *int64) string {
	if offset == nil {
		return "none"
	}
	return fmt.Sprint(*offset)
}

// failures counts the partitions that a response has rejected, and keeps the first.
type failures struct {
	count     int
	topic     string
	partition int32
	code      *kerr.Error
}

func (f *failures) add(topic string, partition int32, code int16) {
	if code == 0 {
		return
	}
	if f.count++; f.count == 1 {
		f.topic, f.partition, f.code = topic, partition, kerr.TypedErrorForCode(code)
	}
}

func commit(ctx context.Context, c relay.Caller, id string, share bool, moves []Move) error {
	broker, err := relay.Coordinator(ctx, c, coordinator.GroupKey, id)
	if err != nil {
		return err
	}
	send := commitOffsets
	if share {
		send = alterStartOffsets
	}
	failed, err := send(ctx, c, broker, id, moves)
	switch {
	case errors.Is(err, kerr.NonEmptyGroup) || failed.code == kerr.UnknownMemberID:
		return hasMembers(id, "reset", groupStatus{})
	case err != nil || failed.count == 0:
		return err
	}
	return kafkaerr.New(failed.code, "the reset failed for %d of %d offsets, such as that of %s-%d: %s",
		failed.count, len(moves), failed.topic, failed.partition, failed.code.Description)
}

func commitOffsets(ctx context.Context, c relay.Caller, broker int32, id string, moves []Move) (f failures, err error) {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Version, req.Group, req.Generation = 9, id, -1 // the last version that has the names of topics
	for i, m := range moves {
		if i == 0 || moves[i-1].Topic != m.Topic {
			req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{Topic: m.Topic})
		}
		p, t := kmsg.NewOffsetCommitRequestTopicPartition(), &req.Topics[len(req.Topics)-1]
		p.Partition, p.Offset = m.Partition, m.New
		t.Partitions = append(t.Partitions, p)
	}
	resp, err := relay.Send[*kmsg.OffsetCommitResponse](ctx, c, broker, req)
	if err != nil {
		return f, err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			f.add(t.Topic, p.Partition, p.ErrorCode)
		}
	}
	return f, nil
}

func alterStartOffsets(
	ctx context.Context, c relay.Caller, broker int32, id string, moves []Move,
) (f failures, err error) {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = id
	for i, m := range moves {
		if i == 0 || moves[i-1].Topic != m.Topic {
			req.Topics = append(req.Topics, kmsg.AlterShareGroupOffsetsRequestTopic{Topic: m.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions,
			kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: m.Partition, StartOffset: m.New})
	}
	resp, err := relay.Send[*kmsg.AlterShareGroupOffsetsResponse](ctx, c, broker, req)
	if err != nil {
		return f, err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			f.add(t.Topic, p.Partition, p.ErrorCode)
		}
	}
	return f, relay.ErrorOf(resp.ErrorCode, resp.ErrorMessage)
}
