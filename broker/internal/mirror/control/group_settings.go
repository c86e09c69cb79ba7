package control

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/mirror/progress"
	"gregor/internal/admin/inventory"
	"gregor/internal/config"
	"gregor/internal/protocol/mirrorapi"
)

// groupPlaces tells by their topics on which side groups run.
type groupPlaces struct {
	topics   map[string][]string // by group, those that are being copied
	moved    map[string]bool     // the groups that read a topic that has moved
	resident map[string]bool     // the groups for which a topic outside the link keeps its jobs
	anyMoved bool                // of the link's topics
}

func (r *round) placeGroups() groupPlaces {
	places := groupPlaces{topics: map[string][]string{}, moved: map[string]bool{}, resident: r.residentGroups()}
	readers := map[string][]string{}
	for s := range r.subscriptions {
		readers[s.topic] = append(readers[s.topic], s.group)
	}
	for _, t := range r.topics() {
		moved := t.State == mirrorapi.Stopping || t.State == mirrorapi.Promoted
		places.anyMoved = places.anyMoved || moved
		for _, id := range slices.Concat(readers[t.name], t.local.Config().RetentionGroups) {
			if moved {
				places.moved[id] = true
			} else if t.State == mirrorapi.Mirroring {
				places.topics[id] = append(places.topics[id], t.name)
			}
		}
	}
	return places
}

func (r *round) residentGroups() map[string]bool {
	resident := map[string]bool{}
	for _, t := range r.Catalog.Unsorted() {
		for _, id := range t.Config().RetentionGroups {
			if _, ours := r.topic(t.Name); !ours && linkOf(t) == "" {
				resident[id] = true
			}
		}
	}
	return resident
}

// copyGroupSettings copies the keys of the matching groups that have not moved. It runs after their progress was read.
func (r *round) copyGroupSettings(ctx context.Context, topics []topic) error {
	if len(topics) == 0 {
		return nil
	}
	all, err := r.client.GroupSettings(ctx, r.definition.matchGroup)
	if err != nil {
		return fmt.Errorf("the settings of groups are not copied: %w", err)
	}
	places, wanted := r.placeGroups(), map[string]map[string]string{}
	for s := range r.subscriptions { // a group that the source hides or has deleted keeps its keys
		if !places.moved[s.group] && !places.resident[s.group] && r.hasCopiedSettings(s.group) {
			wanted[s.group] = nil
		}
	}
	for _, g := range all {
		id := string(g.Group)
		delete(wanted, id)
		switch {
		case !r.followsSettings(id, g.Keys, places):
		case g.Denied:
			hasJobs := func(name string) bool { return r.includes(name) && r.subscriptions[subscription{id, name, true}] }
			r.lacksGroupSettings(id, slices.ContainsFunc(places.topics[id], hasJobs))
		case places.resident[id]:
			if !maps.Equal(r.Progress.GroupSettings.Keys(id), g.Keys) {
				r.noticeEach([]string{id}, "these groups also work on topics outside the link, and keep their settings here",
					"compare them with the source's, above all their dead-letter topics")
			}
		default:
			if err := r.checkHiddenLetters(ctx, r.deadLetterTopic(g.Keys), places.topics[id]); err != nil {
				return err
			}
			wanted[id] = r.knownGroupKeys(id, g.Keys)
			for _, name := range places.topics[id] {
				r.moveTogether(name, r.deadLetterTopic(g.Keys))
			}
		}
	}
	for id, keys := range wanted {
		if err := r.storeGroupSettings(ctx, topics, id, keys); err != nil {
			return fmt.Errorf("the settings of group %s are not copied: %w", prose.Quote(id), err)
		}
	}
	r.nameLeftoverSettings(all, places)
	return nil
}

// nameLeftoverSettings names the groups of adopted topics whose keys the source may have removed.
func (r *round) nameLeftoverSettings(source []progress.GroupSettings, places groupPlaces) {
	without := maps.Clone(places.topics)
	for _, g := range source {
		delete(without, string(g.Group))
	}
	adopted := func(name string) bool { return r.adopts(r.definition, name) }
	for id, topics := range without {
		if r.definition.matchGroup(id) && len(r.Progress.GroupSettings.Keys(id)) > 0 && slices.ContainsFunc(topics, adopted) {
			r.noticeEach([]string{id}, "these groups of adopted topics have settings only here",
				"if the source has removed them, unset them here")
		}
	}
}

