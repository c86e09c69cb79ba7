package monitoring

import "gregor/broker/internal/records/sharefetch"

func writeShareFetches(p *page, s sharefetch.Stats) {
	p.gauge("gregor_share_sessions", "Open share sessions.").set(int64(s.Sessions))
	p.gauge("gregor_share_partitions", "Pairs of share group and partition that are loaded.").set(int64(s.Partitions))
	p.counter("gregor_share_delivered_records_total", "Deliveries of records to share consumers.").set(s.Delivered)
	p.counter("gregor_share_lock_timeouts_total", "Records whose acquisition lock has expired.").set(s.LockTimeouts)
	acknowledged := p.counter("gregor_share_acknowledged_records_total", "Records that share consumers acknowledged.")
	acknowledged.add(labels("type", "accept"), s.Accepted)
	acknowledged.add(labels("type", "release"), s.Released)
	acknowledged.add(labels("type", "reject"), s.Rejected)
	acknowledged.add(labels("type", "renew"), s.Renewed)
	acknowledged.add(labels("type", "gap"), s.Gaps)
}
