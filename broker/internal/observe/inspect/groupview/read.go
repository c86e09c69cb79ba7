package groupview

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
)

// groupPatience is the time for reading the batch headers of one group.
const groupPatience = 250 * time.Millisecond

// Summary is a group without its members and partitions.
type Summary struct {
	ID    string `json:"group"`
	Type  string `json:"type"` // classic, consumer, share or streams
	State string `json:"state"`
	// Protocol is the protocol type of a classic group, such as consumer or connect. It is empty for a group that has
	// never had members.
	Protocol    string `json:"protocol_type"`
	Coordinator int32  `json:"coordinator"`
	MemberCount int    `json:"member_count"`
	// Topics are those with an offset or an assignment, sorted. A list has only the first MaxListedTopics.
	Topics     []string `json:"topics"`
	TopicCount int      `json:"topic_count"`
	Lag
}

// Group is a group with its members and partitions.
type Group struct {
	Summary
	Assignor string `json:"assignor"`
	// Members are sorted by id.
	Members []Member `json:"members"`
	// Partitions are those with an offset or an assignment, sorted by topic and number.
	Partitions []Partition `json:"partitions"`
	// Silent are the leaders that have not told the ends of their partitions.
	Silent []relay.Unreachable `json:"silent_brokers"`
}

// Member is a member of a group.
type Member struct {
	ID         string       `json:"member_id"`
	InstanceID string       `json:"instance_id"`
	ClientID   string       `json:"client_id"`
	Host       string       `json:"host"`
	Assignment []Assignment `json:"assignment"`
}

// Assignment is the partitions of one topic that a member has, sorted.
type Assignment struct {
	Topic      string  `json:"topic"`
	Partitions []int32 `json:"partitions"`
}

// Partition is the progress of a group in one partition. A value that is not known is nil.
type Partition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Offset is the committed offset, or the start offset of a share group.
	Offset      *int64     `json:"offset,string"`
	CommittedAt *time.Time `json:"committed_at"`
	// Start and End are the log start offset and the last stable offset.
	Start *int64 `json:"start_offset,string"`
	End   *int64 `json:"end_offset,string"`
	Lag
	// Transactional is that of lag.Reading. Only Source.Read sets it.
	Transactional bool `json:"-"`
	// Members are the ids of those that have the partition. Only a share group gives it to several.
	Members []string `json:"member_ids"`
	// Clients are the client ids of the Members.
	Clients []string `json:"client_ids"`
}

// Deleted reports whether the records at the group's offset were deleted before it has read them.
func (p Partition) Deleted() bool { return p.Offset != nil && p.Start != nil && *p.Offset < *p.Start }

// Read returns a group that this broker coordinates, as the sender of req may see it.
func (s *Source) Read(ctx context.Context, req api.Request, id string) (Group, error) {
	v := s.newSurvey(req)
	var g Group
	var members []groupcoord.Member
	err := s.view(req, id, func(view groupcoord.View) {
		v.add(view)
		g.Summary = s.summary(view.Summary())
		members, g.Assignor = view.Members()
	})
	if err != nil {
		return Group{}, err
	}
	g.Members = v.visibleMembers(members)
	owners := v.addAssigned(g.Members)
	v.measure(ctx, groupPatience)

	all := span{to: len(v.readings)}
	g.Topics, g.Lag, g.Silent = v.topicNames(all), v.total(all).lag(), v.silentLeaders()
	g.TopicCount, g.Partitions = len(g.Topics), make([]Partition, len(v.readings))
	for i, r := range v.readings {
		g.Partitions[i] = v.partition(i, owners[r.Partition])
	}
	slices.SortFunc(g.Partitions, comparePartitions)
	return g, nil
}

func (s *Source) summary(g groupcoord.Summary) Summary {
	return Summary{
		ID: g.ID, Type: g.Type, State: g.State, Protocol: g.ProtocolType, MemberCount: g.Members,
		Coordinator: s.config.Cluster.Snapshot().Self,
	}
}

