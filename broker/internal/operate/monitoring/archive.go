package monitoring

import "gregor/broker/internal/storage/archive/archiver"

func writeArchive(p *page, s archiver.Stats) {
	p.counter("gregor_archive_segments_total", "Segments written to the archive.").set(s.Segments)
	p.counter("gregor_archive_bytes_total", "Bytes written to the archive, after compression.").set(s.Bytes)
	p.counter("gregor_archive_failures_total", "Failed attempts to archive or to expire segments.").set(s.Failures)
	p.counter("gregor_archive_expired_segments_total", "Archived segments deleted for their age.").set(s.Expired)
	p.gauge("gregor_archive_pending_bytes", "Bytes that have expired and wait to be archived.").set(s.PendingBytes)
	p.gauge("gregor_archive_blocked_partitions", "Partitions whose segments cannot be archived.").set(int64(s.Blocked))
	p.gauge("gregor_archive_busy_seconds", "How long the copy in progress has taken.").set(int64(s.Busy.Seconds()))
}
