package activity

import (
	"log/slog"
	"maps"
	"sync"
	"time"

	"gregor/internal/limits/quota"
	"gregor/internal/limits/recent"
	"gregor/internal/protocol"
)

const (
	// maxQuotas limits the quotas that have a total of their own. Deleted ones keep theirs.
	maxQuotas = 1000
	// logAgainAfter is how long a quota must have left an application alone before it is logged again.
	logAgainAfter = 10 * time.Minute
)

// throttleTotals tells the metrics and the log about throttling.
type throttleTotals struct {
	logger *slog.Logger
	logged recent.Events[throttled, time.Time] // when each was last throttled

	mu    sync.Mutex
	times map[protocol.ClientQuota]time.Duration // without the values
}

type throttled struct {
	principal, application string
	quota                  protocol.ClientQuota
}

func (t *throttleTotals) add(throttles []protocol.Throttle) {
	for _, throttle := range throttles {
		t.addTime(throttle.Quota, time.Duration(throttle.Millis)*time.Millisecond)
	}
}

func (t *throttleTotals) addTime(q protocol.ClientQuota, waited time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	q.Value = 0
	if _, known := t.times[q]; !known && len(t.times) >= maxQuotas {
		q = protocol.ClientQuota{Key: q.Key}
	}
	t.times[q] += waited
}

// logNew logs the throttling that has just begun. A quota is meant to throttle, so that is no warning.
func (t *throttleTotals) logNew(applications []*protocol.ApplicationTraffic, now time.Time) {
	for _, a := range applications {
		for _, throttle := range a.Throttles {
			key := throttled{a.Principal, a.Name, throttle.Quota}
			unwritten, write := t.logged.Update(a.Principal, key, now, func(last *time.Time) bool {
				isNew := now.Sub(*last) > logAgainAfter
				*last = now
				return isNew
			})
			if write {
				t.logger.Info("a quota throttles a client", unwritten.AppendTo([]any{
					"principal", a.Principal, "client_id", throttle.ClientIDs[0], "quota", throttle.Quota.String(),
				})...)
			}
		}
	}
}

// CountDelayedConnection adds the time for which connection_creation_rate holds a connection, which may be 0. Such a
// connection never says who it is, so it counts only in ThrottledTimes.
func (l *Ledger) CountDelayedConnection(delay time.Duration) {
	if delay > 0 {
		l.throttles.addTime(protocol.ClientQuota{Key: quota.Connection.String()}, delay)
	}
}

// ThrottledTimes returns for how long each quota has made connections wait since the start, all of them together.
func (l *Ledger) ThrottledTimes() map[protocol.ClientQuota]time.Duration {
	l.collect()
	l.throttles.mu.Lock()
	defer l.throttles.mu.Unlock()
	return maps.Clone(l.throttles.times)
}
