package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/admin/consequence"
	"gregor/internal/problem/advice"
)

// offsetDeletion is the offsets of one group in one topic.
type offsetDeletion struct {
	Group      string  `json:"group"`
	Topic      string  `json:"topic"`
	Partitions []int32 `json:"partitions"`

	share bool
}

// deleteOffsets deletes the offsets of some topics. The groups may have members that read other topics.
func deleteOffsets(ctx context.Context, s *admin.Session, names, topics []string) error {
	groups, err := load(ctx, s, names)
	if err != nil {
		return err
	}
	var plan []offsetDeletion
	offsets := 0
	for _, g := range groups {
		for _, topic := range topics {
			d, err := g.planOffsetDeletion(topic)
			if err != nil {
				return err
			}
			plan = append(plan, d)
			offsets += len(d.Partitions)
		}
	}
	warnings, err := judgeForQueues(ctx, s, groups, topics)
	if err != nil {
		return err
	}
	lost := consequence.Of(consequence.DeleteGroup)
	lost.Text = "a group that returns to the topic has no offsets there, so it may skip records or read them again"
	subject := terminal.Count(offsets, "offset")
	return s.Execute(ctx, admin.Change{
		Plan: plan,
		Show: func(p *terminal.Page) {
			p.Row("GROUP", "TOPIC", "PARTITIONS")
			for _, d := range plan {
				p.Row(d.Group, d.Topic, len(d.Partitions))
			}
		},
		Warnings:     warnings,
		Consequences: []consequence.Consequence{lost},
		Question:     "Delete " + subject + "?",
		Apply: func(ctx context.Context) error {
			for _, d := range plan {
				if err := d.apply(ctx, s); errors.Is(err, kerr.GroupSubscribedToTopic) {
					return d.stillRead()
				} else if err != nil {
					return fmt.Errorf("group %q, topic %q: %w", d.Group, d.Topic, err)
				}
			}
			return nil
		},
		Done: "Deleted " + subject + ".",
	})
}

func (g *group) planOffsetDeletion(topic string) (offsetDeletion, error) {
	d := offsetDeletion{Group: g.Name, Topic: topic, share: g.Type == shareType}
	for _, p := range g.Partitions {
		if p.Topic == topic {
			d.Partitions = append(d.Partitions, p.Partition)
		}
	}
	switch {
	case len(d.Partitions) == 0:
		return d, advice.Errorf("group %q has no offsets in topic %q; %s lists its topics",
			g.Name, topic, advice.Command("group describe"))
	case d.share:
		return d, g.requireEmpty()
	case slices.ContainsFunc(g.Members, func(m member) bool { return len(m.assigned[topic]) > 0 }):
		return d, d.stillRead()
	}
	return d, nil
}

func (d offsetDeletion) stillRead() error {
	return fmt.Errorf("group %q still reads topic %q; stop its consumers of that topic first", d.Group, d.Topic)
}

func (d offsetDeletion) apply(ctx context.Context, s *admin.Session) error {
	if !d.share {
		var partitions kadm.TopicsSet
		partitions.Add(d.Topic, d.Partitions...)
		responses, err := s.Admin.DeleteOffsets(ctx, d.Group, partitions)
		return cmp.Or(err, responses.Error())
	}
	req := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
	req.GroupID, req.Topics = d.Group, []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: d.Topic}}
	resp, err := req.RequestWith(ctx, s.Client)
	if err != nil {
		return err
	}
	err = kerr.ErrorForCode(resp.ErrorCode)
	for _, t := range resp.Topics {
		err = cmp.Or(err, kerr.ErrorForCode(t.ErrorCode))
	}
	return err
}
