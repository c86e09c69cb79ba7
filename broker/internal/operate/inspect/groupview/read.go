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
	"gregor/log/skipped"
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
	// Streams is nil in other kinds of group. It may name hidden topics, and does not travel between brokers.
	Streams *groupcoord.StreamsView `json:"-"`
}

// Member is a member of a group.
type Member struct {
	ID         string       `json:"member_id"`
	InstanceID string       `json:"instance_id"`
	ClientID   string       `json:"client_id"`
	Host       string       `json:"host"`
	Assignment []Assignment `json:"assignment"`
	// These are set in a streams group, for a user who may describe all its topics.
	ProcessID string `json:"process_id,omitempty"`
	Tasks     *Tasks `json:"tasks,omitempty"`
	// Principal is that of groupcoord.Member. It does not leave the coordinator.
	Principal api.Principal `json:"-"`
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
	// Start and End are the log start offset and the high watermark; but see Source.Read.
	Start *int64 `json:"start_offset,string"`
	End   *int64 `json:"end_offset,string"`
	Lag
	// Next, Transactional and Skips are those of lag.Reading. They do not travel between brokers.
	Next          *int64         `json:"-"`
	Transactional bool           `json:"-"`
	Skips         skipped.Ranges `json:"-"`
	// Members are the ids of those that have the partition. Only a share group gives it to several.
	Members []string `json:"member_ids"`
	// Clients are the client ids of the Members.
	Clients []string `json:"client_ids"`
}

// Deleted reports whether the records at the group's offset were deleted before it has read them.
func (p Partition) Deleted() bool { return p.Offset != nil && p.Start != nil && *p.Offset < *p.Start }

// HasNext reports whether the partition still has a record for the group to read at its offset.
func (p Partition) HasNext() bool { return p.Records != nil && *p.Records > 0 && !p.Deleted() }

// Read returns a group that this broker coordinates, as the sender of req may see it. It calls visit, unless that is
// nil, while the group is locked. It is for verdicts, so ends and lag go only up to the last stable offset.
func (s *Source) Read(ctx context.Context, req api.Request, id string, visit func(groupcoord.View)) (Group, error) {
	v := s.newSurvey(req)
	v.meter = s.stableMeter
	return v.readGroup(ctx, req, id, visit)
}

func (v *survey) readGroup(ctx context.Context, req api.Request, id string, visit func(groupcoord.View)) (Group, error) {
	g, err := v.addGroup(req, id, visit)
	if err != nil {
		return Group{}, err
	}
	v.measure(ctx, groupPatience)
	g.Silent = v.silentLeaders()
	return v.complete(g), nil
}

// ReadAll is Read for several groups in one measurement. It leaves out those that cannot be read, and sets no Silent.
func (s *Source) ReadAll(ctx context.Context, req api.Request, ids []string, visit func(groupcoord.View)) []Group {
	v := s.newSurvey(req)
	v.meter = s.stableMeter
	var added []surveyed
	for _, id := range ids {
		if g, err := v.addGroup(req, id, visit); err == nil {
			added = append(added, g)
		}
	}
	v.measure(ctx, groupPatience)
	groups := make([]Group, len(added))
	for i, g := range added {
		groups[i] = v.complete(g)
	}
	return groups
}

// surveyed is a group whose offsets have yet to be measured.
type surveyed struct {
	Group
	readings span
	owners   map[*replica.Partition][]*Member
}

func (v *survey) addGroup(req api.Request, id string, visit func(groupcoord.View)) (g surveyed, err error) {
	var members []groupcoord.Member
	err = v.source.view(req, id, func(view groupcoord.View) {
		g.readings, g.Summary, g.Streams = v.add(view), v.source.summary(view.Summary()), view.Streams()
		if members, g.Assignor = view.Members(); visit != nil {
			visit(view)
		}
	})
	if err != nil {
		return surveyed{}, err
	}
	g.Members = v.visibleMembers(members)
	v.addTasks(g.Members, g.Streams)
	g.owners = v.addAssigned(g.Members, g.readings)
	g.readings.to = len(v.readings)
	return g, nil
}

// complete adds what has been measured to a group.
func (v *survey) complete(g surveyed) Group {
	g.Topics, g.Lag = v.topicNames(g.readings), v.total(g.readings).lag()
	g.TopicCount, g.Partitions = len(g.Topics), make([]Partition, 0, g.readings.to-g.readings.from)
	for i := g.readings.from; i < g.readings.to; i++ {
		g.Partitions = append(g.Partitions, v.partition(i, g.owners[v.readings[i].Partition]))
	}
	slices.SortFunc(g.Partitions, comparePartitions)
	return g.Group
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
		out[i] = Member{
			ID: m.ID, InstanceID: m.InstanceID, ClientID: m.ClientID, Host: hostOf(m), Principal: m.Principal,
			Assignment: []Assignment{},
		}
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

// addAssigned adds the assigned partitions without an offset to the group that was added last. It returns the members
// of each partition.
func (v *survey) addAssigned(members []Member, group span) map[*replica.Partition][]*Member {
	owners := make(map[*replica.Partition][]*Member, group.to-group.from)
	for _, r := range v.readings[group.from:group.to] {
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
		Lag: v.total(span{from: i, to: i + 1}).lag(), Transactional: r.Transactional, Skips: r.Skips,
		Members: []string{}, Clients: []string{},
	}
	for _, m := range members {
		p.Members, p.Clients = append(p.Members, m.ID), append(p.Clients, m.ClientID)
	}
	if r.Found {
		p.Next = new(r.Next)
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
