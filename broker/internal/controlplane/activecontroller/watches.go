package activecontroller

import (
	"context"
	"slices"
	"strings"

	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

// watch watches the paths that are not watched yet, until unwatchTopic or the end of the term.
func (t *term) watch(paths ...string) error {
	paths = slices.DeleteFunc(slices.Clone(paths), t.isWatched)
	return controller.InParallel(len(paths), func(i int) error {
		stop, err := t.events.Watch(paths[i])
		if err != nil {
			return err
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.watches == nil {
			stop()
			return nil
		}
		t.watches[paths[i]] = stop
		if name, ok := strings.CutPrefix(paths[i], meta.TopicsPath+"/"); ok {
			t.doubtful = append(t.doubtful, name)
		}
		return nil
	})
}

func (t *term) isWatched(path string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.watches[path] != nil
}

// watchTopics watches the topics that are not being deleted. The caller holds their locks.
func (t *term) watchTopics(names []string) error {
	var paths []string
	for _, name := range names {
		if !t.topics.Deleting(name) {
			paths = append(paths, meta.TopicPath(name))
		}
	}
	return t.watch(paths...)
}

// unwatchTopic should be called before the topic's node is removed. Otherwise the client sets the watch again, and
// ZooKeeper keeps it until another topic has that name.
func (t *term) unwatchTopic(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if stop := t.watches[meta.TopicPath(name)]; stop != nil {
		stop()
		delete(t.watches, meta.TopicPath(name))
		t.doubtful = append(t.doubtful, name)
	}
}

// wronglyWatched returns the topics that exist without a watch, or have a watch and do not exist.
func (t *term) wronglyWatched(listing metatree.Listing) (names []string) {
	added, removed := listing.Since(t.listing)
	t.listing = listing
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range api.Distinct(slices.Concat(t.doubtful, added, removed)) {
		exists, watched := listing.Next(name) == name, t.watches[meta.TopicPath(name)] != nil
		if exists != watched {
			names = append(names, name)
		}
	}
	t.doubtful = slices.Clone(names)
	return names
}

// updateWatches watches those of the named topics that exist, including unreadable ones, which may be repaired.
func (t *term) updateWatches(ctx context.Context, names []string, stored []controller.Topic) error {
	read := slices.Sorted(slices.Values(topics.Names(stored)))
	var unwatched []string
	for _, name := range names {
		if _, ok := slices.BinarySearch(read, name); !ok && t.isMissing(ctx, name) {
			t.unwatchTopic(name)
		} else if !t.isWatched(meta.TopicPath(name)) {
			unwatched = append(unwatched, name)
		}
	}
	err := t.watchTopics(unwatched)
	for _, name := range unwatched {
		if t.isWatched(meta.TopicPath(name)) { // a tool may have written it between the reading and the watch
			t.addToBacklog(name)
			t.events.Notify(backlogEvent)
		}
	}
	return err
}
