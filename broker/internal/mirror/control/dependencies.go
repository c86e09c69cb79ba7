package control

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/admin/inventory"
	"gregor/internal/config/systemtopic"
	"gregor/internal/protocol"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/protocol/topickey"
)

// This file finds the topics that an application needs although the link's pattern does not match them.

// dependencies has, for a topic, the other topics that its application needs.
type dependencies map[string][]string

// findDependencies returns the source's topics that are needed and do not match, each with the topics that need it.
// The empty name stands for all topics. After an error it returns what it has found.
func (c *comparison) findDependencies(ctx context.Context) (neededBy map[string][]string, err error) {
	var next, others []string
	for _, name := range slices.Sorted(maps.Keys(c.listing)) {
		if !c.definition.matchTopic(name) {
			others = append(others, name)
		} else if !c.definition.hasMoved(c.listing[name]) {
			next = append(next, name)
		}
	}
	if len(next) == 0 || len(others) == 0 {
		return nil, nil
	}
	neededBy = map[string][]string{}
	if slices.Contains(others, systemtopic.Schemas) {
		neededBy[systemtopic.Schemas] = []string{""}
	}
	found := dependencies{}
	deadLetters, err := c.findDeadLetterTopics(ctx, found)
	err = cmp.Or(err, c.findStreamsTopics(ctx, others, found))
	for len(next) > 0 {
		names := next
		next = nil
		err = cmp.Or(err, c.findInSettings(ctx, names, deadLetters, found))
		for _, name := range names {
			needs := append(found[name], name+protocol.ReplayTopicSuffix)
			slices.Sort(needs)
			for _, needed := range slices.Compact(needs) {
				if _, isOther := slices.BinarySearch(others, needed); !isOther || needed == name {
					continue
				}
				if neededBy[needed] == nil && !c.definition.excludesTopic(needed) {
					next = append(next, needed)
				}
				neededBy[needed] = append(neededBy[needed], name)
			}
		}
	}
	return neededBy, err
}

// findInSettings finds the targets of delayed delivery, and the dead-letter topics of the groups for which a topic keeps
// its jobs. It spares the source where a mirror has the settings, except before a step.
func (c *comparison) findInSettings(ctx context.Context, names []string, deadLetters map[string]string, found dependencies) error {
	if isGregor, err := c.client.IsGregor(ctx); !isGregor {
		return err
	}
	add := func(name string, keys map[string]string) {
		found[name] = append(found[name], keys[topickey.DeliverTo])
		for id := range strings.SplitSeq(keys[topickey.RetentionGroups], ",") {
			found[name] = append(found[name], deadLetters[strings.TrimSpace(id)])
		}
	}
	var asked []string
	for _, name := range names {
		if local := c.here.Catalog.ByName(name); local == nil || linkOf(local) == "" || c.planning || c.final {
			asked = append(asked, name)
		} else {
			add(name, local.Overrides())
		}
	}
	settings, err := c.client.Settings(ctx, asked, []string{topickey.DeliverTo, topickey.RetentionGroups})
	for name, s := range settings { // a topic whose settings are refused is named when it is copied
		add(name, s.Values)
	}
	return err
}

// findDeadLetterTopics makes the topics of the matching share groups depend on their dead-letter topics, which it
// returns by group.
func (c *comparison) findDeadLetterTopics(ctx context.Context, found dependencies) (map[string]string, error) {
	if !c.definition.carries(inventory.GroupSettings) {
		return nil, nil
	}
	settings, err := c.client.GroupSettings(ctx, c.definition.matchGroup)
	deadLetters := map[string]string{}
	for _, g := range settings {
		if name := c.here.deadLetterTopic(g.Keys); name != "" && !c.definition.matchTopic(name) {
			deadLetters[string(g.Group)] = name
		}
	}
	if err != nil || len(deadLetters) == 0 {
		return deadLetters, err
	}
	groups, listErr := c.client.ShareGroups(ctx, func(id string) bool { return deadLetters[id] != "" }, nil)
	all, err := c.client.Shares(ctx, groups)
	for id, g := range all {
		for _, p := range g.Partitions {
			found[p.Topic] = append(found[p.Topic], deadLetters[id])
		}
	}
	return deadLetters, cmp.Or(listErr, err)
}

// findStreamsTopics makes the inputs of a Kafka Streams application depend on its internal topics. Only their names
// tell whose they are, with either group protocol.
func (c *comparison) findStreamsTopics(ctx context.Context, others []string, found dependencies) error {
	if c.definition.Groups == "" {
		return nil
	}
	all, err := c.client.Groups(ctx, func(string) bool { return true }, nil)
	if err != nil {
		return err
	}
	applications, internal := remote.Groups{}, map[string][]string{}
	for _, name := range others {
		if id := rules.StreamsApplication(name, all); id != "" && c.definition.matchGroup(id) {
			applications[id] = all[id]
			internal[id] = append(internal[id], name)
		}
	}
	query := remote.OffsetQuery{Groups: applications, Topic: func(string) bool { return true }}
	return c.client.Offsets(ctx, query, func(id string, offsets []remote.Offset) {
		for _, input := range topicsOf(offsets) {
			if rules.StreamsApplication(input, all) != id {
				found[input] = append(found[input], internal[id]...)
			}
		}
	})
}

// keepStreamsTogether refuses a promotion that would separate the inputs of an application from its internal topics.
func (r *round) keepStreamsTogether(ctx context.Context) error {
	mirrors := namesOf(inState(r.topics(), mirrorapi.Mirroring, mirrorapi.Paused, mirrorapi.Failed))
	found := dependencies{}
	if err := r.findStreamsTopics(ctx, mirrors, found); err != nil {
		return err
	}
	r.kind = inventory.StreamsGroups
	for _, input := range mirrors {
		together := append(found[input], input)
		if !slices.ContainsFunc(together, r.includes) {
			continue
		}
		for _, name := range slices.DeleteFunc(together, r.includes) {
			r.lacks(inventory.Gap{
				Level: inventory.Missing, Name: name,
				What: "these topics belong to the same Kafka Streams application", Fix: "name them too",
			})
		}
	}
	return nil
}
