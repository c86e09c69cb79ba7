package activecontroller

import (
	"time"

	"gregor/broker/internal/core/ctxtime"
	"gregor/broker/internal/replication/election"
	"gregor/log/logdir"
)

const (
	linkCheckInterval = 500 * time.Millisecond
	// checksToSideline is how many checks in a row must find a broker sidelined. After a cut that was wider, the
	// reports of the brokers end at different moments.
	checksToSideline = 4
	// sidelineRetryDelay follows a move that failed, because each attempt makes producers with acks=1 wait.
	sidelineRetryDelay = 10 * time.Second

	cutLinkReason = "the leader and another broker cannot reach each other"
)

// avoidCutLinks takes the leaderships from brokers that are election.Conditions.Sidelined, until the term ends.
func (t *term) avoidCutLinks() {
	avoid := func(logdir.TopicPartition) rule { return election.AvoidCutLink }
	var checks map[int32]int
	for wait := linkCheckInterval; ctxtime.Sleep(t.ctx, wait) == nil; {
		wait, checks = linkCheckInterval, t.countSidelined(checks)
		partitions := t.movableFromSidelined(checks)
		if len(partitions) == 0 {
			continue
		}
		for _, err := range t.electLeaders(t.ctx, partitions, avoid, cutLinkReason) {
			if err != nil {
				wait = sidelineRetryDelay
			}
		}
	}
}

// countSidelined adds a check to the count of each broker that is sidelined, and leaves the others out.
func (t *term) countSidelined(before map[int32]int) map[int32]int {
	c := election.Conditions{Unreached: t.health.Unreached()}
	if len(c.Unreached) == 0 {
		return nil
	}
	c.Brokers = t.statuses()
	checks := map[int32]int{}
	for id := range c.Brokers {
		if c.Sidelined(id) {
			checks[id] = before[id] + 1
		}
	}
	return checks
}

// movableFromSidelined returns the partitions whose leaders have been sidelined for long enough, and have a successor.
func (t *term) movableFromSidelined(checks map[int32]int) (partitions []logdir.TopicPartition) {
	if len(checks) == 0 {
		return nil
	}
	for p := range t.cachedPartitions(t.catalog.All()...) {
		if checks[p.state.Leader] < checksToSideline {
			continue
		}
		if _, err := election.AvoidCutLink(p.state, p.conditions); err == nil {
			partitions = append(partitions, p.id)
		}
	}
	return partitions
}
