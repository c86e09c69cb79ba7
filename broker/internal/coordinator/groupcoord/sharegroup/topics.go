package sharegroup

import (
	"bytes"
	"maps"
	"slices"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
)

type topicID = [16]byte

// topicState lists the partitions of a topic that may have state in the share coordinator. The two lists are sorted,
// disjoint and never changed in place.
type topicState struct {
	name         string
	initializing []int32
	initialized  []int32
	deleting     bool // any partition may still have state; the lists are empty
}

// Topic is a topic for which a group has, or may have, state.
type Topic struct {
	ID          [16]byte
	Name        string
	Initialized []int32 // must not be changed
}

// Topics returns the topics in the group's records, sorted by id.
func (g *Group) Topics() []Topic {
	topics := make([]Topic, 0, len(g.topics))
	for _, id := range g.topicIDs() {
		topics = append(topics, Topic{ID: id, Name: g.topics[id].name, Initialized: g.topics[id].initialized})
	}
	return topics
}

// RemoveTopic forgets a topic that was deleted; the share coordinator drops its state by itself.
//
// A topic that the Environment merely does not know is kept. This broker's metadata may be behind, and a topic that
// was forgotten by mistake would be initialized again, which skips the records that are waiting in it.
func (g *Group) RemoveTopic(at group.Instant, id [16]byte) Effects {
	s := step{Instant: at}
	if t := g.topics[id]; t != nil {
		if g.Subscribed(t.name) {
			g.deleted = t.name
		}
		delete(g.topics, id)
		s.topicsChanged, g.topicsStale = true, true
	}
	return g.finish(&s)
}

func (g *Group) topicIDs() []topicID {
	return slices.SortedFunc(maps.Keys(g.topics), func(a, b topicID) int { return bytes.Compare(a[:], b[:]) })
}

// refreshTopics lists the new partitions of the subscribed topics as initializing. If the topics' hash has changed, it
// returns one of the changes.
func (g *Group) refreshTopics(s *step) grouphistory.Event {
	change := grouphistory.Event{Kind: grouphistory.TopicsChanged}
	if g.deleted != "" {
		change = grouphistory.Event{Kind: grouphistory.TopicDeleted, Topic: g.deleted}
	}
	topics := g.subscribedTopics()
	for _, t := range topics {
		kind := grouphistory.TopicGrew
		if g.topics[t.ID] == nil {
			kind = grouphistory.TopicCreated
		}
		if g.listInitializing(s, t, firstPartitions(t.Partitions)) {
			change = grouphistory.Event{Kind: kind, Topic: t.Name, Partitions: t.Partitions}
			g.retry.due = never // they need not wait for a topic that keeps failing
		}
	}
	previous := g.hash
	g.hash, g.topicsStale, g.deleted = assignor.MetadataHash(topics), false, ""
	if g.hash == previous {
		return grouphistory.Event{}
	}
	return change
}

// listInitializing lists those of the sorted partitions that are not listed yet, and reports whether there were any.
func (g *Group) listInitializing(s *step, t *assignor.Topic, partitions []int32) bool {
	state := g.topics[t.ID]
	if state == nil {
		state = &topicState{name: t.Name}
	} else if state.deleting {
		// What the unfinished deletion has left is overwritten, or deleted with the group.
		state, partitions = &topicState{name: t.Name}, firstPartitions(t.Partitions)
	}
	added := subtract(subtract(partitions, state.initialized), state.initializing)
	if len(added) == 0 {
		return false
	}
	state.initializing = union(state.initializing, added)
	g.topics[t.ID], s.topicsChanged = state, true
	return true
}

// existing returns the broker's view of a listed topic, or nil if its name is unknown or belongs to another topic.
func (g *Group) existing(id topicID) *assignor.Topic {
	if t := g.env.Topic(g.topics[id].name); t != nil && t.ID == id {
		return t
	}
	return nil
}

func (g *Group) topicsRecord() grouprecord.SharePartitions {
	var r grouprecord.SharePartitions
	for _, id := range g.topicIDs() {
		t := g.topics[id]
		if len(t.initializing) > 0 {
			r.Initializing = append(r.Initializing,
				grouprecord.ShareTopic{ID: id, Name: t.name, Partitions: t.initializing})
		}
		if len(t.initialized) > 0 {
			r.Initialized = append(r.Initialized,
				grouprecord.ShareTopic{ID: id, Name: t.name, Partitions: t.initialized})
		}
		if t.deleting {
			r.Deleting = append(r.Deleting, grouprecord.ShareTopic{ID: id, Name: t.name})
		}
	}
	return r
}

// setTopics replaces the topics with those of a record. Kafka may list a partition in more than one way, as when it
// alters an offset. Initialized then counts, so that no position is lost.
func (g *Group) setTopics(r grouprecord.SharePartitions) {
	clear(g.topics)
	for _, t := range r.Initialized {
		if len(t.Partitions) > 0 {
			g.topics[t.ID] = &topicState{name: t.Name, initialized: union(t.Partitions, nil)}
		}
	}
	for _, t := range r.Deleting {
		if g.topics[t.ID] == nil {
			g.topics[t.ID] = &topicState{name: t.Name, deleting: true}
		}
	}
	for _, t := range r.Initializing {
		if g.topics[t.ID] == nil && len(t.Partitions) > 0 {
			g.topics[t.ID] = &topicState{name: t.Name}
		}
		if state := g.topics[t.ID]; state != nil && !state.deleting {
			state.initializing = subtract(union(t.Partitions, nil), state.initialized)
		}
	}
}

func firstPartitions(n int32) []int32 {
	partitions := make([]int32, n)
	for i := range partitions {
		partitions[i] = int32(i)
	}
	return partitions
}

// union returns the sorted partitions of two lists in any order.
func union(a, b []int32) []int32 {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

// subtract returns the partitions of a that are not in the sorted list b.
func subtract(a, b []int32) []int32 {
	var rest []int32
	for _, p := range a {
		if _, found := slices.BinarySearch(b, p); !found {
			rest = append(rest, p)
		}
	}
	return rest
}