// followsSettings reports whether a group here gets the keys that it has at the source. One that has read nothing yet
// may belong to any application, so it replaces nothing of this side.
func (r *round) followsSettings(id string, keys map[string]string, places groupPlaces) bool {
	switch deadLetters := r.deadLetterTopic(keys); {
	case id == "" || places.moved[id]:
		return false
	case len(places.topics[id]) > 0:
		return true
	case places.anyMoved || deadLetters != "" && !r.definition.matchTopic(deadLetters):
		return false
	}
	local := r.Progress.GroupSettings.Keys(id)
	return len(local) == 0 || maps.Equal(local, keys) || r.hasCopiedSettings(id)
}

func (r *round) hasCopiedSettings(id string) bool {
	return len(r.copiedSettings[id]) > 0 && maps.Equal(r.copiedSettings[id], r.Progress.GroupSettings.Keys(id))
}

func (c *Config) deadLetterTopic(groupKeys map[string]string) string {
	return c.Settings().ShareGroup(groupKeys).DeadLetterTopic
}

// knownGroupKeys returns the keys that gregor knows, and names a group that will not behave as it does at the source.
// The copier stays, so that nobody gets copies of records here that they may not read.
func (c *comparison) knownGroupKeys(id string, keys map[string]string) map[string]string {
	known := maps.Clone(keys)
	delete(known, metanode.CopierKey)
	if err := c.here.Settings().ValidateGroup(known); err != nil {
		c.lacks(inventory.Gap{
			Level: inventory.Notice, Name: id,
			What: fmt.Sprintf("these groups have a setting that is limited or ignored here (%.300v)", err),
		})
	}
	maps.DeleteFunc(known, func(key, _ string) bool { return !config.IsGroupKey(key) })
	if copier := keys[metanode.CopierKey]; copier != "" {
		known[metanode.CopierKey] = copier
	}
	return known
}

func (r *round) storeGroupSettings(ctx context.Context, topics []topic, id string, keys map[string]string) error {
	if !maps.Equal(r.Progress.GroupSettings.Keys(id), keys) {
		err := r.change(ctx, func(ctx context.Context) error {
			if slices.ContainsFunc(topics, func(t topic) bool { return !r.unchanged(t) }) {
				return errors.New("the link's topics have just changed")
			}
			replace := func(configsync.Keys) (configsync.Keys, error) { return keys, nil }
			return r.Progress.GroupSettings.Alter(ctx, id, false, replace)
		})
		if err != nil {
			return err
		}
		r.logger.Info("group settings copied from the source", "group", id, "settings", keys)
	}
	if r.copiedSettings == nil {
		r.copiedSettings = map[string]map[string]string{}
	}
	r.copiedSettings[id] = keys
	return nil
}

// lacksGroupSettings names a group whose keys the source refuses to show. Without them, a queue would drop its
// failed jobs.
func (c *comparison) lacksGroupSettings(id string, isQueue bool) {
	gap := inventory.Gap{
		Level: inventory.Unknown, Name: id, What: "the settings of these groups are not copied",
		Fix: "give the link's user DESCRIBE_CONFIGS on them at the source, or set them here",
	}
	if isQueue && len(c.here.Progress.GroupSettings.Keys(id)) == 0 {
		gap.Level = inventory.Missing
	}
	c.lacks(gap)
}

// compareGroupSettings names the matching groups whose keys will not be copied, where copyGroupSettings does not run.
func (c *comparison) compareGroupSettings(ctx context.Context) error {
	carried := c.definition.carries(inventory.GroupSettings)
	if carried && !c.planning || c.definition.Groups == "" {
		return nil
	}
	all, err := c.client.GroupSettings(ctx, c.definition.matchGroup)
	for _, g := range all {
		switch id := string(g.Group); {
		case g.Denied:
			c.lacksGroupSettings(id, false)
		case carried:
			c.knownGroupKeys(id, g.Keys)
		case len(c.here.Progress.GroupSettings.Keys(id)) == 0:
			c.notCarried(id, "the settings of these groups are not copied")
		}
	}
	return err
}
