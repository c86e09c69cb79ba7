package monitoring

import (
	"time"

	"github.com/VictoriaMetrics/metrics"

	"gregor/broker/internal/storage/maintenance"
	"gregor/log/commit"
	"gregor/log/logdir"
)

const (
	syncDuration = "gregor_sync_duration_seconds"

	syncFile       labelSet = `{kind="file"}`       // fdatasync, or a write to a commit log
	syncFilesystem labelSet = `{kind="filesystem"}` // always 0; queries for earlier releases may name it
)

func (s *Server) syncObserver(kind labelSet) func(time.Duration) {
	h := s.syncs.NewPrometheusHistogramExt(syncDuration+string(kind), latencyBuckets())
	return func(took time.Duration) { h.Update(took.Seconds()) }
}

func writeSyncs(p *page, st commit.Stats, durations *metrics.Set) {
	syncs := p.counter("gregor_syncs_total", "Syncs of a file, including writes to a commit log.")
	syncs.add(syncFile, int64(st.File.Count))
	syncs.add(syncFilesystem, int64(st.All.Count))
	failed := p.counter("gregor_sync_errors_total", "Failed syncs.")
	failed.add(syncFile, int64(st.File.Errors))
	failed.add(syncFilesystem, int64(st.All.Errors))
	seconds := p.counter("gregor_sync_seconds_total", "Time spent in syncs.")
	seconds.addFloat(syncFile, st.File.Total.Seconds())
	seconds.addFloat(syncFilesystem, st.All.Total.Seconds())
	p.histograms(syncDuration, "Duration of a sync.", durations)

	c := st.CommitLog
	p.counter("gregor_commit_log_writes_total", "Synced writes to the commit logs.").set(int64(c.Writes))
	p.counter("gregor_commit_log_written_bytes_total", "Bytes written to the commit logs.").set(int64(c.Bytes))
	p.counter("gregor_commit_log_bypassed_total", "Appends that synced their own segment for lack of room in the commit log.").
		set(int64(c.Bypassed))
	p.gauge("gregor_commit_log_size_bytes", "Disk space that the commit logs take.").set(c.Size)
	p.gauge("gregor_commit_log_used_bytes", "The part of the commit logs that waits for syncs of segments.").set(c.Used)
}

func writeLogDirs(p *page, dirs []logdir.Status) {
	var online []labeled[logdir.Status]
	offline := p.gauge("gregor_log_dir_offline", "Whether a log directory is unusable.")
	for _, d := range dirs {
		l := labels("dir", d.Path)
		offline.add(l, oneIf(d.Err != nil))
		if d.Err == nil {
			online = append(online, labeled[logdir.Status]{l, d})
		}
	}
	addEach(p.gauge("gregor_log_dir_capacity_bytes", "Size of the file system of a log directory."),
		online, func(d logdir.Status) int64 { return d.Usage.Total })
	addEach(p.gauge("gregor_log_dir_free_bytes", "Disk space available to a log directory."),
		online, func(d logdir.Status) int64 { return d.Usage.Free })
}

func writeCleaner(p *page, st maintenance.CleanerStats) {
	p.counter("gregor_cleaner_rounds_total", "Completed compactions of a partition.").set(st.Rounds)
	p.counter("gregor_cleaner_failures_total", "Failed compactions.").set(st.Failures)
	p.gauge("gregor_cleaner_damaged_partitions", "Corrupt partitions that compaction skips.").set(st.Damaged)
	p.counter("gregor_cleaner_seconds_total", "Time spent in compaction.").addFloat("", st.Seconds)
	p.counter("gregor_cleaner_read_bytes_total", "Bytes read by compaction.").set(st.BytesRead)
	p.counter("gregor_cleaner_written_bytes_total", "Bytes written by compaction.").set(st.BytesWritten)
	p.counter("gregor_cleaner_records_read_total", "Records read by compaction.").set(st.RecordsRead)
	p.counter("gregor_cleaner_records_removed_total", "Records removed by compaction.").set(st.RecordsRemoved)
	p.counter("gregor_cleaner_segments_removed_total", "Segments merged into others.").set(st.SegmentsGone)
}
