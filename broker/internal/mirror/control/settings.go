package control

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/inventory"
)

// settingsPerRound limits the work that a link with many topics causes at its source.
const settingsPerRound = 1000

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
	changed := slices.DeleteFunc(slices.Clone(all), func(t topic) bool { return wanted[t.name] == nil && !r.hasGrown(t) })
	if len(changed) > 0 && err == nil {
		changed, err = r.sameAtSource(ctx, changed)
	}
	if len(changed) > 0 && err == nil {
		err = r.change(ctx, func(ctx context.Context) error { return r.applySettings(ctx, changed, wanted) })
	}
	maps.DeleteFunc(r.settingsNotes, func(name, _ string) bool {
		t, ok := r.topic(name)
		return !ok || t.record.Stop != nil
	})
	for name, note := range r.settingsNotes {
		r.lacks(inventory.Gap{Level: inventory.Notice, Topic: name, What: note})
	}
	return err
}

func (r *round) hasGrown(t topic) bool {
	return len(r.listing[t.name].Leaders) > len(t.local.Partitions())
}

// changedKeys returns the copied keys of the topics whose own differ.
func (r *round) changedKeys(ctx context.Context, due []topic) (map[string]map[string]string, error) {
	settings, err := r.client.Settings(ctx, namesOf(due), topics.MirroredKeys())
	if err != nil {
		return nil, err
	}
	wanted := map[string]map[string]string{}
	for _, t := range due {
		keys, refused := rules.Settings(settings[t.name].Values)
		// A source that does not know this key is no reason to drop it, unless the two would be in conflict.
		if len(t.local.Config().RetentionGroups()) > 0 && strings.Contains(keys["cleanup.policy"], "compact") {
			keys["gregor.retention.groups"] = ""
		}
		next, err := maps.Clone(t.local.Overrides()), settings[t.name].Err
		if maps.Copy(next, keys); err == nil && !maps.Equal(next, t.local.Overrides()) {
			if err = r.Settings().ValidateTopic(next); err == nil {
				wanted[t.name] = keys
			}
		}
		switch {
		case err != nil:
			r.settingsNotes[t.name] = fmt.Sprintf("the settings of topic %s are not copied: %v", t.name, err)
		case len(refused) > 0:
			r.settingsNotes[t.name] = fmt.Sprintf("topic %s has values of %s at the source that gregor does not accept; "+
				"set them here after the promotion", t.name, listed(refused))
		default:
			delete(r.settingsNotes, t.name)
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
func (r *round) applySettings(ctx context.Context, changed []topic, wanted map[string]map[string]string) error {
	changed = slices.DeleteFunc(changed, func(t topic) bool { return !r.unchanged(t) })
	if err := r.wrote(r.Topics.ConfigureMirrors(ctx, namesOf(changed), func(name string, keys map[string]string) {
		if keys[link.TopicKey] != "" {
			maps.Copy(keys, wanted[name])
		}
	})); err != nil {
		return err
	}
	tooLarge := checkSize(r.stored(), r.listing)
	var first error
	for _, t := range changed {
		if wanted[t.name] != nil {
			r.logger.Info("settings copied from the source", "topic", t.name, "settings", wanted[t.name])
		}
		if r.hasGrown(t) && tooLarge == nil {
			first = cmp.Or(first, r.Topics.GrowMirror(ctx, r.name, t.name, len(r.listing[t.name].Leaders)))
		}
	}
	return cmp.Or(tooLarge, first)
}
