package control

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/protocol/topickey"
)

const (
	// maxTopicPartitions is what one creation takes. It also keeps the forks within one node of the metadata.
	maxTopicPartitions = 10_000
	// maxLinkPartitions limits what a source can make this cluster create.
	maxLinkPartitions = 100_000
	// partitionsPerStep is about how many partitions are created before another change of the link gets its turn.
	partitionsPerStep = 1000
)

// candidates returns the matching topics of the source that the link does not have: those whose names are free here,
// and the others. A promoted topic is not copied again, even after it has been deleted here. A new topic of that name
// at the source is, once the name is free.
func (c *Config) candidates(s *stored, listing map[string]remote.Topic) (free, taken []string) {
	for name, source := range listing {
		local := c.Catalog.ByName(name)
		var state link.Topic
		if local != nil {
			state, _ = link.ParseTopic(local.Config().Mirror)
		}
		switch {
		case state.Link == s.Name || s.hasMoved(source) || !s.matchTopic(name):
		case local == nil:
			free = append(free, name)
		case s.records[name].Stop == nil:
			taken = append(taken, name)
		}
	}
	slices.Sort(free)
	slices.Sort(taken)
	return free, taken
}

// hasMoved reports whether the link has promoted a topic of the source, and not only an earlier one of that name.
func (s *stored) hasMoved(source remote.Topic) bool {
	stop := s.records[source.Name].Stop
	return stop != nil && !recreated(sourceID(stop), source.ID)
}

// sourceID returns zero if the source had no topic ids.
func sourceID(stop *link.Stop) [16]byte {
	id, _ := controller.ParseID(stop.SourceID)
	return id
}

// checkSize applies the limits to the source's topics that the link has or matches.
func checkSize(s *stored, listing map[string]remote.Topic) error {
	total := 0
	for name, t := range listing {
		if _, has := s.records[name]; !has && !s.matchTopic(name) {
			continue
		}
		if total += len(t.Leaders); len(t.Leaders) > maxTopicPartitions {
			return fmt.Errorf("topic %s has %d partitions, and a mirror at most %d; name it in --exclude",
				name, len(t.Leaders), maxTopicPartitions)
		}
	}
	if total > maxLinkPartitions {
		return fmt.Errorf("the topics have %d partitions, and a link copies at most %d; narrow --topics", total, maxLinkPartitions)
	}
	return nil
}

// firstState begins the generations at the time, so that no report about an earlier topic of the same name counts.
func (c *Config) firstState(linkName string, source remote.Topic) link.Topic {
	now := c.Now().UnixMilli()
	return link.Topic{Link: linkName, State: mirrorapi.Mirroring, SourceID: source.ID, Generation: now, Since: now}
}

// addTopics creates the mirrors that are missing, unless there is an obstacle.
func (r *round) addTopics(ctx context.Context, obstacle error) error {
	s := r.stored().including(r.needed)
	if s.Stopped || s.Paused {
		return r.note(aboutTopics, nil)
	}
	free, _ := r.candidates(s, r.listing)
	if len(free) == 0 {
		return r.note(aboutTopics, r.forgetDeleted(ctx))
	}
	if obstacle == nil {
		obstacle = checkSize(s, r.listing)
	}
	if obstacle == nil {
		obstacle = r.createAll(ctx, s, free)
	}
	if obstacle != nil {
		obstacle = fmt.Errorf("not all new topics are copied: %w", obstacle)
	}
	return r.note(aboutTopics, obstacle)
}

