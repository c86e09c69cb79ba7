package backupapi

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
)

// The broker that restores a topic asks the controller and the group coordinators. Both questions can be repeated.
const (
	epochQuestion relay.Question[epochRequest, struct{}] = "backup.restore_epochs"
	groupQuestion relay.Question[groupRequest, struct{}] = "backup.restore_group"
)

// newTopic is the topic that takes the place of a deleted one.
type newTopic struct {
	Name string   `json:"name"`
	ID   [16]byte `json:"id"`
}

type epochRequest struct {
	Topic newTopic `json:"topic"`
	Epoch int32    `json:"epoch"`
}

type groupRequest struct {
	Topic     newTopic   `json:"topic"`
	Group     []byte     `json:"group"` // JSON would change a string that is not UTF-8
	Positions []position `json:"positions"`
}

// findHidden refuses a topic that clients can read, so that a late request cannot move a group back.
func (s *Service) findHidden(topic newTopic) (*replica.Topic, error) {
	t := s.config.Catalog.ByName(topic.Name)
	if t == nil || t.ID != topic.ID || !t.Hidden() || len(t.Announced()) == 0 {
		return nil, kafkaerr.New(kerr.UnknownTopicOrPartition, "topic %.250q is not being restored", topic.Name)
	}
	return t, nil
}

func (s *Service) raiseEpochs(ctx context.Context, in epochRequest) (none struct{}, _ error) {
	t, err := s.findHidden(in.Topic)
	if err != nil {
		return none, err
	}
	return none, s.config.RaiseEpochs(ctx, t, in.Epoch)
}

func (s *Service) restoreGroup(ctx context.Context, in groupRequest) (none struct{}, _ error) {
	t, err := s.findHidden(in.Topic)
	if err != nil {
		return none, err
	}
	id, offsets, starts := string(in.Group), map[int32]group.Offset{}, map[int32]int64{}
	var keys []sharestate.Key
	var states []sharestate.State
	for _, p := range in.Positions {
		if t.Partition(p.Partition) == nil {
			return none, kafkaerr.UnknownTopic()
		}
		if p.Share == nil {
			offsets[p.Partition] = group.Offset{Offset: p.Offset, Metadata: string(p.Metadata)}
			continue
		}
		state, err := p.Share.State()
		if err != nil {
			return none, kafkaerr.New(kerr.InvalidRequest, "its state in partition %d is invalid: %v", p.Partition, err)
		}
		starts[p.Partition] = state.StartOffset
		keys = append(keys, sharestate.Key{Group: id, TopicID: t.ID, Partition: p.Partition})
		states = append(states, state)
	}
	if len(starts) == 0 {
		return none, s.config.Groups.RestoreOffsets(ctx, id, t, offsets)
	}
	if err := s.config.Groups.RestoreShares(ctx, id, t, starts); err != nil {
		return none, err
	}
	return none, s.config.Shares.WriteStates(ctx, keys, states)
}
