package unfinished

import (
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
)

// isAbandoned reports whether nobody will return to a group. A queue never is, whatever its name.
func (w *Watcher) isAbandoned(g groupcoord.Summary) bool {
	return g.Members == 0 && grouphistory.IsGenerated(g.ID) && w.GroupConfig.Share(g.ID).DeadLetterTopic == ""
}

// isWorking reports whether a group has members, is a queue, or commits as often as usual.
func (w *Watcher) isWorking(v groupcoord.View) bool {
	g := v.Summary()
	if g.Members > 0 || g.Type == shareType && !w.isAbandoned(g) {
		return true
	}
	var failed int64
	if !w.isAbandoned(g) {
		history := v.Activity().History
		failed = history.LastFailure()
	}
	now := w.Now()
	for _, c := range v.Commits {
		if isExpectedBack(c, g.ProtocolType != "", failed, now) {
			return true
		}
	}
	return false
}

// isExpectedBack reports whether a group without members is due to commit again. failed is the result of LastFailure.
func isExpectedBack(c groupcoord.Commit, hadMembers bool, failed int64, now time.Time) bool {
	// The warning must last until the health check reports that the consumer has stopped.
	const reportDelay = 4 * time.Minute
	if failed >= c.At {
		return now.Sub(time.UnixMilli(failed)) < c.Rhythm.Patience()+reportDelay
	}
	// Members that have left after a single run may never return.
	return (!hadMembers || c.Rhythm.Established()) && now.Sub(time.UnixMilli(c.At)) < c.Rhythm.Patience()
}

// addActivity says what a group's findings mean. It changes nothing unless this broker coordinates the group.
func (w *Watcher) addActivity(id string, s status) status {
	s.exempt = !w.GroupConfig.Warns(id)
	if len(s.findings) == 0 || len(s.queues) > 0 {
		return s
	}
	_ = w.Groups.View(id, func(v groupcoord.View) {
		s.inactive = !w.isWorking(v)
		members, _ := v.Members()
		assigned := map[string]bool{}
		for _, m := range members {
			for _, a := range m.Assignment {
				assigned[a.Topic] = true
			}
		}
		for _, f := range s.findings {
			if len(assigned) > 0 && !assigned[f.Topic] && f.Locks == nil {
				s.unreadTopic = max(s.unreadTopic, f.Topic) // the same one in every check
			}
		}
	})
	return s
}