// createAll goes on after the error of a single topic.
func (r *round) createAll(ctx context.Context, s *stored, names []string) (last error) {
	settings, err := r.client.Settings(ctx, names, nil)
	if err != nil {
		return err
	}
	planner := r.newKeyPlanner(s)
	for _, stage := range targetsFirst(settings) {
		var mirrors []controller.NewTopic
		for _, name := range stage {
			keys, _, err := planner.plan(ctx, name, planner.firstKeys(r.listing[name]), settings[name])
			if err != nil {
				last = fmt.Errorf("topic %s: %w", name, err)
			} else {
				mirrors = append(mirrors, newMirror(r.listing[name], keys))
			}
		}
		for step := range creationSteps(mirrors) {
			r.jobs[aboutSource].Progress()
			if err := r.change(ctx, func(ctx context.Context) error { return r.create(ctx, s, step) }); err != nil {
				last = err
			}
		}
	}
	return last
}

// creationSteps divides topics into runs of at most partitionsPerStep partitions, or of one topic.
func creationSteps(mirrors []controller.NewTopic) iter.Seq[[]controller.NewTopic] {
	return func(yield func([]controller.NewTopic) bool) {
		from, partitions := 0, int32(0)
		for i, t := range mirrors {
			if partitions += t.Partitions; i+1 == len(mirrors) || partitions+mirrors[i+1].Partitions > partitionsPerStep {
				if !yield(mirrors[from : i+1]) {
					return
				}
				from, partitions = i+1, 0
			}
		}
	}
}

// create makes mirrors, unless the link has changed since they were chosen. The caller holds changing.
func (w *worker) create(ctx context.Context, chosenBy *stored, mirrors []controller.NewTopic) error {
	s, records := w.stored(), map[string]*link.Record{}
	if s.NodeVersion != chosenBy.NodeVersion {
		return context.Canceled
	}
	for _, t := range mirrors {
		if fresh := (link.Record{Point: link.FirstPoint()}); s.records[t.Name] != fresh {
			records[t.Name] = &fresh
		}
	}
	if err := w.storeRecords(ctx, records); err != nil {
		return err
	}
	return w.createMirrors(ctx, w.name, mirrors, false)
}

func (c *Config) createMirrors(ctx context.Context, linkName string, mirrors []controller.NewTopic, validateOnly bool) error {
	results, err := c.Topics.CreateMirrors(ctx, linkName, mirrors, validateOnly)
	for i, result := range results {
		if result.Err != nil {
			return fmt.Errorf("topic %s cannot be created here: %w", mirrors[i].Name, result.Err)
		}
	}
	return err
}

// adopt makes mirrors of ordinary topics. They keep their own settings until their logs have passed the comparison with
// the source. The caller holds changing.
func (w *worker) adopt(ctx context.Context, sources map[string]remote.Topic) error {
	records := map[string]*link.Record{}
	for name := range sources {
		records[name] = &link.Record{AdoptedAt: w.Now().UnixMilli(), Point: link.FirstPoint()}
	}
	if err := w.storeRecords(ctx, records); err != nil {
		return err
	}
	return w.wrote(w.Topics.ConfigureMirrors(ctx, slices.Sorted(maps.Keys(sources)), func(name string, keys map[string]string) {
		if keys[topickey.Mirror] == "" {
			state := w.firstState(w.name, sources[name])
			state.Since = 0
			state.Store(keys)
		}
	}))
}

// forgetDeleted removes the records of mirrors that were deleted here.
func (w *worker) forgetDeleted(ctx context.Context) error {
	return w.change(ctx, func(ctx context.Context) error {
		return w.forget(ctx, func(r link.Record) bool { return r.Stop == nil })
	})
}

// forget removes the chosen records whose topics do not exist. It asks the metadata, because the catalog lacks a topic
// whose creation was not confirmed. The caller holds changing.
func (w *worker) forget(ctx context.Context, choose func(link.Record) bool) error {
	gone := map[string]*link.Record{}
	for name, record := range w.stored().records {
		if w.Catalog.ByName(name) != nil || !choose(record) {
			continue
		}
		if n, err := w.Controller.PartitionCount(ctx, name); err != nil {
			return err
		} else if n == 0 {
			gone[name] = nil
		}
	}
	return w.storeRecords(ctx, gone)
}
