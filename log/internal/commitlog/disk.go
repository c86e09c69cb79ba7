package commitlog

import "time"

const (
	// minLatency is about the CPU time of a durable write. A disk that is faster gains nothing from other decisions.
	minLatency = 100 * time.Microsecond
	// overlapSpacing is the least average time between small writes that overlap. It keeps them below the 3,000
	// operations a second of a basic cloud volume. On a disk with a lower latency they never overlap.
	overlapSpacing = 400 * time.Microsecond
	// overlapBytes is the size from which a frame does not wait for that, at a latency of one millisecond. The faster
	// the disk, the less is gained by not waiting, and so the more bytes it takes.
	overlapBytes = 12 << 10
	// A frame of bulkBytes is worth an operation of its own even if the disk queues them.
	bulkBytes = 64 << 10

	// minSyncBacklog is the backlog below which a partition never syncs its segment by choice. A sync covers about
	// half of the backlog, and on a cloud volume an operation costs about as much as those bytes.
	minSyncBacklog = 64 << 10

	// A write of up to latencyBytes with no other in flight measures the latency. One that makes at least
	// bandwidthBytes in flight measures the bandwidth.
	latencyBytes   = 32 << 10
	bandwidthBytes = 64 << 10
	// An estimate moves by one in smoothing parts of its distance to a measurement, which counts as at most outlier
	// times the estimate. So a stall hardly changes it.
	smoothing = 32
	outlier   = 4
	// Nothing measures the way that bulk appends do not take. So both estimates fall by a step in each ageInterval,
	// until that way is tried again.
	ageInterval = 400 * time.Millisecond
)

// diskModel is what commit log writes and segment syncs have shown of the disk. Times are in seconds.
type diskModel struct {
	// latency is the time of a small durable write that waits for neither the disk nor the CPU.
	latency float64
	// byteTime is what each byte in flight adds to that. It is the inverse of the bandwidth that the commit log gets
	// while the segments are written too.
	byteTime float64
	// syncWait is how long an append that has bypassed the commit log waits for the end of its segment's sync.
	syncWait float64
	// queueing is by how many the writes in flight are held below maxInFlight, because the disk has queued them.
	queueing float64
	agedAt   time.Time
	// nextSmall is when the next small write may overlap.
	nextSmall time.Time
}

func follow(estimate, measured float64) float64 {
	return estimate + (min(measured, outlier*estimate)-estimate)/smoothing
}

// noteHeaderWrite takes the time of a small write that may have waited behind frames. It comes before the first frame.
func (d *diskModel) noteHeaderWrite(took time.Duration) {
	if t := max(took, minLatency).Seconds(); d.latency == 0 || t < d.latency {
		d.latency = t
	}
}

// load is the writes that are running.
type load struct{ writes, bytes int }

// noteStart spaces the writes. One that starts late lets the next start early, by up to one spacing.
func (d *diskModel) noteStart(now time.Time) {
	late := min(max(now.Sub(d.nextSmall), 0), overlapSpacing)
	d.nextSmall = now.Add(overlapSpacing - late)
}

// noteWrite takes the time of a frame that was started beside the writes ahead.
func (d *diskModel) noteWrite(size int, ahead load, took time.Duration) {
	d.noteQueueing(ahead.writes, took)
	switch t := max(took, minLatency).Seconds(); {
	case t < d.latency:
		d.latency = (d.latency + t) / 2
	case ahead.writes == 0 && size <= latencyBytes:
		d.latency = min(t, d.latency*(1+1.0/smoothing))
	}
	if bytes := float64(ahead.bytes + size); bytes >= bandwidthBytes {
		d.byteTime = follow(d.currentByteTime(), (took.Seconds()-d.latency)/bytes)
	}
}

// noteQueueing narrows the overlap if a write has waited for those ahead, as it does on a volume whose operations are
// used up. Otherwise it widens it, but slowly if no write has overlapped, since the next one is then only a trial.
func (d *diskModel) noteQueueing(ahead int, took time.Duration) {
	switch {
	case ahead == 0:
		d.queueing -= 1.0 / smoothing
	case took.Seconds() > d.latency*(1+float64(ahead)/2):
		d.queueing += 0.5
	default:
		d.queueing -= 0.25
	}
	d.queueing = min(max(d.queueing, 0), maxInFlight-1)
}

// noteSync takes the time from the oldest append that a sync covers to the end of that sync. Short waits count less,
// because a request waits for the slowest of its partitions.
func (d *diskModel) noteSync(waited time.Duration) {
	estimate, measured := d.currentSyncWait(), waited.Seconds()
	if measured < estimate {
		measured = estimate - (estimate-measured)/4
	}
	d.syncWait = follow(estimate, measured)
}

// currentByteTime is the estimate, but at least what the limit of frames in flight makes it.
func (d *diskModel) currentByteTime() float64 {
	return max(d.byteTime, d.latency/(maxInFlight*chunkSize))
}

// currentSyncWait is the estimate, but at least what a busy segment takes: the sync that is running and the next, each
// with a write of the data and then one of the file's size.
func (d *diskModel) currentSyncWait() float64 { return max(d.syncWait, 4*d.latency) }

// isSlow reports whether a write takes so long that small ones overlap.
func (d *diskModel) isSlow() bool { return d.latency > overlapSpacing.Seconds() }

// worthOverlapping reports whether a frame of the given size should start beside those in flight.
func (d *diskModel) worthOverlapping(size, inFlight int) bool {
	if size < bulkBytes && float64(inFlight+1)+d.queueing > maxInFlight {
		return false
	}
	return float64(size)*d.latency >= overlapBytes*time.Millisecond.Seconds() ||
		d.isSlow() && !time.Now().Before(d.nextSmall)
}

// prefersSync reports whether a partition gets its appends acknowledged sooner by syncing its segment. backlog is its
// own share of the bytes that are waiting to become durable in the directory.
//
// In the commit log an append waits for one write, behind all those bytes.
func (d *diskModel) prefersSync(backlog, waiting int64) bool {
	if backlog < minSyncBacklog {
		return false
	}
	if now := time.Now(); now.Sub(d.agedAt) >= ageInterval {
		d.byteTime, d.syncWait, d.agedAt = follow(d.byteTime, 0), follow(d.syncWait, 0), now
	}
	return d.latency+float64(waiting)*d.currentByteTime() > d.currentSyncWait()
}
