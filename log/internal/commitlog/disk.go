package commitlog

import "time"

const (
	// minLatency is about the CPU time of a durable write. A disk that is faster gains nothing from other decisions.
	minLatency = 100 * time.Microsecond
	// overlapSpacing is the least time between the starts of small writes that overlap. It keeps them below the 3,000
	// operations a second of a basic cloud volume. On a disk with a lower latency they never overlap.
	overlapSpacing = 400 * time.Microsecond
	// overlapBytes is the size from which a frame does not wait for that, at a latency of one millisecond. The faster
	// the disk, the less is gained by not waiting, and so the more bytes it takes.
	overlapBytes = 12 << 10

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
	ageInterval = 100 * time.Millisecond
)

// diskModel is what the writes of the commit log and the syncs of segments have shown of the disk. Times are in seconds.
type diskModel struct {
	// latency is the time of a small durable write that waits for neither the disk nor the CPU.
	latency float64
	// byteTime is what each byte in flight adds to that. It is the inverse of the bandwidth that the commit log gets
	// while the segments are written too.
	byteTime float64
	// syncTime is the duration of a sync of appends that have bypassed the commit log.
	syncTime float64
	agedAt   time.Time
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

// noteWrite takes the time of a frame that was started when ahead bytes were in flight.
func (d *diskModel) noteWrite(size, ahead int, took time.Duration) {
	switch t := max(took, minLatency).Seconds(); {
	case t < d.latency:
		d.latency = (d.latency + t) / 2
	case ahead == 0 && size <= latencyBytes:
		d.latency = min(t, d.latency*(1+1.0/smoothing))
	}
	if bytes := float64(ahead + size); bytes >= bandwidthBytes {
		d.byteTime = follow(d.currentByteTime(), (took.Seconds()-d.latency)/bytes)
	}
}

// noteSync takes the time of a sync of a partition's files.
func (d *diskModel) noteSync(took time.Duration) {
	d.syncTime = follow(d.currentSyncTime(), took.Seconds())
}

// currentByteTime is the estimate, but at least what the limit of frames in flight makes it.
func (d *diskModel) currentByteTime() float64 {
	return max(d.byteTime, d.latency/(maxInFlight*chunkSize))
}

// currentSyncTime is the estimate, but at least two serial writes: the data, and then the size of the file.
func (d *diskModel) currentSyncTime() float64 { return max(d.syncTime, 2*d.latency) }

// isSlow reports whether a write takes so long that small ones overlap.
func (d *diskModel) isSlow() bool { return d.latency > overlapSpacing.Seconds() }

// worthOverlapping reports whether a frame of the given size should start beside those in flight.
func (d *diskModel) worthOverlapping(size int, lastStart time.Time) bool {
	return float64(size)*d.latency >= overlapBytes*time.Millisecond.Seconds() ||
		d.isSlow() && time.Since(lastStart) >= overlapSpacing
}

// prefersSync reports whether a partition gets its appends acknowledged sooner by syncing its segment. backlog is its
// own share of the bytes that are waiting to become durable in the directory.
//
// In the commit log an append waits for one write, behind all those bytes. In a busy segment it waits for the sync that
// is running, and then for its own.
func (d *diskModel) prefersSync(backlog, waiting int64) bool {
	if backlog < minSyncBacklog {
		return false
	}
	if now := time.Now(); now.Sub(d.agedAt) >= ageInterval {
		d.byteTime, d.syncTime, d.agedAt = follow(d.byteTime, 0), follow(d.syncTime, 0), now
	}
	return d.latency+float64(waiting)*d.currentByteTime() > 2*d.currentSyncTime()
}
