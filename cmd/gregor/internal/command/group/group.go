package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/term/usage"
	"gregor/internal/problem/advice"
)

var errNoGroup = errors.New("does not exist")

// The types of groups. Brokers before Kafka 3.8 have only the first and do not name it.
const (
	classicType  = "classic"
	consumerType = "consumer"
	shareType    = "share"
	streamsType  = "streams"
)

// summary is a group's row in a list. What is unknown is nil.
type summary struct {
	Name        string   `json:"group"`
	Type        string   `json:"type"`
	State       string   `json:"state"`
	Coordinator int32    `json:"coordinator"`
	MemberCount *int     `json:"member_count"`
	Lag         *int64   `json:"lag"`
	Topics      []string `json:"topics"`
}

type group struct {
	summary
	// The epochs and the assignor are missing in a classic group.
	Epoch           *int32 `json:"epoch,omitempty"`
	AssignmentEpoch *int32 `json:"assignment_epoch,omitempty"`
	Assignor        string `json:"assignor,omitempty"`

	Members    []member     `json:"members"`
	Partitions []*partition `json:"partitions"`
	// Subtopologies is set in a streams group.
	Subtopologies []subtopology `json:"subtopologies,omitempty"`

	commits      kadm.OffsetResponses
	shareOffsets kadm.ShareOffsets
	err          error // why the description is incomplete
}

type member struct {
	ID         string  `json:"member_id"`
	InstanceID *string `json:"instance_id"`
	ClientID   string  `json:"client_id"`
	Host       string  `json:"host"`
	Epoch      *int32  `json:"epoch,omitempty"`
	// Protocol is classic or consumer. It is set in a consumer group, which can have members of both.
	Protocol string `json:"protocol,omitempty"`
	// These are set in a streams group.
	ProcessID   string `json:"process_id,omitempty"`
	Tasks       *tasks `json:"tasks,omitempty"`
	TargetTasks *tasks `json:"target_tasks,omitempty"`

	assigned kadm.TopicsSet
}

// find returns the named groups, or all, without members and offsets.
func find(ctx context.Context, s *admin.Session, names []string) ([]*group, error) {
	listed, err := s.Admin.ListGroups(ctx)
	checkCoordinators := func() error { return inventory.CheckCoordinators(ctx, s, inventory.GroupLog) }
	if len(names) == 0 {
		if err != nil {
			return nil, err
		}
		if offline := checkCoordinators(); offline != nil {
			s.Warnf("some groups may be missing: %v", offline)
		}
		names = listed.Groups()
	}
	var groups []*group
	for _, name := range names {
		l, ok := listed[name]
		if !ok { // only now does it matter whether every coordinator responded
			hint := usage.SuggestOr(name, listed.Groups(),
				advice.Textf(" (%s shows the groups)", advice.Command("group list")))
			return nil, cmp.Or(err, checkCoordinators(), advice.Errorf("group %q %w%s", name, errNoGroup, hint))
		}
		groups = append(groups, &group{
			summary: summary{
				Name:        name,
				Type:        cmp.Or(strings.ToLower(l.GroupType), classicType),
				State:       l.State,
				Coordinator: l.Coordinator,
			},
			Members: []member{},
		})
	}
	return groups, nil
}

// load describes the named groups, or all. In a list of all groups, one that cannot be described is only a warning.
func load(ctx context.Context, s *admin.Session, names []string) ([]*group, error) {
	groups, err := find(ctx, s, names)
	if err != nil {
		return nil, err
	}
	describeClassic(ctx, s.Admin, filter(groups, func(g *group) bool { return g.Type == classicType }))
	describeConsumer(ctx, s.Admin, filter(groups, func(g *group) bool { return g.Type == consumerType }))
	describeStreams(ctx, s, filter(groups, func(g *group) bool { return g.Type == streamsType }))
	shareGroups := filter(groups, func(g *group) bool { return g.Type == shareType })
	describeShare(ctx, s.Admin, shareGroups)
	fetchStartOffsets(ctx, s.Admin, shareGroups)
	fetchCommits(ctx, s.Admin, filter(groups, func(g *group) bool { return g.Type != shareType }))
	for _, g := range groups {
		switch {
		case g.err == nil:
		case len(names) == 0 && ctx.Err() == nil:
			s.Warnf("group %q: %v", g.Name, g.err)
		default:
			return nil, fmt.Errorf("group %q: %w", g.Name, g.err)
		}
	}
	addLag(ctx, s, groups)
	return groups, nil
}

type groupsByName map[string]*group

func filter(groups []*group, keep func(*group) bool) groupsByName {
	kept := groupsByName{}
	for _, g := range groups {
		if keep(g) {
			kept[g.Name] = g
		}
	}
	return kept
}

func (g groupsByName) names() []string { return slices.Collect(maps.Keys(g)) }

func describeClassic(ctx context.Context, client *kadm.Client, groups groupsByName) {
	if len(groups) == 0 {
		return
	}
	described, err := client.DescribeGroups(ctx, groups.names()...)
	for name, g := range groups {
		d, ok := described[name]
		if !ok || d.Err != nil {
			g.err = cmp.Or(d.Err, err)
			continue
		}
		g.State, g.MemberCount = d.State, new(len(d.Members))
		for _, m := range d.Members {
			alone := kadm.DescribedGroup{Members: []kadm.DescribedGroupMember{m}}
			g.Members = append(g.Members, member{
				ID: m.MemberID, InstanceID: m.InstanceID, ClientID: m.ClientID, Host: m.ClientHost,
				assigned: alone.AssignedPartitions(),
			})
		}
	}
}

// describeConsumer describes groups of the KIP-848 protocol, which DescribeGroups reports as dead.
func describeConsumer(ctx context.Context, client *kadm.Client, groups groupsByName) {
	if len(groups) == 0 {
		return
	}
	described, err := client.DescribeConsumerGroups(ctx, groups.names()...)
	for name, g := range groups {
		d, ok := described[name]
		if !ok || d.Err != nil {
			g.err = cmp.Or(d.Err, err)
			continue
		}
		g.State, g.MemberCount = d.State, new(len(d.Members))
		g.Epoch, g.AssignmentEpoch, g.Assignor = &d.Epoch, &d.AssignmentEpoch, d.AssignorName
		for _, m := range d.Members {
			g.Members = append(g.Members, member{
				ID: m.MemberID, InstanceID: m.InstanceID, ClientID: m.ClientID, Host: m.ClientHost,
				Epoch: &m.MemberEpoch, Protocol: map[int8]string{0: classicType, 1: consumerType}[m.MemberType],
				assigned: m.Assignment,
			})
		}
	}
}

func fetchCommits(ctx context.Context, client *kadm.Client, groups groupsByName) {
	responses := client.FetchManyOffsets(ctx, groups.names()...)
	for name, g := range groups {
		g.commits = responses[name].Fetched
		g.err = cmp.Or(g.err, responses[name].Err, g.commits.Error())
	}
}

// committed returns nil if the group has no offset for the partition.
func (g *group) committed(topic string, partition int32) *int64 {
	if commit, ok := g.commits.Lookup(topic, partition); ok && commit.Err == nil && commit.At >= 0 {
		return &commit.At
	}
	return nil
}

func (g *group) requireEmpty() error {
	if len(g.Members) == 0 {
		return nil
	}
	return g.status().NotEmptyError()
}
