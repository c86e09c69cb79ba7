package log

import (
	"math"
	"time"

	"gregor/log/vfs"
)

// Tick does what is due by time: a sync by FlushMs, forgetting idle producers, a snapshot of the producer state after many new
// bytes or a long time.
func (l *Log) Tick() error {
	now := l.now()
	l.mu.Lock()
	err := l.writable()
	due := false
	if err == nil {
		due = l.flushDue(now)
		l.producers.Expire(l.producerTime(now.UnixMilli()))
		l.publishProducers()
		l.snapshotIfDue()
		l.list.Load().active().correctFileTime()
		l.wasBehind.Store(l.machineBehind())
	}
	l.mu.Unlock()
	if due {
		l.markDirty()
	}
	return err
}

// earliestMs returns how late it is at least, in Unix milliseconds. Whatever deletes by age must compare with this, and
// whatever stamps must use now. It is 0 while the time is not known.
func (l *Log) earliestMs() int64 {
	if l.earliest == nil {
		return l.now().UnixMilli()
	}
	return l.earliest().UnixMilli()
}

// producerTime returns the time by which producers are idle, given the wall clock. In a cluster it is the monotonic
// clock, because a producer that a jump of the wall clock has expired would have its retries appended twice.
func (l *Log) producerTime(now int64) int64 {
	if l.earliest == nil {
		return now
	}
	return time.Since(l.opened).Milliseconds()
}

// fileTimeSlack is how far the machine's clock may be behind before the times of its files are distrusted.
const fileTimeSlack = time.Second

// machineBehind reports whether the kernel stamps files with a time that the cluster has long passed.
func (l *Log) machineBehind() bool {
	return l.earliest != nil && time.Until(l.now()) > fileTimeSlack
}

// fileTimesStale reports whether a segment may have been written since the last Tick with a clock that is behind.
func (l *Log) fileTimesStale() bool { return l.wasBehind.Load() || l.machineBehind() }

// writtenMs returns the time from which the age of a segment without timestamps is counted.
func (s *segment) writtenMs() (int64, error) {
	if s.log.fileTimesStale() {
		return s.log.now().UnixMilli(), nil
	}
	return s.fileTime()
}

// fileTime is when s was written last: only for segments without timestamps. What was recovered after an unclean stop is not taken to be
// older than that: its time may not have reached the disk.
func (s *segment) fileTime() (int64, error) {
	info, err := s.log.fs.Stat(s.path(logExt))
	if err != nil {
		return 0, err
	}
	return max(info.ModTime().UnixMilli(), s.recovered), nil
}

// correctFileTime gives the active segment the cluster's time if it has no timestamps and the machine's clock is
// behind. Otherwise it would look old as soon as that clock is set. Log.mu must be held.
func (s *segment) correctFileTime() {
	l := s.log
	setter, ok := l.fs.(vfs.ModTimeSetter)
	if !ok || s.maxTime.Load() > noTime || s.size.Load() == 0 || !l.fileTimesStale() {
		return
	}
	if err := setter.SetModTime(s.path(logExt), l.now()); err != nil {
		l.logger.Warn("time of a segment cannot be set, so retention may take it for older than it is",
			"file", s.path(logExt), "error", err)
	}
}

// later returns the time ms after at, or math.MaxInt64 if that is out of range.
func later(at, ms int64) int64 {
	if ms > 0 && at > math.MaxInt64-ms {
		return math.MaxInt64
	}
	return at + ms
}

// milliseconds is a duration of ms, or the longest there is.
func milliseconds(ms int64) time.Duration {
	const most = int64(1<<63-1) / int64(time.Millisecond)
	return time.Duration(min(ms, most)) * time.Millisecond
}
