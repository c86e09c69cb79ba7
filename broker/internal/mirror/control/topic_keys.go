package control

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/admin/consequence"
	"gregor/internal/admin/inventory"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/protocol/topickey"
)

// keyPlanner decides the keys of several topics of a link.
type keyPlanner struct {
	here       *Config
	definition *stored
	defaults   map[string]string
	planned    map[string]map[string]string // by topic: keys that are not stored yet
}

func (c *Config) newKeyPlanner(definition *stored) *keyPlanner {
	p := &keyPlanner{here: c, definition: definition, defaults: map[string]string{}, planned: map[string]map[string]string{}}
	for _, e := range c.Settings().DescribeTopic(nil, nil) {
		if e.Value != nil {
			p.defaults[e.Name] = *e.Value
		}
	}
	return p
}

// plan returns the next keys of a topic, and the source's settings that it is going to lack.
func (p *keyPlanner) plan(
	ctx context.Context, name string, local map[string]string, source remote.Settings,
) (_ map[string]string, gaps []inventory.Gap, _ error) {
	if source.Err != nil {
		return nil, nil, source.Err
	}
	s := rules.Settings{
		Source: source.Values, Own: source.Own, Defaults: p.defaults,
		Excludes: p.definition.excludesSetting, Includes: p.definition.includesSetting,
		Check: func(keys map[string]string) error {
			return p.here.Topics.CheckCopied(ctx, topics.CopiedChange{Topic: name, Before: local, After: keys, Sibling: p.sibling})
		},
	}
	if p.definition.Legacy() {
		unlisted := func(key string) bool { return !slices.Contains(topics.MirroredKeys(), key) }
		for _, key := range slices.Sorted(maps.Keys(source.Own)) {
			if unlisted(key) && s.Copies(key) && local[key] != source.Values[key] {
				gap := settingGap(name, key, updateAdvice)
				gap.Update = inventory.UpdateAsItIs
				gaps = append(gaps, gap)
			}
		}
		s.Excludes = unlisted
	}
	next, refused, err := s.Apply(local)
	for _, key := range slices.Sorted(maps.Keys(refused)) {
		gap := settingGap(name, key, fmt.Sprintf("%.300v; to do without it, name it in --exclude-settings", refused[key]))
		if key == topickey.DeliverTo { // the records that wait would never arrive
			gap.Level = inventory.Missing
		}
		gaps = append(gaps, gap)
	}
	for _, c := range consequence.OfValues(consequence.Topic, next) {
		if s.Copies(c.Key) && next[c.Key] == source.Values[c.Key] {
			gaps = append(gaps, inventory.Gap{
				Level: inventory.Notice, Name: name, Topic: name,
				What: "the copied setting " + c.Text + ", in these topics",
				Fix:  "to do without it, name it in --exclude-settings and unset it here",
			})
		}
	}
	if rules.StoppedDelivering(next) {
		gaps = append(gaps, inventory.Gap{
			Level: inventory.Notice, Name: name, Topic: name,
			What: "these topics no longer deliver at the source, so they will not deliver their waiting records here",
			Fix:  "if that was to close the source, set gregor.deliver.to there again, and close its target for writes instead",
		})
	}
	if p.here.adopts(p.definition, name) {
		for _, key := range s.Leftovers(next) {
			gaps = append(gaps, inventory.Gap{
				Level: inventory.Notice, Name: name, Topic: name,
				What: fmt.Sprintf("these adopted topics have the setting %q only here", key),
				Fix:  "if the source has removed it, unset it here; otherwise name it in --exclude-settings",
			})
		}
	}
	return next, gaps, err
}

func settingGap(topic, key, fix string) inventory.Gap {
	what := fmt.Sprintf("the setting %.100q is not copied for these topics", key)
	return inventory.Gap{Level: inventory.Notice, Name: topic, Topic: topic, What: what, Fix: fix}
}

// sibling implements topics.CopiedChange.Sibling.
func (p *keyPlanner) sibling(name string) map[string]string {
	if keys := p.planned[name]; keys != nil {
		return keys
	}
	t := p.here.Catalog.ByName(name)
	if t == nil {
		return nil
	}
	if state, _ := link.ParseTopic(t.Config().Mirror); state.Link != p.definition.Name || state.State == mirrorapi.Stopping {
		return nil
	}
	return t.Overrides()
}

// firstKeys returns the keys of a topic that becomes a mirror, before it has any of the source's.
func (p *keyPlanner) firstKeys(source remote.Topic) map[string]string {
	keys := map[string]string{}
	p.here.firstState(p.definition.Name, source).Store(keys)
	return keys
}

// preview plans the keys of topics for a link that is not stored yet.
func (p *keyPlanner) preview(
	ctx context.Context, listing map[string]remote.Topic, settings map[string]remote.Settings,
) (all []inventory.Gap, _ error) {
	for _, name := range slices.Concat(targetsFirst(settings)...) {
		local := p.firstKeys(listing[name])
		existing := p.here.Catalog.ByName(name)
		if existing != nil {
			maps.Copy(local, existing.Overrides())
		}
		keys, gaps, err := p.plan(ctx, name, local, settings[name])
		switch {
		case err != nil && existing == nil:
			return nil, fmt.Errorf("topic %s cannot be created here: %w", name, err)
		case err != nil:
			keys, gaps = local, settingsFailure(name, err)
		}
		p.planned[name] = keys
		all = append(all, gaps...)
	}
	return all, nil
}

func settingsFailure(topic string, err error) []inventory.Gap {
	what := fmt.Sprintf("the settings of topic %s are not copied: %.400v", topic, err)
	return []inventory.Gap{{Level: inventory.Notice, Topic: topic, What: what}}
}

// targetsFirst divides topics into stages, so that each comes after the one that it delivers to.
func targetsFirst(settings map[string]remote.Settings) [][]string {
	const maxStages = 20 // more than any valid chain has
	stages := make([][]string, maxStages)
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		stage := 0
		for to := settings[name].Values[topickey.DeliverTo]; to != "" && stage < maxStages-1; stage++ {
			to = settings[to].Values[topickey.DeliverTo]
		}
		stages[stage] = append(stages[stage], name)
	}
	return stages
}

func newMirror(source remote.Topic, keys map[string]string) controller.NewTopic {
	t := controller.NewTopic{
		Name: source.Name, Partitions: int32(len(source.Leaders)), Replication: -1, Config: map[string]*string{},
	}
	for key, value := range keys {
		t.Config[key] = &value
	}
	return t
}
