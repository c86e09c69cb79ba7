package monitoring

import "gregor/broker/internal/integrity/scrub"

func writeScrub(p *page, s scrub.Stats) {
	p.gauge("gregor_scrub_damaged_segments", "Segments with damage that has not been repaired.").set(s.Damaged)
	p.counter("gregor_scrub_damage_found_total", "Places in segments that were found damaged.").set(s.Found)
	p.counter("gregor_scrub_repairs_total", "Damaged places that were repaired from another replica.").set(s.Repairs)
	p.counter("gregor_scrub_index_rebuilds_total", "Segments whose damaged indexes were rebuilt.").set(s.Reindexed)
	p.counter("gregor_scrub_read_bytes_total", "Bytes read to find damage.").set(s.ReadBytes)
	p.counter("gregor_scrub_passes_total", "Finished background passes over all segments.").set(s.Passes)
	p.gauge("gregor_scrub_last_pass_timestamp_seconds", "When the last background pass finished, or 0.").
		set(s.FinishedMs / 1000)
}
