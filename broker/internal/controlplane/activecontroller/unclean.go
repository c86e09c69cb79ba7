package activecontroller

import (
	"slices"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/election"
)

// An unclean election is the last resort. While a clean one may still become possible, the controller decides as if
// unclean.leader.election.enable were off.

// runningMemberWait is how long an unclean election waits for a member of the ISR or ELR whose broker runs. It exceeds
// the waits of a clean election, and is a limit because that broker may hang.
const runningMemberWait = 30 * time.Second

// postponesUnclean reports whether a partition could get a leader uncleanly, but should still wait for a clean election.
func (t *term) postponesUnclean(p controller.Partition, c election.Conditions, known *comparison) bool {
	if !c.MayElectUncleanly(p) {
		return false
	}
	c.Logs = known.logs()
	prospects, waited := election.Prospects(p, c), time.Since(known.began)
	if slices.ContainsFunc(prospects, func(id int32) bool { return t.mayBeRunning(p, id) }) {
		return waited < runningMemberWait
	}
	// Nothing shows a broker that has only just started, or that is between its old registration and its new one.
	return len(prospects) > 0 && waited < memberWait
}

// mayBeRunning reports whether the broker of a replica is registered, or may be opening its logs.
func (t *term) mayBeRunning(p controller.Partition, id int32) bool {
	switch {
	case t.live.Load().IsLive(id):
		return true
	case t.hasSession != nil:
		return t.hasSession(id)
	}
	// ZooKeeper shows nothing of a broker until it registers. It may have been started together with another replica.
	return slices.ContainsFunc(p.Replicas, func(other int32) bool {
		return t.live.Load().IsLive(other) && time.Since(t.registeredAt(other)) < runningMemberWait
	})
}

// registeredAt returns when a live broker has registered. For one that this term has found, the start of this broker
// stands in, so that a new controller waits after a start of the cluster, but not after a failover.
func (t *term) registeredAt(id int32) time.Time {
	if at, ok := t.arrivals[id]; ok {
		return at
	}
	return t.created
}
