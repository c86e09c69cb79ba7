package control

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/mirror/remote"
	"gregor/internal/admin/inventory"
	"gregor/internal/protocol"
	"gregor/internal/protocol/topickey"
)

// copyReplays makes the copied records of queues mean here what they mean at the source; see protocol.Origin.
func (r *round) copyReplays(ctx context.Context, topics []topic) error {
	queues := r.queueTopics(topics)
	if len(queues) == 0 {
		return nil
	}
	inherited, err := remote.Ask(ctx, r.client, protocol.TopicOrigins, struct{}{}, "DESCRIBE on the topics")
	if err != nil && !errors.Is(err, peers.ErrUnsupported) {
		return err
	}
	reports := r.gather(ctx, queues, false)
	outputs := r.replayOutputs()
	origins, replays := map[string]string{}, map[string]string{}
	for _, t := range queues {
		letters, isProgress := r.deadLettersOf(t.name)
		switch {
		case !reports[t.name].Verified() && r.final:
			return errors.New("a leader has changed")
		case !reports[t.name].Verified(): // an adopted topic may have nothing in common with the source's
		case !isProgress:
			origins[t.name] = knownIDs(t, inherited[t.name]).String()
		case !slices.ContainsFunc(outputs[letters], func(output string) bool { return !r.checkOutput(t.name, output) }):
			stable := reports[t.name][0].LastStable
			replays[t.name] = writersBelow(inherited[t.name], r.listing[letters].ID, stable).String()
		}
	}
	passed, err := r.replays.advance(ctx, r, topics, replays, time.Now())
	maps.Copy(origins, passed.values)
	return errors.Join(err, r.storeOrigins(ctx, queues, origins))
}

// queueTopics returns the topics that may have jobs, dead letters or the progress of replays.
func (r *round) queueTopics(topics []topic) []topic {
	shared := map[string]bool{}
	for s := range r.subscriptions {
		shared[s.topic] = shared[s.topic] || s.share
	}
	return slices.DeleteFunc(slices.Clone(topics), func(t topic) bool {
		conf := t.local.Config()
		_, isProgress := r.deadLettersOf(t.name)
		if isProgress || conf.AcceptsDeadLetters {
			letters := strings.TrimSuffix(t.name, protocol.ReplayTopicSuffix)
			r.moveTogether(letters, letters+protocol.ReplayTopicSuffix)
			return false
		}
		return !shared[t.name] && len(conf.RetentionGroups) == 0
	})
}

// deadLettersOf returns the dead-letter topic whose replays keep their progress in a topic, if there is one.
func (r *round) deadLettersOf(name string) (string, bool) {
	letters, found := strings.CutSuffix(name, protocol.ReplayTopicSuffix)
	t := r.Catalog.ByName(letters)
	return letters, found && t != nil && t.Config().AcceptsDeadLetters
}

// replayOutputs returns for each dead-letter topic the topics that its replays rest on: itself, and those of its jobs.
func (r *round) replayOutputs() map[string][]string {
	outputs := map[string][]string{}
	for _, t := range r.topics() {
		if t.local.Config().AcceptsDeadLetters {
			outputs[t.name] = append(outputs[t.name], t.name)
		}
		for _, group := range t.local.Config().RetentionGroups {
			if queue, isReplay := strings.CutPrefix(group, protocol.ReplayGroupPrefix); isReplay {
				jobs, _, _ := strings.Cut(queue, ":")
				outputs[t.name] = append(outputs[t.name], jobs)
			}
		}
	}
	for s := range r.subscriptions {
		if s.share {
			letters := r.deadLetterTopic(r.Progress.GroupSettings.Keys(s.group))
			outputs[letters] = append(outputs[letters], s.topic)
		}
	}
	for _, names := range outputs {
		slices.Sort(names) // so that each round names the same gap
	}
	return outputs
}

// knownIDs returns the ids that a topic has had elsewhere.
func knownIDs(t topic, inherited protocol.Origins) protocol.Origins {
	all := protocol.ParseOrigins(t.local.Config().MirrorOrigins)
	for _, o := range append(inherited, protocol.Origin{ID: controller.FormatID(t.SourceID)}) {
		if _, err := controller.ParseID(o.ID); err == nil && !all.Has(o.ID) {
			all = append(all, protocol.Origin{ID: o.ID})
		}
	}
	return all
}

// writersBelow returns the origins of a topic with the progress of replays, of which the records below end are here.
func writersBelow(inherited protocol.Origins, lettersAtSource [16]byte, end int64) (all protocol.Origins) {
	var covered int64
	for _, o := range append(inherited, protocol.Origin{ID: controller.FormatID(lettersAtSource), End: end}) {
		o.End = min(o.End, end)
		if o.End > covered {
			all = append(all, o)
			covered = o.End
		}
	}
	return all
}

func (r *round) storeOrigins(ctx context.Context, topics []topic, origins map[string]string) error {
	changed := slices.DeleteFunc(slices.Clone(topics), func(t topic) bool {
		return origins[t.name] == "" || origins[t.name] == t.local.Config().MirrorOrigins
	})
	if len(changed) == 0 {
		return nil
	}
	return r.change(ctx, func(ctx context.Context) error {
		changed = slices.DeleteFunc(changed, func(t topic) bool { return !r.unchanged(t) })
		return r.wrote(r.Topics.ConfigureMirrors(ctx, namesOf(changed), func(name string, keys map[string]string) {
			keys[topickey.MirrorOrigins] = origins[name]
		}))
	})
}

// compareReplays names the dead-letter topics of a link for which copyReplays does not run.
func (c *comparison) compareReplays(context.Context) error {
	if c.definition.carries(inventory.ReplayProgress) {
		return nil
	}
	for _, name := range c.names {
		if _, exists := c.listing[name+protocol.ReplayTopicSuffix]; exists {
			c.notCarried(name, "the dead letters in these topics would be replayed again")
		}
	}
	return nil
}
