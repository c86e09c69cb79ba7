package topology

import (
	"iter"
	"slices"
	"strings"
)

// Topology is the topology of a group, in the shape of its record. It is immutable.
type Topology struct {
	Epoch         int32
	Subtopologies []Subtopology
}

// Subtopology is a part of an application that is connected to the others only through topics.
type Subtopology struct {
	ID                      string
	SourceTopics            []string
	SourceTopicRegex        []string
	StateChangelogTopics    []InternalTopic
	RepartitionSinkTopics   []string
	RepartitionSourceTopics []InternalTopic
	CopartitionGroups       []CopartitionGroup
}

// InternalTopic is a repartition or changelog topic, which the broker creates.
type InternalTopic struct {
	Name              string
	Partitions        int32 // 0 if it follows from the source topics
	ReplicationFactor int16 // 0 or -1 for the broker's default
	Configs           []Config
}

// Config is a setting of a topic.
type Config struct{ Key, Value string }

// CopartitionGroup is topics that are joined, and so need the same number of partitions. Its fields are indexes into
// the subtopology's lists of the same names.
type CopartitionGroup struct {
	SourceTopics, SourceTopicRegex, RepartitionSourceTopics []int16
}

// Inputs returns the source and repartition topics that the subtopology's tasks consume and commit offsets for.
func (s *Subtopology) Inputs() []string {
	names := slices.Clone(s.SourceTopics)
	for _, topic := range s.RepartitionSourceTopics {
		names = append(names, topic.Name)
	}
	return names
}

func (s *Subtopology) internalTopics() iter.Seq[InternalTopic] {
	return slices.Values(slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics))
}

func (s *Subtopology) requiredTopics() []string {
	names := s.Inputs()
	for _, topic := range s.StateChangelogTopics {
		names = append(names, topic.Name)
	}
	return names
}

// Topics returns the topics that must exist before there are tasks, sorted. The group's metadata hash covers these.
func (t *Topology) Topics() []string { return t.collect((*Subtopology).requiredTopics) }

// NamedTopics returns every topic that the topology names, sorted. A member needs the right to describe them.
func (t *Topology) NamedTopics() []string {
	return t.collect(func(s *Subtopology) []string { return append(s.requiredTopics(), s.RepartitionSinkTopics...) })
}

func (t *Topology) collect(topics func(*Subtopology) []string) []string {
	var names []string
	for i := range t.Subtopologies {
		names = append(names, topics(&t.Subtopologies[i])...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Equal reports whether both have the same subtopologies, in any order. It does not compare the epochs.
func (t *Topology) Equal(other *Topology) bool {
	return slices.EqualFunc(t.sorted(), other.sorted(), func(a, b Subtopology) bool {
		return a.ID == b.ID && slices.Equal(a.SourceTopics, b.SourceTopics) &&
			slices.Equal(a.SourceTopicRegex, b.SourceTopicRegex) &&
			slices.Equal(a.RepartitionSinkTopics, b.RepartitionSinkTopics) &&
			slices.EqualFunc(a.StateChangelogTopics, b.StateChangelogTopics, InternalTopic.equal) &&
			slices.EqualFunc(a.RepartitionSourceTopics, b.RepartitionSourceTopics, InternalTopic.equal) &&
			slices.EqualFunc(a.CopartitionGroups, b.CopartitionGroups, CopartitionGroup.equal)
	})
}

func (t *Topology) sorted() []Subtopology {
	return slices.SortedFunc(slices.Values(t.Subtopologies), func(a, b Subtopology) int {
		return strings.Compare(a.ID, b.ID)
	})
}

func (t InternalTopic) equal(other InternalTopic) bool {
	return t.Name == other.Name && t.Partitions == other.Partitions && t.ReplicationFactor == other.ReplicationFactor &&
		slices.Equal(t.Configs, other.Configs)
}

func (g CopartitionGroup) equal(other CopartitionGroup) bool {
	return slices.Equal(g.SourceTopics, other.SourceTopics) && slices.Equal(g.SourceTopicRegex, other.SourceTopicRegex) &&
		slices.Equal(g.RepartitionSourceTopics, other.RepartitionSourceTopics)
}
