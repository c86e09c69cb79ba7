package backlog

import (
	"maps"
	"sync"
	"time"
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
	losses   map[subscription]loss
	expiring map[subscription]int64
}

type loss struct {
	records int64
	latest  time.Time
}

func (l *ledger) addLoss(key subscription, records int64, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.losses == nil {
		l.losses = map[subscription]loss{}
	}
	if old, ok := l.losses[key]; ok || len(l.losses) < maxLosses {
		l.losses[key] = loss{old.records + records, now}
	}
	if l.expiring[key] > records {
		l.expiring[key] -= records
	} else {
		delete(l.expiring, key)
	}
}

func (l *ledger) setExpiring(expiring map[subscription]int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expiring = expiring
}

// findings returns those of one group, or of all if only is empty.
func (l *ledger) findings(only string, now time.Time) (all []finding) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.losses, func(key subscription, lost loss) bool {
		return key.topic.Deleted() || now.Sub(lost.latest) > lossShownFor
	})
	for key, lost := range l.losses {
		if only == "" || key.group == only {
			all = append(all, finding{Group: key.group, Topic: key.topic.Name, Deleted: lost.records})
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
func (l *ledger) forget(key subscription) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	records := l.losses[key].records
	delete(l.losses, key)
	return records
}
