package rules

import (
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/mirror/link"
)

// Standstill finds the partitions of a link whose copies do not advance. The zero value is ready to use.
type Standstill struct{ topics map[string][]position }

type position struct {
	offset int64
	rounds int // for which it should have advanced, and has not
}

// Observe takes the reports of one round, and returns an error if a partition has stood still for that many rounds.
// One that gives no reason may be waiting for its turn, so it counts only while the whole link stands still, and never
// if the link's rate is limited.
func (s *Standstill) Observe(reports map[string]Reports, limited bool, rounds int) (err error) {
	mayWait := limited
	topics := make(map[string][]position, len(reports))
	for name, partitions := range reports {
		positions := make([]position, len(partitions))
		copy(positions, s.topics[name])
		topics[name] = positions
		for i, r := range partitions {
			if r != nil && r.Copied() != positions[i].offset {
				positions[i] = position{offset: r.Copied()}
				mayWait = true
			}
		}
	}
	s.topics = topics
	for _, name := range slices.Sorted(maps.Keys(reports)) {
		for i, r := range reports[name] {
			p, reason := &topics[name][i], whyStill(r, mayWait)
			if reason == "" {
				p.rounds = 0
				continue
			}
			p.rounds++
			if p.rounds >= rounds && err == nil {
				err = fmt.Errorf("partition %s-%d: %s", name, i, reason)
			}
		}
	}
	return err
}

func whyStill(r *link.PartitionReport, mayWait bool) string {
	switch {
	case r == nil:
		return "its leader has not reported"
	case r.Reason != "" || mayWait:
		return r.Reason
	case r.SourceEnd < 0 || r.SourceEnd > max(r.Copied(), r.SourceStart):
		return fmt.Sprintf("the copy stays at offset %d", r.Copied())
	}
	return ""
}
