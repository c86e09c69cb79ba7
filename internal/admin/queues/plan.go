package queues

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin"
)

// Queue is a queue as its owner wants it. What is nil or empty keeps its value, or gets a default.
type Queue struct {
	Jobs                      admin.NewTopic
	Group                     string
	DeadLetterTopic           string
	Deliveries                *int
	Lock, Backoff, MaxBackoff *time.Duration
	// Reset has the keys of the group that return to their defaults.
	Reset []string
}

// Difference is the change of one key of a topic or of the group.
type Difference struct {
	Key string  `json:"key"`
	Old *string `json:"old"`
	New *string `json:"new"`
}

// Plan is what is missing of a queue. Carry it out with CreateTopics, ConfigureTopics and ConfigureGroup, in this order,
// so that the group never names a topic that cannot take its dead letters.
type Plan struct {
	Queue       // with its defaults
	Topics      []Topic
	Differences []Difference
	Warnings    []string

	cluster                   admin.Cluster
	facts                     clusterFacts
	groupSettings             settings
	defaultDeadLetterTopic    string
	holds                     []hold // to add to topics that exist
	letterChange, groupChange admin.SettingsChange
}

// clusterFacts are the same for all queues. What cannot be read is empty.
type clusterFacts struct {
	groupTypes       map[string]string // by group, in lower case
	deadLetterPrefix string
}

type settings = map[string]admin.Setting

// Planner plans the queues of one run. It asks only once for what they have in common, such as the list of all groups.
type Planner struct {
	Cluster admin.Cluster

	facts *clusterFacts // nil until they have been read
}

// Prepare has the broker validate everything, so that a mistake in one option creates nothing.
func (planner *Planner) Prepare(ctx context.Context, q Queue) (*Plan, error) {
	c := planner.Cluster
	q.Group = cmp.Or(q.Group, q.Jobs.Name)
	present, err := ReadGroup(ctx, c, q.Group)
	if err != nil {
		return nil, err
	}
	if planner.facts == nil {
		if err := checkFeature(ctx, c); err != nil {
			return nil, err
		}
		planner.facts = &clusterFacts{groupTypes: readGroupTypes(ctx, c), deadLetterPrefix: readPrefix(ctx, c)}
	}
	p := &Plan{Queue: q, cluster: c, facts: *planner.facts, groupSettings: present}
	if err := cmp.Or(p.checkGroup(), p.nameDeadLetterTopic()); err != nil {
		return nil, err
	}
	for _, step := range []func(context.Context) error{p.planTopics, p.planGroup} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// CreateTopics creates Topics.
func (p *Plan) CreateTopics(ctx context.Context) error {
	for _, t := range p.Topics {
		r, err := t.Create(ctx, p.cluster, false)
		if err != nil {
			return err
		}
		if list := t.Settings[groupsKey]; r.Err != nil && list != nil && *list != "" { // somebody else has just created it
			p.holds = append(p.holds, hold{t.Name, t.keptFor})
		}
	}
	return nil
}

// ConfigureTopics changes the topics that existed, and returns their names.
func (p *Plan) ConfigureTopics(ctx context.Context) (changed []string, err error) {
	for _, h := range p.holds {
		if err := h.add(ctx, p.cluster); err != nil {
			return nil, err
		}
		changed = append(changed, h.topic)
	}
	if len(p.letterChange.Configs) > 0 {
		changed = append(changed, p.DeadLetterTopic)
	}
	return changed, admin.ChangeSettings(ctx, p.cluster, false, p.letterChange)
}

// ConfigureGroup changes the settings of the share group.
func (p *Plan) ConfigureGroup(ctx context.Context) error {
	return admin.ChangeSettings(ctx, p.cluster, false, p.groupChange)
}

// planSettings returns the validated change of those wanted keys that differ.
func (p *Plan) planSettings(
	ctx context.Context, kind kmsg.ConfigResourceType, name string, present settings, wanted map[string]*string,
) (admin.SettingsChange, error) {
	maps.DeleteFunc(wanted, func(key string, value *string) bool {
		if value == nil {
			return !present[key].Own
		}
		return present[key].Value == *value
	})
	change := admin.NewSettingsChange(kind, name, wanted)
	for _, c := range change.Configs {
		p.Differences = append(p.Differences, Difference{c.Name, lookUp(present, c.Name), c.Value})
	}
	return change, admin.ChangeSettings(ctx, p.cluster, true, change)
}

func (p *Plan) warnf(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

// lookUp returns nil for a key that the broker does not list.
func lookUp(present settings, key string) *string {
	if s, ok := present[key]; ok {
		return &s.Value
	}
	return nil
}

// bestEffort returns a context for details that a plan can do without. It leaves time for the rest.
func bestEffort(ctx context.Context) (context.Context, context.CancelFunc) {
	limit := 3 * time.Second
	if deadline, ok := ctx.Deadline(); ok {
		limit = time.Until(deadline) / 3
	}
	return context.WithTimeout(ctx, limit)
}
