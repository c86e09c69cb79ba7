package control

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/admin/inventory"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
)

// settingsPerRound limits the work that a link with many topics causes at its source.
const settingsPerRound = 250

// settingsAtOnce limits the memory of a round, since all keys of a topic take several kilobytes.
const settingsAtOnce = 125

// dueForSettings returns the topics whose turn it is.
func (r *round) dueForSettings(all []topic) []topic {
	from := r.nextSettings
	if from >= len(all) {
		from = 0
	}
	r.nextSettings = min(from+settingsPerRound, len(all))
	return all[from:r.nextSettings]
}

// copySettings copies the partition counts of all the topics, and the keys of those that are due.
func (r *round) copySettings(ctx context.Context, all []topic) error {
	due := all
	if !r.final {
		due = r.dueForSettings(all)
	}
	wanted, err := r.changedKeys(ctx, due)
	changed := slices.DeleteFunc(slices.Clone(all), func(t topic) bool { return wanted[t.name].after == nil && !r.hasGrown(t) })
	if len(changed) > 0 && err == nil {
		changed, err = r.sameAtSource(ctx, changed)
	}
	if len(changed) > 0 && err == nil {
		err = r.change(ctx, func(ctx context.Context) error { return r.applySettings(ctx, changed, wanted) })
	}
	maps.DeleteFunc(r.settingGaps, func(name string, gaps []inventory.Gap) bool {
		t, ok := r.topic(name)
		return !ok || t.record.Stop != nil || len(gaps) == 0
	})
	if !r.final {
		all = unpromoted(r.topics())
	}
	for _, t := range all {
		for _, gap := range r.settingGaps[t.name] {
			r.lacks(gap)
		}
	}
	return err
}

// compareSettings names the settings that a planned link is not going to copy. In a round, copySettings does.
func (c *comparison) compareSettings(ctx context.Context) error {
	if !c.planning {
		return nil
	}
	settings, err := c.client.Settings(ctx, c.names, nil)
	if err != nil {
		return err
	}
	gaps, err := c.here.newKeyPlanner(c.definition).preview(ctx, c.listing, settings)
	for _, gap := range gaps {
		c.lacks(gap)
	}
	for name, s := range settings {
		for key := range s.Own {
			chosen := c.definition.includesSetting(key) || c.definition.excludesSetting(key)
			if config.MirroringOf(key) == config.CopiedOnRequest && !chosen && systemtopic.Named(name) == nil {
				c.lacks(inventory.Gap{
					Level: inventory.Notice, Name: key, What: "these topic settings describe the source's machines, and are not copied",
					Fix: "to copy one, name it in --include-settings",
				})
			}
		}
	}
	return err
}

func (r *round) hasGrown(t topic) bool {
	return len(r.listing[t.name].Leaders) > len(t.local.Partitions())
}

// keyChange replaces all keys of a topic.
type keyChange struct{ before, after map[string]string }

// changedKeys returns the changes that the topics need.
func (r *round) changedKeys(ctx context.Context, due []topic) (map[string]keyChange, error) {
	planner, wanted := r.newKeyPlanner(r.definition), map[string]keyChange{}
	for step := range slices.Chunk(due, settingsAtOnce) {
		settings, err := r.client.Settings(ctx, namesOf(step), nil)
		if err != nil {
			return nil, err
		}
		for _, t := range step {
			before := t.local.Overrides()
			after, gaps, err := planner.plan(ctx, t.name, before, settings[t.name])
			if err != nil {
				gaps = settingsFailure(t.name, err)
			} else if !maps.Equal(before, after) {
				wanted[t.name] = keyChange{before, after}
				planner.planned[t.name] = after
			}
			r.settingGaps[t.name] = gaps
		}
	}
	return wanted, nil
}

// sameAtSource returns the topics whose source, after its settings were read, is still the log that they copy. The
// short retention of a recreated or unrelated topic must not delete the records here.
func (r *round) sameAtSource(ctx context.Context, candidates []topic) ([]topic, error) {
	reports := r.gather(ctx, candidates, false)
	listing, err := r.client.Topics(ctx, namesOf(candidates))
	if err != nil {
		return nil, err
	}
	ends, err := r.client.Ends(ctx, listing)
	return slices.DeleteFunc(candidates, func(t topic) bool {
		return !continues(t, listing[t.name], reports[t.name], ends[t.name])
	}), err
}

func continues(t topic, source remote.Topic, reports rules.Reports, ends []int64) bool {
	return !recreated(t.SourceID, source.ID) && reports.Verified() && len(ends) >= len(reports) &&
		!slices.ContainsFunc(reports, func(r *link.PartitionReport) bool { return ends[r.Partition] < r.End })
}

// applySettings is called with changing held.
func (r *round) applySettings(ctx context.Context, changed []topic, wanted map[string]keyChange) error {
	changed = slices.DeleteFunc(changed, func(t topic) bool { return !r.unchanged(t) })
	var overtaken error
	if err := r.wrote(r.Topics.ConfigureMirrors(ctx, namesOf(changed), func(name string, keys map[string]string) {
		switch change, ok := wanted[name]; {
		case !ok:
		case maps.Equal(keys, change.before):
			clear(keys)
			maps.Copy(keys, change.after)
		default: // the checks no longer hold
			delete(wanted, name)
			overtaken = errors.New("the settings of topic " + name + " have just been changed here")
		}
	})); err != nil {
		return err
	}
	tooLarge := checkSize(r.stored(), r.listing)
	var first error
	for _, t := range changed {
		if change, ok := wanted[t.name]; ok {
			r.logger.Info("settings copied from the source", "topic", t.name, "settings", change.after)
		}
		if r.hasGrown(t) && tooLarge == nil {
			first = cmp.Or(first, r.Topics.GrowMirror(ctx, r.name, t.name, len(r.listing[t.name].Leaders)))
		}
	}
	return cmp.Or(tooLarge, first, overtaken)
}
