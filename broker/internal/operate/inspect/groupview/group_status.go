package groupview

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
)

// groupStatus is what a change has to know about a group.
type groupStatus struct {
	Type        string
	Coordinator int32
	Members     int
	Example     string // names one of the members
	// Offsets has noOffset for a partition that a share group has yet to fetch from.
	Offsets map[string]map[int32]int64
	// Repartitions are the topics that a streams application fills from its sources. A reset moves them only by name.
	Repartitions map[string]bool
	Stateful     bool
}

func (g groupStatus) offset(topic string, partition int32) int64 {
	if offset, ok := g.Offsets[topic][partition]; ok {
		return offset
	}
	return noOffset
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

// hasMembers is the refusal of a change. g may be from before the members joined.
func hasMembers(id, change string, g groupStatus) error {
	who := "members"
	if g.Members == 1 {
		who = "1 member, " + g.Example
	} else if g.Members > 1 {
		who = fmt.Sprintf("%d members, such as %s", g.Members, g.Example)
	}
	return kafkaerr.New(kerr.NonEmptyGroup, "group %s cannot be %s while it has %s; stop its consumers first. "+
		"One that was killed stays a member until its session times out", prose.Quote(id), change, who)
}
