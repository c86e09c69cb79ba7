package monitoring

import "gregor/broker/internal/records/sharefetch/deadletter"

func writeDeadLetters(p *page, stats []deadletter.Stats) {
	var groups []labeled[deadletter.Stats]
	for _, s := range admit(p, stats, 4) {
		groups = append(groups, labeled[deadletter.Stats]{labels("group", s.Group), s})
	}
	addEach(p.counter("gregor_share_dead_letters_written_total", "Records written to a group's dead-letter topic."),
		groups, func(s deadletter.Stats) int64 { return s.Written })
	addEach(p.counter("gregor_share_dead_letters_uncopied_total", "Dead letters whose record could not be copied."),
		groups, func(s deadletter.Stats) int64 { return s.Uncopied })
	addEach(p.counter("gregor_share_dead_letters_failures_total", "Failed attempts to write dead letters."),
		groups, func(s deadletter.Stats) int64 { return s.Failures })
	addEach(p.gauge("gregor_share_dead_letters_waiting", "Dead letters that are not written yet."),
		groups, func(s deadletter.Stats) int64 { return s.Waiting })
}
