package replica

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/log"
)

// WatchCommit is Committed for a caller that is going to wait. If it returns false and no error, w gets one Wake when
// the result may have changed, and a caller that gives up before that must call Log.Unwatch. After any other result, w
// is not registered.
func (p *Partition) WatchCommit(w log.Waiter, a log.Appended) (bool, error) {
	return watch(p, w, a.LastOffset+1, (*Partition).Committed, a)
}

// WatchHighWatermark is like WatchCommit, but reports whether this broker leads the partition with a high watermark of
// at least end, whoever wrote the records.
func (p *Partition) WatchHighWatermark(w log.Waiter, end int64) (bool, error) {
	return watch(p, w, end, (*Partition).leadsUpTo, end)
}

func (p *Partition) leadsUpTo(end int64) (bool, error) {
	if p.Topic.Deleted() {
		return false, kerr.UnknownTopicOrPartition
	}
	if err := p.CheckLeader(); err != nil {
		return false, err
	}
	return p.Log.HighWatermark() >= end, nil
}

// watch registers w until the high watermark reaches end, unless check(p, goal) already ends the wait. The goal is a
// parameter so that Produce needs no closure.
func watch[G any](p *Partition, w log.Waiter, end int64, check func(*Partition, G) (bool, error), goal G) (bool, error) {
	// Watching comes first, so that whatever decides the wait is either seen by check or wakes w.
	registered := !p.Log.Watch(w, end, log.ToHighWatermark)
	done, err := check(p, goal)
	switch decided := done || err != nil; {
	case decided && registered:
		p.Log.Unwatch(w)
	case !decided && !registered: // nothing would wake w
		err = cmp.Or(p.Log.Err(), log.ErrClosed)
	}
	return done, err
}
