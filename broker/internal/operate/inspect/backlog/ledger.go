package backlog

import (
	"encoding/base64"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/replication/replica"
)

const (
	// lossShownFor outlasts a weekend.
	lossShownFor = 72 * time.Hour
	// maxLosses bounds the memory, since clients choose the names of groups.
	maxLosses = 10_000
)

// finding counts unread records of one group in one topic.
type finding struct {
	Group    string `json:"group"`
	Topic    string `json:"topic"`
	Deleted  int64  `json:"deleted,omitempty"`
	Expiring int64  `json:"expiring,omitempty"`
}

// ledger holds what this broker has found as a leader. The zero value is empty.
type ledger struct {
	mu       sync.Mutex
	losses   map[lossKey]loss
	changes  int // of losses
	expiring map[subscription]int64
}

// lossKey is a subscription in a form that outlasts the process.
type lossKey struct {
	Group   string `json:"group"`
	Topic   string `json:"topic"`
	TopicID string `json:"topic_id"`
}

func (s subscription) lossKey() lossKey {
	return lossKey{s.group, s.topic.Name, base64.RawURLEncoding.EncodeToString(s.topic.ID[:])}
}

type loss struct {
	lossKey
	Records  int64 `json:"records"`
	LatestMs int64 `json:"latest_ms"`
}

// addLoss reports whether the loss is the first of its subscription.
func (l *ledger) addLoss(key subscription, records int64, now time.Time) (first bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.expiring[key] > records {
		l.expiring[key] -= records
	} else {
		delete(l.expiring, key)
	}
	l.changes++
	return l.merge(loss{key.lossKey(), records, now.UnixMilli()})
}

// merge requires mu.
func (l *ledger) merge(lost loss) (first bool) {
	if l.losses == nil {
		l.losses = map[lossKey]loss{}
	}
	old, known := l.losses[lost.lossKey]
	if !known && len(l.losses) >= maxLosses {
		return false
	}
	l.losses[lost.lossKey] = loss{lost.lossKey, old.Records + lost.Records, max(old.LatestMs, lost.LatestMs)}
	return !known
}

// restore adds the losses from before the start.
func (l *ledger) restore(losses []loss) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, lost := range losses {
		l.merge(lost)
	}
}

// snapshot returns the losses, and a number that grows whenever they change.
func (l *ledger) snapshot() (losses []loss, changes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Values(l.losses)), l.changes
}

func (l *ledger) setExpiring(expiring map[subscription]int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expiring = expiring
}

// findings returns those of one group, or of all if only is empty. It hides the losses of an unknown topic but keeps
// them, because a broker that has just started may not have heard of the topic yet.
func (l *ledger) findings(catalog *replica.Catalog, only string, now time.Time) (all []finding) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, lost := range l.losses {
		current := subscription{catalog.ByName(key.Topic), key.Group}
		if now.Sub(time.UnixMilli(lost.LatestMs)) > lossShownFor {
			delete(l.losses, key)
			l.changes++
		} else if (only == "" || key.Group == only) && current.topic != nil && current.lossKey() == key {
			all = append(all, finding{Group: key.Group, Topic: key.Topic, Deleted: lost.Records})
		}
	}
	for key, records := range l.expiring {
		if (only == "" || key.group == only) && !key.topic.Deleted() {
			all = append(all, finding{Group: key.group, Topic: key.topic.Name, Expiring: records})
		}
	}
	return all
}

// forget drops a loss, and returns its size.
func (l *ledger) forget(key lossKey) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	lost, known := l.losses[key]
	if known {
		delete(l.losses, key)
		l.changes++
	}
	return lost.Records
}
