package monitoring

import "gregor/broker/internal/storage/keyindex"

func writeKeyIndexes(p *page, src *Sources) {
	p.counter("gregor_search_read_bytes_total", "Bytes of segments and key indexes read for lookups by key.").
		set(src.SearchedBytes())
	stats := src.KeyIndexes()
	var topics []labeled[keyindex.TopicStats]
	for _, s := range admit(p, stats.Topics, 2) {
		topics = append(topics, labeled[keyindex.TopicStats]{labels("topic", s.Topic), s})
	}
	addEach(p.gauge("gregor_key_index_bytes", "Size of a topic's key indexes."),
		topics, func(s keyindex.TopicStats) int64 { return s.IndexBytes })
	addEach(p.gauge("gregor_key_index_unindexed_bytes", "Bytes of a topic's segments that its key indexes do not cover."),
		topics, func(s keyindex.TopicStats) int64 { return s.UnindexedBytes })
	p.counter("gregor_key_index_lookups_total", "Stretches of a segment for which a key index has answered.").
		set(stats.Lookups)
	p.counter("gregor_key_index_damaged_total", "Key indexes that were built again because a lookup found damage.").
		set(stats.Damaged)
	p.counter("gregor_key_index_failures_total", "Failed attempts to build or remove a key index.").set(stats.Failures)
}
