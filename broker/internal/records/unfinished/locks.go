package unfinished

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/problem"
)

// locksShownFor is how long expired locks are reported after the last one, beyond the duration of a lock.
const locksShownFor = 10 * time.Minute

const lockFix = "let each worker take fewer jobs at a time (max.poll.records; Java also needs " +
	"share.acquire.mode=record_limit, and librdkafka a group with a dead-letter topic), " +
	"or raise the group's share.record.lock.duration.ms"

// expiredLocks is a series of locks that have expired in one topic, for one group and on one leader.
type expiredLocks struct {
	Records    int64 `json:"records"` // a record counts once for each delivery
	MostAtOnce int64 `json:"most_at_once"`
	LockMillis int64 `json:"lock_ms"`
	// Repeated says that a lock has expired that began after the first expiry. A worker whose machine is lost causes
	// only one round, and that is no fault of the application.
	Repeated bool `json:"repeated"`

	first, last time.Time
}

func (e *expiredLocks) isOver(now time.Time) bool {
	return now.Sub(e.last) >= locksShownFor+time.Duration(e.LockMillis)*time.Millisecond
}

// lockHistory holds the recent series of this broker. The zero value is empty.
type lockHistory struct {
	mu     sync.Mutex
	series map[subscription]*expiredLocks
}

// AddExpiredLocks notes that members of a share group have held records of p for the whole duration of their lock. It
// does nothing unless records is positive.
func (l *Counters) AddExpiredLocks(group string, p *replica.Partition, records int64, lock time.Duration) {
	if records > 0 && l.locks.add(subscription{p.Topic, group}, records, lock, time.Now()) {
		l.logger.Warn("the locks of a share group keep expiring, so its jobs can run more than once; "+lockFix,
			"group", group, "topic", p.Topic.Name, "partition", p.Index, "records", records, "lock", lock)
	}
}

// add reports whether this expiry is the one that makes its series repeated.
func (h *lockHistory) add(key subscription, records int64, lock time.Duration, now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	e := h.series[key]
	if e == nil && len(h.series) >= maxCounters {
		return false
	}
	if e == nil || e.isOver(now) {
		if h.series == nil {
			h.series = map[subscription]*expiredLocks{}
		}
		e = &expiredLocks{first: now}
		h.series[key] = e
	}
	e.Records += records
	e.MostAtOnce = max(e.MostAtOnce, records)
	e.LockMillis = lock.Milliseconds()
	e.last = now
	if e.Repeated || now.Sub(e.first) < lock {
		return false
	}
	e.Repeated = true
	return true
}

// findings returns the series of one group, or of all if only is empty. It drops those that are over.
func (h *lockHistory) findings(only string, now time.Time) (findings []finding) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for key, e := range h.series {
		switch {
		case e.isOver(now) || key.topic.Deleted():
			delete(h.series, key)
		case only == "" || key.group == only:
			findings = append(findings, finding{Group: key.group, Topic: key.topic.Name, Locks: new(*e)})
		}
	}
	return findings
}

func (h *lockHistory) forget(group string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.series, func(key subscription, _ *expiredLocks) bool { return key.group == group })
}

func (f finding) expiredLocks() int64 {
	if f.Locks == nil {
		return 0
	}
	return f.Locks.Records
}

// lockProblems returns the problem of a group whose locks keep expiring.
func (s status) lockProblems(group string) []problem.Problem {
	var all expiredLocks
	for _, f := range s.findings {
		if f.Locks != nil {
			all.MostAtOnce = max(all.MostAtOnce, f.Locks.MostAtOnce)
			all.LockMillis = max(all.LockMillis, f.Locks.LockMillis)
			all.Repeated = all.Repeated || f.Locks.Repeated
		}
	}
	if !all.Repeated {
		return nil
	}
	records, topics := s.sum(finding.expiredLocks)
	p := problem.Problem{
		Kind: problem.QueueLocksExpire, Subject: problem.Group(group), Fix: lockFix,
		Cause: fmt.Sprintf("group %s has let %s of %s expire, so jobs can run more than once",
			prose.Quote(group), prose.Count(records, "lock"), prose.Millis(all.LockMillis)),
		Detail: fmt.Sprintf("%s, up to %d at once", topics, all.MostAtOnce),
	}
	if all.MostAtOnce == 1 {
		p.Detail = topics + ", one at a time"
		p.Fix = "raise the group's share.record.lock.duration.ms, or let the workers renew their locks"
	}
	return []problem.Problem{p}
}
