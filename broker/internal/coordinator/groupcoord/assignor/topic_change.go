package assignor

import "gregor/broker/internal/coordinator/groupcoord/grouphistory"

// TopicChange returns how a group's topics differ from those before, by the first of names that explains it. Before is
// nil in a group that has just been loaded.
func TopicChange(names []string, before, after map[string]*Topic) grouphistory.Event {
	for _, name := range names {
		switch old, now := before[name], after[name]; {
		case before == nil, old == nil && now == nil:
		case now == nil:
			return grouphistory.Event{Kind: grouphistory.TopicDeleted, Topic: old.Name}
		case old == nil || old.ID != now.ID:
			return grouphistory.Event{Kind: grouphistory.TopicCreated, Topic: now.Name}
		case now.Partitions > old.Partitions:
			return grouphistory.Event{Kind: grouphistory.TopicGrew, Topic: now.Name, Partitions: now.Partitions}
		}
	}
	return grouphistory.Event{Kind: grouphistory.TopicsChanged}
}
