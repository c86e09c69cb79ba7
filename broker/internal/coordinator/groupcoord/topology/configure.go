package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/broker/internal/coordinator/groupcoord/task"
)

// The status codes of a heartbeat response that say why a topology has no tasks.
const (
	MissingSourceTopics          int8 = 1
	IncorrectlyPartitionedTopics int8 = 2
	MissingInternalTopics        int8 = 3
)

// Status is a status of a heartbeat response.
type Status struct {
	Code   int8
	Detail string
}

// Configured is a topology applied to the topics that exist. It is immutable.
type Configured struct {
	// Status says why tasks cannot be assigned. It is nil if they can.
	Status *Status
	// Subtopologies is sorted by id. It is set if the topology is ready or lacks only internal topics.
	Subtopologies []task.Subtopology
	// Partitions has the count of each internal topic. It is set together with Subtopologies.
	Partitions map[string]int32
	// Create has the missing internal topics with their partitions, and with -1 for the default replication factor.
	Create []InternalTopic
}

// Configure decides the tasks and the partitions of the internal topics. partitions returns 0 for a missing topic.
func (t *Topology) Configure(partitions func(topic string) int32) *Configured {
	sources := t.collect(func(s *Subtopology) []string { return s.SourceTopics })
	if missing := slices.DeleteFunc(sources, func(name string) bool { return partitions(name) > 0 }); len(missing) > 0 {
		return &Configured{Status: &Status{MissingSourceTopics, "Source topics " + summarize(missing) + " are missing."}}
	}
	// Kafka stores a topology unchecked while its source topics are missing, so an imported one may be invalid.
	if problem := t.checkStructure(); problem != nil {
		return incorrect("%s", problem.Message)
	}
	c := counts{existing: partitions, decided: t.repartitionCounts(partitions), fixed: t.fixedCounts()}
	for _, s := range t.inKafkaOrder() {
		for _, g := range s.CopartitionGroups {
			if failure := c.copartition(&s, g); failure != nil {
				return failure
			}
		}
	}
	configured, total := &Configured{Partitions: c.decided}, int64(0)
	for _, s := range t.sorted() {
		tasks := c.largest(s.Inputs())
		for _, topic := range s.StateChangelogTopics {
			c.decided[topic.Name] = max(c.decided[topic.Name], tasks)
		}
		total += int64(tasks)
		configured.Subtopologies = append(configured.Subtopologies,
			task.Subtopology{ID: s.ID, Tasks: tasks, Stateful: len(s.StateChangelogTopics) > 0})
	}
	if total > MaxTasks {
		return incorrect("The topology has %d tasks. Use topics with fewer partitions, for at most %d tasks.", total, MaxTasks)
	}
	return t.checkInternalTopics(configured, partitions)
}

func (t *Topology) checkInternalTopics(c *Configured, partitions func(topic string) int32) *Configured {
	var missing []string
	seen := map[string]bool{}
	for _, s := range t.sorted() {
		for topic := range s.internalTopics() {
			switch expected, found := c.Partitions[topic.Name], partitions(topic.Name); {
			case found > 0 && found != expected:
				return incorrect("Existing topic %s has different number of partitions: expected %d, found %d",
					topic.Name, expected, found)
			case found <= 0 && !seen[topic.Name]:
				seen[topic.Name] = true
				topic.Partitions, topic.ReplicationFactor = expected, cmp.Or(topic.ReplicationFactor, -1)
				c.Create, missing = append(c.Create, topic), append(missing, topic.Name)
			}
		}
	}
	if missing != nil {
		missing = hashMapOrder(missing, func(name string) string { return name })
		c.Status = &Status{MissingInternalTopics, "Internal topics are missing: " + summarize(missing)}
	}
	return c
}

func incorrect(format string, args ...any) *Configured {
	return &Configured{Status: &Status{IncorrectlyPartitionedTopics, fmt.Sprintf(format, args...)}}
}

func summarize(topics []string) string {
	const shown = 3
	if len(topics) <= shown {
		return strings.Join(topics, ", ")
	}
	return fmt.Sprintf("%s and %d additional topics", strings.Join(topics[:shown], ", "), len(topics)-shown)
}

// counts has the partitions of topics while a topology is configured.
type counts struct {
	existing       func(topic string) int32
	decided, fixed map[string]int32
}

func (c *counts) of(topic string) int32 { return cmp.Or(max(c.existing(topic), 0), c.decided[topic]) }

func (c *counts) largest(topics []string) (n int32) {
	for _, name := range topics {
		n = max(n, c.of(name))
	}
	return n
}

// copartition gives the group's repartition topics the count of its source topics, or else of those whose count is
// fixed, or else the largest among them. It returns nil if that is possible.
func (c *counts) copartition(s *Subtopology, g CopartitionGroup) *Configured {
	repartitions := convert(g.RepartitionSourceTopics, func(i int16) string { return s.RepartitionSourceTopics[i].Name })
	given := convert(g.SourceTopics, func(i int16) string { return s.SourceTopics[i] })
	if len(given) == 0 {
		given = slices.DeleteFunc(slices.Clone(repartitions), func(name string) bool { return c.fixed[name] == 0 })
	}
	count := cmp.Or(c.largest(given), c.largest(repartitions))
	if slices.ContainsFunc(given, func(name string) bool { return c.of(name) != count }) {
		slices.Sort(given)
		pairs := convert(slices.Compact(given), func(name string) string { return fmt.Sprint(name, "=", c.of(name)) })
		return incorrect("Following topics do not have the same number of partitions: [{%s}]",
			strings.Join(pairs[:min(len(pairs), maxNamesInError)], ", "))
	}
	for _, name := range repartitions {
		if c.fixed[name] > 0 && c.of(name) != count {
			return incorrect("Number of partitions [%d] of repartition topic [%s] doesn't match number of partitions [%d] "+
				"of the source topic.", c.of(name), name, count)
		}
		c.decided[name] = count
	}
	return nil
}
