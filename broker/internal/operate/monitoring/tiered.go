package monitoring

import (
	"errors"
	"slices"
	"strings"

	"gregor/broker/internal/tiered/owner"
	"gregor/broker/internal/tiered/remotelog"
)

func writeTiered(p *page, r *remotelog.Reporter) {
	all, total := r.Topics()
	p.gauge("gregor_remote_failing_partitions", "Tiered partitions led here whose copies or deletions fail.").
		set(int64(total.Failing))
	p.gauge("gregor_remote_pending_seconds", "For how long the oldest segment has been due to be copied.").
		set(int64(total.Waiting().Seconds()))
	if r.Service == nil {
		return
	}
	if age, enabled := r.BackupAge(); enabled {
		p.gauge("gregor_backup_age_seconds", "Age of the newest moment that can be restored.").set(int64(age.Seconds()))
	}
	_, outage := r.Store.Outage()
	work, reads := r.Service.Totals(), r.Reader.Stats()
	p.gauge("gregor_remote_store_up",
		"0 if the remote store has failed the latest check or belongs to another cluster, otherwise 1.").
		set(oneIf(outage == nil || errors.Is(outage, owner.ErrMetadata)))
	p.counter("gregor_remote_copied_segments_total", "Segments copied to the remote store.").set(work.CopiedSegments)
	p.counter("gregor_remote_copied_bytes_total", "Bytes copied to the remote store.").set(work.CopiedBytes)
	p.counter("gregor_remote_copy_failures_total", "Failed attempts to copy a segment.").set(work.CopyFailures)
	p.counter("gregor_remote_deleted_segments_total", "Segments deleted from the remote store.").set(work.DeletedSegments)
	p.counter("gregor_remote_delete_failures_total", "Failed deletions in the remote store.").set(work.DeleteFailures)
	p.counter("gregor_remote_reads_total", "Reads from the remote store.").set(reads.Loads)
	p.counter("gregor_remote_read_bytes_total", "Bytes read from the remote store.").set(reads.LoadedBytes)
	p.counter("gregor_remote_read_failures_total", "Failed reads from the remote store.").set(reads.FailedLoads)
	p.gauge("gregor_remote_queued_reads", "Reads that wait for their turn.").set(reads.QueuedLoads)
	p.gauge("gregor_remote_cache_bytes", "Disk space of the cache of remote records.").set(reads.CachedBytes)

	slices.SortFunc(all, func(a, b remotelog.TopicStatus) int { return strings.Compare(a.Name, b.Name) })
	var topics []labeled[remotelog.Usage]
	for _, t := range admit(p, all, 3) {
		topics = append(topics, labeled[remotelog.Usage]{labels("topic", t.Name), t.Usage})
	}
	addEach(p.gauge("gregor_remote_size_bytes", "Bytes in the remote store, of the partitions led here."),
		topics, func(u remotelog.Usage) int64 { return u.Bytes })
	addEach(p.gauge("gregor_remote_segments", "Segments in the remote store, of the partitions led here."),
		topics, func(u remotelog.Usage) int64 { return int64(u.Segments) })
	addEach(p.gauge("gregor_remote_pending_bytes", "Bytes of closed segments that are not copied."),
		topics, func(u remotelog.Usage) int64 { return u.PendingBytes })
}
