package activecontroller

import (
	"context"
	"errors"
	"maps"
	"slices"

	"gregor/internal/meta"
	"gregor/log/logdir"
)

// Tools and brokers leave nodes for the controller, which handles and then removes them, as Kafka's does.

// handleDeletions finishes the deletions whose replicas are gone, and starts those that tools have asked for.
func (t *term) handleDeletions(ctx context.Context) error {
	if err := t.topics.FinishDeletions(ctx, func(string) { t.RetryDeletions() }); err != nil {
		return err
	}
	marked, err := t.newMarks(ctx)
	if err != nil {
		return err
	}
	locked, unlock := t.replicas.Locks().TryLock(marked, meta.DeleteTopicsPath, t.events.Notify)
	defer unlock()
	if len(locked) == 0 {
		return nil
	}
	// Only a mark that is read under the lock counts: its topic may have been deleted and created again since.
	if marked, err = t.newMarks(ctx); err != nil {
		return err
	}
	return t.deleteMarked(ctx, slices.DeleteFunc(locked, func(name string) bool {
		_, ok := slices.BinarySearch(marked, name)
		return !ok
	}))
}

// newMarks returns the marked topics whose deletion has not started, sorted.
func (t *term) newMarks(ctx context.Context) ([]string, error) {
	marked, err := t.tree.Children(ctx, meta.DeleteTopicsPath)
	return slices.DeleteFunc(marked, t.topics.Deleting), err
}

func (t *term) deleteMarked(ctx context.Context, marked []string) error {
	exists := func(name string) bool { return t.catalog.ByName(name) != nil }
	// A tool may have created them just now.
	if err := t.reconcile(ctx, slices.DeleteFunc(slices.Clone(marked), exists), t.announced); err != nil {
		return err
	}
	var names []string
	for _, name := range marked {
		if exists(name) && t.topics.DeletionEnabled() {
			names = append(names, name)
			continue
		}
		t.logger.Warn("a topic that a tool marked is not deleted",
			"topic", name, "exists", exists(name), "delete.topic.enable", t.topics.DeletionEnabled())
		if err := t.removeNodes(ctx, meta.DeleteTopicPath(name)); err != nil {
			return err
		}
	}
	return t.topics.DeleteLocked(ctx, names, t.byTool())
}

// handleISRChanges announces the partitions whose leaders have written a new ISR themselves. It reconciles the topics
// in which more has changed, or which need a decision.
func (t *term) handleISRChanges(ctx context.Context) error {
	return t.consume(ctx, meta.ISRChangesPath, func(path string, data []byte) {
		changed, err := meta.DecodeISRChange(data)
		if err != nil {
			t.logger.Warn("notification of changed in-sync replicas cannot be read", "node", path, "error", err)
		}
		done := t.passOnISRs(ctx, changed)
		for _, p := range changed {
			if done[p.Topic] {
				continue
			}
			w := t.addToBacklog(p.Topic)
			// A leader on this broker has updated the catalog, which then no longer shows what the others know.
			known, _ := t.lookUp(logdir.TopicPartition{Topic: p.Topic, Partition: p.Partition}, nil)
			w.announce = w.announce || known.state.Leader == t.nodeID
		}
	})
}

// passOnISRs applies and announces stored states that differ from the catalog only in their ISRs and need no decision.
// It returns the topics for which that was all. After an error, reconcile reads the others again and reports it.
func (t *term) passOnISRs(ctx context.Context, changed []meta.TopicPartition) (done map[string]bool) {
	named := make(map[string][]int32)
	for _, p := range changed {
		if t.backlog[p.Topic] == nil {
			named[p.Topic] = append(named[p.Topic], p.Partition)
		}
	}
	names, unlock := t.replicas.Locks().TryLock(slices.Collect(maps.Keys(named)), "", nil)
	defer unlock()
	stored, _, err := t.readStates(ctx, slices.DeleteFunc(slices.Clone(names), t.topics.Deleting), named)
	stored = slices.DeleteFunc(stored, t.anyUnsettled)
	if err != nil || t.publishPartitions(ctx, stored, t.announcer.Announce) != nil {
		return nil
	}
	done = make(map[string]bool, len(stored))
	for _, topic := range stored {
		done[topic.Name] = true
	}
	return done
}

// handleLogDirEvents sends brokers with a failed directory all their partitions again. Their responses say which
// replicas are offline. A broker also leaves such a notification when it has recovered from a full disk, so deletions
// that have failed are repeated.
func (t *term) handleLogDirEvents(ctx context.Context) error {
	seen := map[int32]bool{} // a broker may leave a notification for each of its logs
	return t.consume(ctx, meta.LogDirEventsPath, func(path string, data []byte) {
		event, err := meta.DecodeLogDirEvent(data)
		if err != nil {
			t.logger.Warn("notification of a lost log directory cannot be read", "node", path, "error", err)
			return
		}
		if seen[event.Broker] {
			return
		}
		seen[event.Broker] = true
		t.topics.AnnounceDeletions()
		for _, name := range t.topicsOn([]int32{event.Broker}) {
			t.addToBacklog(name).announce = true
		}
	})
}

// consume lets add put each notification below parent into the backlog, handles that, and removes the notifications.
func (t *term) consume(ctx context.Context, parent string, add func(path string, data []byte)) error {
	names, err := t.tree.Children(ctx, parent)
	if err != nil || len(names) == 0 {
		return err
	}
	paths := make([]string, len(names))
	for i, name := range names {
		paths[i] = parent + "/" + name
		if data, _, err := t.tree.Get(ctx, paths[i]); err == nil {
			add(paths[i], data)
		} else if !errors.Is(err, meta.ErrNoNode) {
			return err
		}
	}
	if err := t.handleBacklog(ctx); err != nil {
		return err
	}
	return t.removeNodes(ctx, paths...)
}

// removeNodes removes nodes if they exist and this broker is still the controller.
func (t *term) removeNodes(ctx context.Context, paths ...string) error {
	for _, path := range paths {
		if err := t.control.Remove(ctx, path); err != nil && !errors.Is(err, meta.ErrNoNode) {
			return err
		}
	}
	return nil
}
