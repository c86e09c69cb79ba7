package monitoring

import "gregor/broker/internal/records/unfinished"

func writeLosses(p *page, losses []unfinished.Count) {
	lost := p.counter("gregor_group_lost_records_total", "Records that were deleted, skipped or given up unfinished.")
	for _, l := range admit(p, losses, 1) {
		lost.add(labels("group", l.Group, "topic", l.Topic, "reason", string(l.Reason)), l.Records)
	}
}