func comparePartitions(a, b Partition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// view calls visit with a locked group, if the sender of req may describe it and this broker coordinates it.
func (s *Source) view(req api.Request, id string, visit func(groupcoord.View)) error {
	if err := req.Check(api.Describe, api.Group(id)); err != nil {
		return err
	}
	err := s.config.Groups.View(id, visit)
	switch {
	case err == nil:
		return nil
	case err == kerr.GroupIDNotFound || s.config.Catalog.ByName(replica.OffsetsTopic) == nil:
		return notFound(id)
	case err == kerr.CoordinatorLoadInProgress:
		return kafkaerr.New(err, "the coordinator of group %s is still loading its groups; try again in a moment",
			prose.Quote(id))
	}
	return kafkaerr.New(err, "the coordinator of group %s is moving or offline; try again in a moment", prose.Quote(id))
}

func notFound(id string) error {
	return kafkaerr.New(kerr.GroupIDNotFound,
		"group %s does not exist; a group appears when a consumer joins it or commits an offset", prose.Quote(id))
}

// hostOf returns a member's address without the slash that Java puts before it.
func hostOf(m groupcoord.Member) string { return strings.TrimPrefix(m.Host, "/") }

// visibleMembers leaves hidden topics out of the assignments.
func (v *survey) visibleMembers(members []groupcoord.Member) []Member {
	out := make([]Member, len(members))
	for i, m := range members {
		out[i] = Member{m.ID, m.InstanceID, m.ClientID, hostOf(m), []Assignment{}}
		for _, a := range m.Assignment {
			if len(a.Partitions) > 0 && v.topic(a.Topic) != nil {
				sorted := slices.Compact(slices.Sorted(slices.Values(a.Partitions)))
				out[i].Assignment = append(out[i].Assignment, Assignment{a.Topic, sorted})
			}
		}
		slices.SortFunc(out[i].Assignment, func(a, b Assignment) int { return cmp.Compare(a.Topic, b.Topic) })
	}
	slices.SortFunc(out, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// addAssigned adds the assigned partitions without an offset to the survey of one group. It returns the members of
// each partition.
func (v *survey) addAssigned(members []Member) map[*replica.Partition][]*Member {
	owners := make(map[*replica.Partition][]*Member, len(v.readings))
	for _, r := range v.readings {
		owners[r.Partition] = []*Member{}
	}
	for i, m := range members {
		for _, a := range m.Assignment {
			for _, n := range a.Partitions {
				p := v.topic(a.Topic).Partition(n)
				if p == nil {
					continue // the leader of a classic group can assign anything
				}
				if owners[p] == nil {
					v.addPosition(p, noOffset, note{})
				}
				owners[p] = append(owners[p], &members[i])
			}
		}
	}
	return owners
}

func (v *survey) partition(i int, members []*Member) Partition {
	r := &v.readings[i]
	p := Partition{
		Topic: r.Partition.Topic.Name, Partition: r.Partition.Index, Offset: known(r.Offset),
		Lag: v.total(span{from: i, to: i + 1}).lag(), Transactional: r.Transactional,
		Members: []string{}, Clients: []string{},
	}
	for _, m := range members {
		p.Members, p.Clients = append(p.Members, m.ID), append(p.Clients, m.ClientID)
	}
	if r.Known {
		p.Start, p.End = new(r.Start), new(r.End)
	}
	// Version 1 of OffsetCommit lets the client choose the time, but JSON has no years beyond 9999.
	if at := time.UnixMilli(v.notes[i].committed).UTC(); v.notes[i].committed > 0 && at.Year() <= 9999 {
		p.CommittedAt = &at
	}
	return p
}

// silentLeaders returns the other brokers that were asked in vain for the end of a partition.
func (v *survey) silentLeaders() []relay.Unreachable {
	silent, self := []relay.Unreachable{}, v.source.config.Cluster.Snapshot().Self
	for _, r := range v.readings {
		named := func(s relay.Unreachable) bool { return s.Broker == r.Leader }
		if !r.Known && r.Leader != self && r.Leader != replica.NoLeader && !slices.ContainsFunc(silent, named) {
			reason := fmt.Sprintf("it has not told the end of %s-%d", r.Partition.Topic.Name, r.Partition.Index)
			silent = append(silent, relay.Unreachable{Broker: r.Leader, Reason: reason})
		}
	}
	return silent
}
