package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/command/group"
	changes "gregor/internal/admin"
	"gregor/internal/admin/queues"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/internal/protocol/topickey"
)

// The types of parts, and what is done with them.
const (
	groupPart, topicPart = "group", "topic"
	drop, keep           = "delete", "keep"
)

// part is a group or a topic of a queue.
type part struct {
	Type   string `json:"type"`
	Name   string `json:"name"`
	Action string `json:"action"`
	UsedBy string `json:"used_by,omitempty"` // why it is kept

	heldFor string // the queue's group that the retention of a topic may wait for
}

// removal is the plan for deleting a queue.
type removal struct {
	protocol.Queue
	// parts begins with the share group, and ends with the jobs' topic. The broker lists the queue until that is gone,
	// so a deletion that has failed can be repeated.
	parts []part

	others  []protocol.Queue
	readers []group.Reader
}

func (d *deletion) plan(ctx context.Context, topic string) (*removal, error) {
	r, err := d.find(ctx, topic)
	if err != nil {
		return nil, err
	}
	if r.readers, err = group.Readers(ctx, d.Session); err != nil {
		return nil, fmt.Errorf("finding out which groups use the queue's topics: %w", err)
	}
	if err := r.planGroups(); err != nil {
		return nil, err
	}
	if r.DeadLetterTopic != "" {
		if err := d.planDeadLetters(ctx, r); err != nil {
			return nil, err
		}
	}
	_, err = d.planTopic(ctx, r, r.Topic, r.Group, "")
	return r, err
}

func (d *deletion) find(ctx context.Context, topic string) (*removal, error) {
	list, err := listQueues(ctx, d.Session)
	if err != nil {
		return nil, err
	}
	if len(list.Silent) > 0 {
		return nil, fmt.Errorf("another queue may use the same topics, since %v; try again later", list.Silent[0])
	}
	if err := inventory.CheckCoordinators(ctx, d.Session, inventory.GroupLog); err != nil {
		return nil, fmt.Errorf("another queue may use the same topics: %w", err)
	}
	if len(onTopic(list.Items, topic)) == 0 {
		return nil, noQueue(topic)
	}
	name := d.group
	if name == "" {
		if name, err = onlyGroup(list.Items, topic); err != nil {
			return nil, err
		}
	}
	i := slices.IndexFunc(list.Items, func(q protocol.Queue) bool { return q.Topic == topic && q.Group == name })
	if i < 0 {
		return nil, advice.Errorf("name a group of queue %q with --group (%s shows them)",
			topic, advice.Command("queue list"))
	}
	return &removal{Queue: list.Items[i], others: slices.Concat(list.Items[:i], list.Items[i+1:])}, nil
}

func (r *removal) replayGroup() string { return protocol.ReplayGroup(r.Topic, r.Group) }

func (r *removal) planGroups() error {
	var usedBy string
	for _, q := range r.others {
		if q.Group == r.Group {
			usedBy = "queue " + q.Topic
		}
	}
	r.add(part{Type: groupPart, Name: r.Group, UsedBy: usedBy})
	for _, g := range r.readers {
		switch {
		case g.Name == r.replayGroup():
			r.add(part{Type: groupPart, Name: g.Name})
		case g.Name != r.Group:
		case !g.IsShare:
			return advice.Errorf("group %q belongs to plain consumers; first remove it with %s",
				g.Name, advice.Command("group delete"))
		case g.Members > 0:
			return fmt.Errorf("group %q still has workers; stop them first", g.Name)
		}
	}
	return nil
}

// planDeadLetters keeps the progress of replays for as long as their topic stays.
func (d *deletion) planDeadLetters(ctx context.Context, r *removal) error {
	var usedBy string
	if r.FailedShared {
		usedBy = "another queue" // which the user may not be allowed to see
	}
	usedBy, err := d.planTopic(ctx, r, r.DeadLetterTopic, r.replayGroup(), usedBy)
	if err != nil {
		return err
	}
	_, err = d.planTopic(ctx, r, r.DeadLetterTopic+protocol.ReplayTopicSuffix, r.replayGroup(), usedBy)
	return err
}

// planTopic adds a topic if it exists, and returns who else uses it. known is a user that the caller has found.
func (d *deletion) planTopic(ctx context.Context, r *removal, topic, heldFor, known string) (usedBy string, err error) {
	settings, err := queues.ReadTopic(ctx, d.Transport(), topic)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return known, nil
	}
	if err != nil {
		return "", err
	}
	usedBy = cmp.Or(r.otherUser(topic, changes.ListItems(settings[topickey.RetentionGroups].Value)), known)
	r.add(part{Type: topicPart, Name: topic, UsedBy: usedBy, heldFor: heldFor})
	return usedBy, nil
}

// otherUser names another queue or group that uses a topic. holders are the groups that its retention waits for.
func (r *removal) otherUser(topic string, holders []string) string {
	for _, q := range r.others {
		if q.Topic == topic || q.DeadLetterTopic == topic {
			return fmt.Sprintf("queue %s of group %s", q.Topic, advice.Word(q.Group))
		}
	}
	for _, g := range r.readers {
		if slices.Contains(g.Topics, topic) {
			holders = append(holders, g.Name)
		}
	}
	for _, name := range holders {
		if name != r.Group && name != r.replayGroup() {
			return "group " + name
		}
	}
	return ""
}

func (r *removal) add(p part) {
	if p.Action = drop; p.UsedBy != "" {
		p.Action = keep
	}
	r.parts = append(r.parts, p)
}
