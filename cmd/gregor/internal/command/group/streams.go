package group

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/problem/advice"
)

type subtopology struct {
	ID           string   `json:"id"`
	Sources      []string `json:"source_topics"`
	Repartitions []string `json:"repartition_source_topics"`
	Changelogs   []string `json:"changelog_topics"`
}

// tasks are named as in the logs of Kafka Streams, such as 0_3.
type tasks struct {
	Active  []string `json:"active"`
	Standby []string `json:"standby"`
	Warmup  []string `json:"warmup"`
}

// describeStreams asks the coordinators itself, because the client library does not route StreamsGroupDescribe.
func describeStreams(ctx context.Context, s *admin.Session, groups groupsByName) {
	byCoordinator := map[int32][]string{}
	for name, g := range groups {
		byCoordinator[g.Coordinator] = append(byCoordinator[g.Coordinator], name)
	}
	var inputs []string
	for coordinator, names := range byCoordinator {
		resp, err := s.Client.Broker(int(coordinator)).RetriableRequest(ctx, &kmsg.StreamsGroupDescribeRequest{Groups: names})
		if err != nil {
			for _, name := range names {
				groups[name].err = err
			}
			continue
		}
		for _, d := range resp.(*kmsg.StreamsGroupDescribeResponse).Groups {
			if g := groups[d.Group]; g != nil {
				inputs = append(inputs, g.takeStreams(&d)...)
			}
		}
	}
	for name, g := range groups {
		if g.err != nil && g.State == "Empty" { // it can be reset and deleted even where streams groups are off
			s.Warnf("the topology of group %q is unknown: %v", name, g.err)
			g.err = nil
		}
	}
	if len(inputs) > 0 {
		topics, _ := s.Admin.ListTopics(ctx, admin.Unique(inputs)...) // addLag warns of a failure
		for _, g := range groups {
			g.keepExisting(topics)
		}
	}
}

// takeStreams fills in a streams group, and returns the topics that it reads.
func (g *group) takeStreams(d *kmsg.StreamsGroupDescribeResponseGroup) (topics []string) {
	if g.err = kerr.ErrorForCode(d.ErrorCode); g.err != nil {
		return nil
	}
	g.State, g.MemberCount, g.Epoch, g.AssignmentEpoch = d.State, new(len(d.Members)), &d.Epoch, &d.AssignmentEpoch
	if d.AssignorName != nil {
		g.Assignor = *d.AssignorName
	}
	inputs := map[string][]string{}
	if d.Topology != nil {
		for _, described := range d.Topology.Subtopologies {
			s := subtopology{
				ID: described.SubtopologyID, Sources: append([]string{}, described.SourceTopics...),
				Repartitions: topicNames(described.RepartitionSourceTopics),
				Changelogs:   topicNames(described.StateChangelogTopics),
			}
			g.Subtopologies, inputs[s.ID] = append(g.Subtopologies, s), slices.Concat(s.Sources, s.Repartitions)
			topics = append(topics, inputs[s.ID]...)
		}
	}
	for _, m := range d.Members {
		var assigned kadm.TopicsSet
		for _, active := range m.Assignment.ActiveTasks {
			for _, topic := range inputs[active.SubtopologyID] {
				assigned.Add(topic, active.Partitions...)
			}
		}
		g.Members = append(g.Members, member{
			ID: m.MemberID, InstanceID: m.InstanceID, ClientID: m.ClientID, Host: m.ClientHost, Epoch: &m.MemberEpoch,
			ProcessID: m.ProcessID, Tasks: tasksOf(m.Assignment), TargetTasks: tasksOf(m.TargetAssignment),
			assigned: assigned,
		})
	}
	return topics
}

// keepExisting drops assigned partitions that do not exist. A subtopology has as many tasks as its largest topic has
// partitions.
func (g *group) keepExisting(topics kadm.TopicDetails) {
	for _, m := range g.Members {
		m.assigned.Each(func(topic string, p int32) {
			if t, known := topics[topic]; known && int(p) >= len(t.Partitions) {
				m.assigned.Delete(topic, p)
			}
		})
	}
}

func topicNames(topics []kmsg.TopicInfo) []string {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Topic
	}
	return names
}

func tasksOf(a kmsg.StreamsAssignment) *tasks {
	return &tasks{taskNames(a.ActiveTasks), taskNames(a.StandbyTasks), taskNames(a.WarmupTasks)}
}

func taskNames(list []kmsg.TaskIDs) []string {
	names := []string{}
	for _, ids := range list {
		for _, p := range ids.Partitions {
			names = append(names, fmt.Sprintf("%s_%d", ids.SubtopologyID, p))
		}
	}
	return names
}

func (g *group) showTopology(page *terminal.Page) {
	if g.State == "NotReady" {
		page.Advicef("The group has no tasks until its topics are ready; %s says why.", advice.Command("explain group"))
		page.Linef("")
	}
	if len(g.Subtopologies) == 0 {
		return
	}
	page.Row("SUBTOPOLOGY", "READS", "CHANGELOGS")
	for _, s := range g.Subtopologies {
		page.Row(s.ID, slices.Concat(s.Sources, s.Repartitions), s.Changelogs)
	}
	page.Linef("")
}
