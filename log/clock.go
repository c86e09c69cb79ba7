package log

import (
	"math"
	"time"

	"gregor/log/vfs"
)

// Tick does the periodic work: it starts a sync after flush.ms, expires idle producers, and writes a producer snapshot
// after many new bytes or a long time.
func (l *Log) Tick() error {
	now := l.now()
	l.mu.Lock()
	err := l.writable()
	due, hintsDue := false, false
	if err == nil {
		due = l.flushDue(now)
		if !l.holdStandsStill() {
			l.producers.Expire(l.producerTime(now.UnixMilli()))
		}
		l.publishProducers()
		hintsDue = l.snapshotDue()
		l.list.Load().active().correctFileTime()
		l.wasBehind.Store(l.machineBehind())
	}
	l.mu.Unlock()
	if due {
		l.markDirty()
	}
	if hintsDue {
		l.SaveHints()
	}
	return err
}

// earliestMs returns a lower bound of the current time in Unix milliseconds, or 0 while the time is unknown. Deletion
// by age must use it, so that a clock that is ahead deletes nothing early. Timestamps must come from Log.now.
func (l *Log) earliestMs() int64 {
	if l.earliest == nil {
		return l.now().UnixMilli()
	}
	return l.earliest().UnixMilli()
}

// producerTime converts the wall clock to the clock by which producers expire. In a cluster that is the monotonic
// clock: if a jump of the wall clock expired a producer, its retries would be appended twice.
func (l *Log) producerTime(now int64) int64 {
	if l.earliest == nil {
		return now
	}
	return time.Since(l.opened).Milliseconds()
}

// fileTimeSlack is how far the machine's clock may be behind before the times of its files are distrusted.
const fileTimeSlack = time.Second

// machineBehind reports whether the machine's clock, which stamps the files, is behind the cluster's.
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

// fileTime returns the modification time of s. After an unclean stop that may not have reached the disk, so a recovered
// segment counts as written no earlier than its recovery.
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

// milliseconds converts ms to a duration, saturating instead of overflowing.
func milliseconds(ms int64) time.Duration {
	const most = int64(1<<63-1) / int64(time.Millisecond)
	return time.Duration(min(ms, most)) * time.Millisecond
}
