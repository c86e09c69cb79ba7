package groupview

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/internal/admin"
)

// groupStatus is what a change has to know about a group.
type groupStatus struct {
	admin.Group
	Coordinator int32
}

func askStatus(ctx context.Context, c relay.Caller, id string) (groupStatus, error) {
	g, err := AskCoordinator(ctx, c, id, askOffsets, rawID(id), relay.GatherTimeout)
	g.ID = id
	return g, err
}

func (s *Source) groupStatus(ctx context.Context, req api.Request, id rawID) (groupStatus, error) {
	v := s.newSurvey(req)
	var g groupStatus
	var members []groupcoord.Member
	var streams *groupcoord.StreamsView
	err := s.view(req, string(id), func(view groupcoord.View) {
		v.add(view)
		g.Type, streams = view.Summary().Type, view.Streams()
		members, _ = view.Members()
	})
	if err != nil {
		return groupStatus{}, err
	}
	if g.Coordinator, g.Members = s.config.Cluster.Snapshot().Self, len(members); g.Members > 0 {
		g.Example = fmt.Sprintf("client %s at %s", prose.Quote(members[0].ClientID), hostOf(members[0]))
	}
	v.readShareOffsets(ctx)
	g.Offsets = make(map[string]map[int32]int64)
	for i, r := range v.readings {
		topic := r.Partition.Topic.Name
		if v.notes[i].unread {
			return groupStatus{}, kafkaerr.New(kerr.CoordinatorNotAvailable,
				"the share coordinator has not told the start offset of %s-%d; try again in a moment",
				topic, r.Partition.Index)
		}
		if g.Offsets[topic] == nil {
			g.Offsets[topic] = make(map[int32]int64)
		}
		g.Offsets[topic][r.Partition.Index] = r.Offset
	}
	g.addTopology(streams)
	return g, nil
}
