package topology

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/internal/config/systemtopic"
)

const (
	// MaxTasks limits the active tasks of a group, and the partitions of one internal topic.
	MaxTasks = 100_000

	maxSubtopologies = 10_000
	maxIDBytes       = 255 // every assignment repeats the ids
	maxBytes         = 1 << 20
	maxNamesInError  = 100
)

// Problem is the error code and message with which a heartbeat is refused.
type Problem struct {
	Code    int16
	Message string
}

func invalid(format string, args ...any) *Problem {
	return &Problem{kerr.StreamsInvalidTopology.Code, fmt.Sprintf(format, args...)}
}

// CheckNames is the part of Validate that comes before the check of the client's rights to the topics.
func (t *Topology) CheckNames() *Problem {
	if problem := t.checkSize(); problem != nil {
		return problem
	}
	var internal, malformed []string
	for _, name := range t.NamedTopics() {
		if systemtopic.IsInternal(name) {
			internal = append(internal, name)
		} else if len(malformed) < maxNamesInError && controller.CheckName(name) != nil {
			malformed = append(malformed, fmt.Sprintf("%.255s", name))
		}
	}
	switch {
	case internal != nil:
		return invalid("Use of Kafka internal topics %s in a Kafka Streams topology is prohibited.", strings.Join(internal, ","))
	case malformed != nil:
		return invalid("Topic names %.4000s are not valid topic names.", strings.Join(malformed, ","))
	}
	return nil
}

// Validate returns why the topology cannot run whichever topics exist, or nil. A group never changes its topology, so
// it must not store one that fails.
func (t *Topology) Validate() *Problem {
	if problem := t.CheckNames(); problem != nil {
		return problem
	}
	return t.checkStructure()
}

func (t *Topology) checkSize() *Problem {
	if n := len(t.Subtopologies); n > maxSubtopologies {
		return invalid("The topology has %d subtopologies. Use at most %d.", n, maxSubtopologies)
	}
	size, longest := 0, 0
	add := func(texts ...string) {
		for _, text := range texts {
			size, longest = size+len(text)+1, max(longest, len(text))
		}
	}
	for _, s := range t.Subtopologies {
		if len(s.ID) > maxIDBytes {
			return invalid("A subtopology id has %d bytes. Use at most %d.", len(s.ID), maxIDBytes)
		}
		add(s.ID)
		add(s.SourceTopics...)
		add(s.SourceTopicRegex...)
		add(s.RepartitionSinkTopics...)
		for topic := range s.internalTopics() {
			add(topic.Name)
			for _, c := range topic.Configs {
				add(c.Key, c.Value)
			}
		}
		for _, g := range s.CopartitionGroups {
			size += 4 + 2*(len(g.SourceTopics)+len(g.SourceTopicRegex)+len(g.RepartitionSourceTopics))
		}
	}
	switch {
	case longest > math.MaxInt16:
		return invalid("A name or setting in the topology has %d bytes. Use at most %d.", longest, math.MaxInt16)
	case size > maxBytes:
		return invalid("The names and settings in the topology have %d bytes. Use at most %d.", size, maxBytes)
	}
	return nil
}

func (t *Topology) checkStructure() *Problem {
	if t.Epoch < 0 {
		return invalid("The topology epoch is %d. Use 0 or more.", t.Epoch)
	}
	seen := make(map[string]bool, len(t.Subtopologies))
	for _, s := range t.Subtopologies {
		if problem := s.check(); problem != nil {
			return problem
		}
		if seen[s.ID] {
			return invalid("Subtopology %s appears twice. Give each subtopology its own id.", s.ID)
		}
		seen[s.ID] = true
	}
	counts := t.repartitionCounts(func(string) int32 { return 1 })
	const failed = "Failed to compute number of partitions for all repartition topics"
	for _, s := range t.Subtopologies {
		if slices.ContainsFunc(s.RepartitionSinkTopics, func(name string) bool { return counts[name] == 0 }) {
			return invalid(failed + ". There may be loops in the topology that cannot be resolved.")
		}
	}
	for _, s := range t.Subtopologies {
		if slices.ContainsFunc(s.RepartitionSourceTopics, func(r InternalTopic) bool { return counts[r.Name] == 0 }) {
			return invalid(failed + ", because a repartition source topic is never used as a sink topic.")
		}
		if len(s.SourceTopics)+len(s.RepartitionSourceTopics) == 0 {
			return invalid("No source topics found for subtopology %s", s.ID)
		}
	}
	return nil
}

func (s *Subtopology) check() *Problem {
	if len(s.SourceTopicRegex) > 0 {
		return &Problem{kerr.InvalidRequest.Code, "Regular expressions for source topics are not supported yet."}
	}
	for _, topic := range s.StateChangelogTopics {
		if topic.Partitions != 0 {
			return invalid("Changelog topic %s must have an undefined partition count, but it is set to %d.",
				topic.Name, topic.Partitions)
		}
	}
	for _, topic := range s.RepartitionSourceTopics {
		if topic.Partitions < 0 || topic.Partitions > MaxTasks {
			return invalid("Repartition topic %s has %d partitions. Use 1 to %d, or 0 to follow its sources.",
				topic.Name, topic.Partitions, MaxTasks)
		}
	}
	outside := func(indexes []int16, length int) bool {
		return slices.ContainsFunc(indexes, func(i int16) bool { return i < 0 || int(i) >= length })
	}
	for i, g := range s.CopartitionGroups {
		if outside(g.SourceTopics, len(s.SourceTopics)) || outside(g.SourceTopicRegex, len(s.SourceTopicRegex)) ||
			outside(g.RepartitionSourceTopics, len(s.RepartitionSourceTopics)) {
			return invalid("Copartition group %d of subtopology %s has an index outside its list of topics.", i, s.ID)
		}
	}
	return nil
}
