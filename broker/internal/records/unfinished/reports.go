package unfinished

import (
	"encoding/base64"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/replication/replica"
)

const (
	// reportShownFor outlasts a weekend.
	reportShownFor = 72 * time.Hour
	// maxReports bounds the memory, since clients choose the names of groups.
	maxReports = 10_000
)

// finding counts unread records of one group in one topic.
type finding struct {
	Group    string `json:"group"`
	Topic    string `json:"topic"`
	Deleted  int64  `json:"deleted,omitempty"`
	Expiring int64  `json:"expiring,omitempty"`
	absence
	// Locks is set in a finding that is about expired locks, and about nothing else.
	Locks *expiredLocks `json:"locks,omitempty"`
}

// reports holds what this broker has found as a leader. The zero value is empty.
type reports struct {
	mu       sync.Mutex
	byKey    map[reportKey]report
	changes  int // of losses
	expiring map[subscription]int64
	absences map[subscription]absence
}

// reportKey is a subscription in a form that outlasts the process.
type reportKey struct {
	Group   string `json:"group"`
	Topic   string `json:"topic"`
	TopicID string `json:"topic_id"`
}

func (s subscription) reportKey() reportKey {
	return reportKey{s.group, s.topic.Name, base64.RawURLEncoding.EncodeToString(s.topic.ID[:])}
}

// report says how many unread records of a subscription retention has deleted. It stays until a user clears it.
type report struct {
	reportKey
	Records  int64 `json:"records"`
	LatestMs int64 `json:"latest_ms"`
}

// add reports whether the loss is the first of its subscription.
func (l *reports) add(key subscription, records int64, now time.Time) (first bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.expiring[key] > records {
		l.expiring[key] -= records
	} else {
		delete(l.expiring, key)
	}
	l.changes++
	return l.merge(report{key.reportKey(), records, now.UnixMilli()})
}

// merge requires mu.
func (l *reports) merge(lost report) (first bool) {
	if l.byKey == nil {
		l.byKey = map[reportKey]report{}
	}
	old, known := l.byKey[lost.reportKey]
	if !known && len(l.byKey) >= maxReports {
		return false
	}
	l.byKey[lost.reportKey] = report{lost.reportKey, old.Records + lost.Records, max(old.LatestMs, lost.LatestMs)}
	return !known
}

// restore adds the losses from before the start.
func (l *reports) restore(list []report) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, lost := range list {
		l.merge(lost)
	}
}

// snapshot returns the losses, and a number that grows whenever they change.
func (l *reports) snapshot() (list []report, changes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Values(l.byKey)), l.changes
}

func (l *reports) setExpiring(expiring map[subscription]int64, absences map[subscription]absence) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expiring, l.absences = expiring, absences
}

// findings returns those of one group, or of all if only is empty. It hides the losses of an unknown topic but keeps
// them, because a broker that has just started may not have heard of the topic yet.
func (l *reports) findings(catalog *replica.Catalog, only string, now time.Time) (all []finding) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, lost := range l.byKey {
		current := subscription{catalog.ByName(key.Topic), key.Group}
		if now.Sub(time.UnixMilli(lost.LatestMs)) > reportShownFor {
			delete(l.byKey, key)
			l.changes++
		} else if (only == "" || key.Group == only) && current.topic != nil && current.reportKey() == key {
			all = append(all, finding{Group: key.Group, Topic: key.Topic, Deleted: lost.Records})
		}
	}
	for key, records := range l.expiring {
		if (only == "" || key.group == only) && !key.topic.Deleted() {
			all = append(all, finding{Group: key.group, Topic: key.topic.Name, Expiring: records})
		}
	}
	for key, a := range l.absences {
		if (only == "" || key.group == only) && !key.topic.Deleted() {
			all = append(all, finding{Group: key.group, Topic: key.topic.Name, absence: a})
		}
	}
	return all
}

// forget drops a loss, and returns its size.
func (l *reports) forget(key reportKey) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	lost, known := l.byKey[key]
	if known {
		delete(l.byKey, key)
		l.changes++
	}
	return lost.Records
}
