package activecontroller

import (
	"time"

	"gregor/broker/internal/replication/election"
	"gregor/internal/limits/backoff"
	"gregor/log/logdir"
)

const (
	sidelineCheckInterval = 500 * time.Millisecond
	// checksToSideline is how many checks in a row must find a broker sidelined. After a cut that was wider, the
	// reports of the brokers end at different moments.
	checksToSideline = 4
	// sidelineRetryDelay follows a move that failed, because each attempt makes producers with acks=1 wait.
	sidelineRetryDelay = 10 * time.Second
)

// sideline is a reason to take the leaderships from a broker that works.
type sideline struct {
	applies func(c election.Conditions, broker int32) bool
	move    rule
	reason  string
}

func sidelines() []sideline {
	return []sideline{
		{election.Conditions.Sidelined, election.AvoidCutLink, "the leader and another broker cannot reach each other"},
		{election.Conditions.Lagging, election.AvoidSlowDisk, "the leader has a slow disk"},
	}
}

// avoid takes the leaderships from the brokers that s applies to, until the term ends.
func (t *term) avoid(s sideline) {
	avoid := func(logdir.TopicPartition) rule { return s.move }
	var checks map[int32]int
	for wait := sidelineCheckInterval; backoff.Sleep(t.ctx, wait) == nil; {
		wait, checks = sidelineCheckInterval, t.countSidelined(s, checks)
		partitions := t.movableFromSidelined(s, checks)
		if len(partitions) == 0 {
			continue
		}
		for _, err := range t.electLeaders(t.ctx, partitions, avoid, s.reason) {
			if err != nil {
				wait = sidelineRetryDelay
			}
		}
	}
}

// countSidelined adds a check to the count of each broker that is sidelined, and leaves the others out.
func (t *term) countSidelined(s sideline, before map[int32]int) map[int32]int {
	c := election.Conditions{Unreached: t.health.Unreached(), Disks: t.health.Troubled()}
	if len(c.Unreached) == 0 && len(c.Disks) == 0 {
		return nil
	}
	c.Brokers = t.statuses()
	checks := map[int32]int{}
	for id := range c.Brokers {
		if s.applies(c, id) {
			checks[id] = before[id] + 1
		}
	}
	return checks
}

// movableFromSidelined returns the partitions whose leaders have been sidelined for long enough, and have a successor.
func (t *term) movableFromSidelined(s sideline, checks map[int32]int) (partitions []logdir.TopicPartition) {
	if len(checks) == 0 {
		return nil
	}
	for p := range t.cachedPartitions(t.catalog.All()...) {
		if checks[p.state.Leader] < checksToSideline {
			continue
		}
		if _, err := s.move(p.state, p.conditions); err == nil {
			partitions = append(partitions, p.id)
		}
	}
	return partitions
}
