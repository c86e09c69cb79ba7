package monitoring

import "gregor/broker/internal/mirror/fetcher"

func writeMirror(p *page, stats []fetcher.Stats) {
	var topics []labeled[fetcher.Stats]
	for _, s := range admit(p, stats, 6) {
		topics = append(topics, labeled[fetcher.Stats]{labels("link", s.Link, "topic", s.Topic), s})
	}
	addEach(p.gauge("gregor_mirror_lag_records", "Offsets that the source last reported and that are not committed here."),
		topics, func(s fetcher.Stats) int64 { return s.LagRecords })
	lag := p.gauge("gregor_mirror_lag_seconds", "For how long the source may have had records that are not copied.")
	for _, s := range topics {
		lag.addFloat(s.labels, s.item.Lag.Seconds())
	}
	addEach(p.counter("gregor_mirror_copied_bytes_total", "Bytes copied from the source."),
		topics, func(s fetcher.Stats) int64 { return s.Bytes })
	addEach(p.counter("gregor_mirror_skipped_offsets_total", "Offsets that the source deleted before they were copied."),
		topics, func(s fetcher.Stats) int64 { return s.Skipped })
	addEach(p.gauge("gregor_mirror_stalled_partitions", "Partitions that cannot be copied for now."),
		topics, func(s fetcher.Stats) int64 { return s.Stalled })
	addEach(p.gauge("gregor_mirror_failed_partitions", "Partitions that are not copied until an operator acts."),
		topics, func(s fetcher.Stats) int64 { return s.Failed })
}
