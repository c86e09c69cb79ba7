package election

import (
	"cmp"
	"slices"

	"gregor/broker/internal/core/controller"
)

// UnknownEpoch is the epoch of a log that a broker describes without one, as Apache Kafka does.
const UnknownEpoch = -2

// LogEnd is where a replica's log ends.
type LogEnd struct {
	// Epoch is the leader epoch of the last record: -1 if there is none, or UnknownEpoch.
	Epoch int32
	// Offset is the log end offset, and HighWatermark is what the replica knows to be committed.
	Offset, HighWatermark int64
}

// BestLog returns the candidate whose log has the latest leader epoch, and among those the longest. If one of the
// epochs is unknown, the lengths decide alone. Candidates without an entry in logs come last, and the earlier of two
// equals wins. There must be a candidate.
func BestLog(candidates []int32, logs map[int32]LogEnd) int32 {
	known := described(candidates, logs)
	if len(known) == 0 {
		return candidates[0]
	}
	byLength := slices.ContainsFunc(known, func(id int32) bool { return logs[id].Epoch == UnknownEpoch })
	return slices.MaxFunc(known, func(a, b int32) int {
		if !byLength && logs[a].Epoch != logs[b].Epoch {
			return cmp.Compare(logs[a].Epoch, logs[b].Epoch)
		}
		return cmp.Compare(logs[a].Offset, logs[b].Offset)
	})
}

func described(ids []int32, logs map[int32]LogEnd) []int32 {
	return filter(ids, func(id int32) bool { _, ok := logs[id]; return ok })
}

// healthy returns the candidates that are healthy, in the order of the assignment.
func (c Conditions) healthy(p controller.Partition, candidates []int32) []int32 {
	return filter(p.Replicas, func(id int32) bool { return c.status(p, id) == Healthy && slices.Contains(candidates, id) })
}

// cleanCandidates returns the healthy members of the ISR, followed by those of the ELR.
func (c Conditions) cleanCandidates(p controller.Partition) []int32 {
	return slices.Concat(c.healthy(p, p.ISR), c.healthy(p, without(p.ELR, c.Legacy)))
}

// Comparison is what the controller should find out before it elects a leader for a partition that has none.
type Comparison struct {
	// Ask are the replicas whose logs decide. It is empty if there is no choice to make.
	Ask []int32
	// Absent are replicas that may have better logs and may be starting: members of the ISR or ELR that are not
	// registered, and candidates that are still under suspicion.
	Absent []int32
	// WithoutISR says that no candidate is in the ISR, so the last leader is not among them.
	WithoutISR bool
	// Alone says that the only candidate is unverified, so that nobody is elected before the election is Overdue.
	Alone bool
}

// Compare returns the comparison for the next election of a partition without a leader. It is empty if no replica
// could be elected, whatever its log.
func Compare(p controller.Partition, c Conditions) Comparison {
	c = c.withoutStranded(p)
	candidates, pool := c.cleanCandidates(p), members(p)
	awaitsMembers := len(candidates) > 0 || c.cleanLeader(p) != NoLeader
	switch {
	case p.LeaderEpoch < 0 || len(p.Replicas) == 1:
		return Comparison{}
	case len(candidates) > 1 || c.cleanLeader(p) != NoLeader:
	case c.MayElectUncleanly(p):
		candidates, pool = c.healthy(p, p.Replicas), p.Replicas
	case len(candidates) == 1 && len(pool) > 1:
		return Comparison{Ask: c.healthy(p, p.Replicas), Absent: without(pool, candidates), Alone: true}
	default:
		return Comparison{}
	}
	next := Comparison{WithoutISR: len(within(candidates, p.ISR)) == 0}
	if len(candidates) > 1 {
		next.Ask = candidates
	}
	if c.Overdue && next.Ask != nil { // perhaps only one of the candidates responds
		next.Ask = c.healthy(p, p.Replicas)
	}
	if len(pool) > 1 {
		next.Absent = filter(pool, func(id int32) bool {
			suspected := c.Brokers[id] == Down || c.Brokers[id] == Silent
			return suspected || c.Brokers[id] == Offline && awaitsMembers && Electable(p, id)
		})
	}
	return next
}

// cleanLeader returns the member of the ISR or ELR that should lead a partition without a leader, or NoLeader.
//
// Every member should have all committed records, but one may have been restored from a backup, and only the last
// leader has what it acknowledged with acks=1. So the best log wins. An unverified member waits for another to
// compare with, but only until the election is overdue: a crash is common, and a restore at the same time is not.
func (c Conditions) cleanLeader(p controller.Partition) int32 {
	candidates := c.cleanCandidates(p)
	compared := described(candidates, c.Logs)
	verified := without(compared, p.Unverified)
	trusted := c.fittest(p, p.ISR, Down)
	if trusted == NoLeader && len(verified) == 0 {
		trusted = c.fittest(p, candidates, Healthy)
	}
	switch {
	case trusted != NoLeader && len(within(verified, p.ISR)) == 0:
		return trusted // nothing says that another log is better than its own
	case len(compared) == 1 && c.Overdue && !c.knownToBeOld(p, compared[0]):
		return compared[0]
	case len(verified) == 0 && len(compared) < 2:
		return NoLeader
	}
	return BestLog(union(verified, compared), c.Logs)
}

// Prospects returns the members of the ISR and ELR that a clean election may still choose, whether or not their brokers
// are there: nothing says that their logs are unusable.
func Prospects(p controller.Partition, c Conditions) []int32 {
	electable := within(p.Replicas, slices.Concat(p.ISR, without(p.ELR, c.Legacy)))
	return filter(without(electable, c.Offline), func(id int32) bool {
		return !slices.Contains(p.Unverified, id) || !c.knownToBeOld(p, id)
	})
}

// knownToBeOld reports whether something shows that the log of an unverified member lacks committed records.
func (c Conditions) knownToBeOld(p controller.Partition, id int32) bool {
	if len(members(p)) == 1 {
		return true // Restarted marks the last member only if it is Outdated
	}
	own, ok := c.Logs[id]
	if !ok {
		return false
	}
	for _, other := range c.Logs {
		// What was committed before an unclean election may have been given up.
		if other.HighWatermark > own.Offset && other.Epoch >= p.UncleanEpoch {
			return true
		}
	}
	return false
}

// electCleanly makes a member of the ISR or ELR the leader. Members whose logs end below what it knows to be committed
// are dropped, and those whose logs equal its own need no further verification.
func (c Conditions) electCleanly(p controller.Partition, leader int32) controller.Partition {
	p.Leader = leader
	p.LeaderEpoch++
	if best, ok := c.Logs[leader]; ok {
		others := without(described(members(p), c.Logs), []int32{leader})
		short := filter(others, func(id int32) bool { return c.Logs[id].Offset < best.HighWatermark })
		p.ISR, p.ELR, p.LastKnownELR = without(p.ISR, short), without(p.ELR, short), union(p.LastKnownELR, short)
		p.Unverified = without(p.Unverified, filter(others, func(id int32) bool {
			return best.Epoch != UnknownEpoch && c.Logs[id].Epoch == best.Epoch && c.Logs[id].Offset == best.Offset
		}))
	}
	if !slices.Contains(p.ISR, leader) {
		return c.ChangeISR(p, []int32{leader})
	}
	return c.ChangeISR(p, c.nextISR(p, c.dropsSilent(p)))
}
