package log

import "time"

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
	return l.opened.UnixMilli() + time.Since(l.opened).Milliseconds()
}
