package election

import (
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/diskwatch"
)

// NoLeader is the leader of a partition that nobody leads.
const NoLeader = -1

// Status says how fit a replica is to lead. A greater one is fitter.
type Status int8

// The statuses. Down and Silent are only suspicions, because the broker is still registered.
const (
	Offline  Status = iota // the broker is not registered, or cannot use its replica
	Down                   // the broker refuses connections
	Silent                 // the broker does not respond
	Stopping               // the broker has asked for a controlled shutdown
	Healthy
)

func (s Status) String() string {
	return [...]string{"offline", "down", "not responding", "shutting down", "healthy"}[s]
}

// Conditions are what a decision depends on besides the partition's state.
type Conditions struct {
	// Brokers has the status of each registered broker.
	Brokers map[int32]Status
	// Disks has the reports of the brokers whose disks do not simply work.
	Disks map[int32]diskwatch.Report
	// Unreached has, for the brokers that report any, the registered brokers that they cannot reach.
	Unreached map[int32][]int32
	// Offline are replicas that count as offline whatever the status of their brokers.
	Offline []int32
	// MinISR is min.insync.replicas.
	MinISR int
	// Unclean is unclean.leader.election.enable.
	Unclean bool
	// OldFormat says that message.format.version is below 0.11.
	OldFormat bool
	// Legacy are the brokers that lack Capability.
	Legacy []int32
	// Logs has the ends of the replicas' logs, as far as the controller has asked for them and got a response.
	Logs map[int32]LogEnd
	// Comparing says that Logs is not complete yet. No election that depends on it takes place.
	Comparing bool
	// Overdue says that the election has waited long enough for a second log to compare an unverified one with.
	Overdue bool
}

// status returns the status of a partition's replica on a broker.
func (c Conditions) status(p controller.Partition, id int32) Status {
	if !slices.Contains(p.Replicas, id) || slices.Contains(c.Offline, id) {
		return Offline
	}
	return c.Brokers[id]
}

// fittest returns the fittest of the candidates that is at least as fit as least, or NoLeader. Among equals, the disks
// decide, and then the order of the assignment. It passes over unverified replicas.
func (c Conditions) fittest(p controller.Partition, candidates []int32, least Status) int32 {
	best := int32(NoLeader)
	for _, id := range p.Replicas {
		s := c.status(p, id)
		if s < least || !slices.Contains(candidates, id) || slices.Contains(p.Unverified, id) {
			continue
		}
		if best == NoLeader || s > least || c.hasBetterDisk(id, best) {
			best, least = id, s
		}
	}
	return best
}

// filter returns the ids that keep accepts, in a new slice.
func filter(ids []int32, keep func(int32) bool) (kept []int32) {
	for _, id := range ids {
		if keep(id) {
			kept = append(kept, id)
		}
	}
	return kept
}

// without returns the ids that are not in removed.
func without(ids, removed []int32) []int32 {
	return filter(ids, func(id int32) bool { return !slices.Contains(removed, id) })
}

// within returns the ids that are also in allowed.
func within(ids, allowed []int32) []int32 {
	return filter(ids, func(id int32) bool { return slices.Contains(allowed, id) })
}

// union returns the ids of both lists, each once.
func union(a, b []int32) []int32 { return slices.Concat(a, without(b, a)) }
