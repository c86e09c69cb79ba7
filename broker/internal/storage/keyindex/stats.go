package keyindex

import (
	"cmp"
	"slices"
)

// Stats describes the indexes of a broker.
type Stats struct {
	Topics   []TopicStats // those with the setting, by name
	Lookups  int64        // chunks that have answered for a search
	Damaged  int64        // files that were built again because a lookup found damage
	Failures int64        // attempts to build or remove a file
}

// TopicStats describes the local replicas of a topic.
type TopicStats struct {
	Topic          string
	IndexBytes     int64
	UnindexedBytes int64 // of its segments, which a search has to scan
}

// Stats does no I/O.
func (x *Indexer) Stats() Stats {
	stats := Stats{Lookups: x.lookups.Load(), Damaged: x.damaged.Load(), Failures: x.failures.Load()}
	for _, t := range x.watched() {
		if !t.Config().KeyIndex || x.Catalog.ByName(t.Name) != t {
			continue
		}
		topic := TopicStats{Topic: t.Name}
		for _, p := range t.Partitions() {
			if p.Log == nil {
				continue
			}
			for _, id := range p.Log.SegmentIDs() {
				_, list := x.indexOf(id)
				end := list.next(id.Base())
				topic.IndexBytes += end.at
				topic.UnindexedBytes += id.Size() - end.Pos
			}
		}
		stats.Topics = append(stats.Topics, topic)
	}
	slices.SortFunc(stats.Topics, func(a, b TopicStats) int { return cmp.Compare(a.Topic, b.Topic) })
	return stats
}
