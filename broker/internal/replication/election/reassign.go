package election

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
)

// During a reassignment (KIP-455), Replicas has the target followed by the replicas that are being removed. Nothing
// else is stored, so any controller can continue it.

// Reassigning reports whether a reassignment of p is in progress.
func Reassigning(p controller.Partition) bool { return len(p.Adding)+len(p.Removing) > 0 }

// Target returns the replicas that p has once its reassignment, if any, is complete.
func Target(p controller.Partition) []int32 { return without(p.Replicas, p.Removing) }

// Reassign starts to move a partition to the target replicas. It replaces a reassignment in progress, and drops the
// replicas that only that one wanted.
func Reassign(p controller.Partition, target []int32, c Conditions) (controller.Partition, error) {
	if err := c.checkTarget(p, target); err != nil {
		return p, err
	}
	return c.retarget(p, target)
}

// Cancel returns a partition to the replicas that it had before its reassignment.
func Cancel(p controller.Partition, c Conditions) (controller.Partition, error) {
	if !Reassigning(p) {
		return p, kafkaerr.New(kerr.NoReassignmentInProgress, "")
	}
	return c.retarget(p, without(p.Replicas, p.Adding))
}

// checkTarget begins its messages with the words of Kafka 3.9, where that has some.
func (c Conditions) checkTarget(p controller.Partition, target []int32) error {
	if len(target) == 0 {
		return invalid("Empty replica list specified in partition reassignment. Name at least one broker.")
	}
	for i, id := range target {
		_, registered := c.Brokers[id]
		switch {
		case slices.Contains(target[:i], id):
			return invalid("Duplicate replica ids in partition reassignment replica list: %v. Name broker %d only once.",
				target, id)
		case slices.Contains(p.Replicas, id):
			// A replica may stay where it is while its broker is away.
		case !registered:
			return invalid("Replica assignment has brokers that are not alive. Replica list: %v, live broker list: %v. "+
				"Start broker %d or choose another.", target, slices.Sorted(maps.Keys(c.Brokers)), id)
		case c.OldFormat:
			return invalid("The partition cannot be copied to broker %d, because its message.format.version is below "+
				"0.11 and has no leader epochs. Raise message.format.version of the topic first.", id)
		}
	}
	return nil
}

func (c Conditions) retarget(p controller.Partition, target []int32) (controller.Partition, error) {
	if slices.Equal(target, Target(p)) {
		return p, nil
	}
	next := p
	if p.LeaderEpoch < 0 { // no replica has ever existed, so there is nothing to copy
		next.Replicas, next.Adding, next.Removing = slices.Clone(target), nil, nil
		return next, nil
	}
	original := without(p.Replicas, p.Adding)
	next.Adding, next.Removing = without(target, original), without(original, target)
	next.Replicas = slices.Concat(target, next.Removing)
	next.ISR = within(p.ISR, next.Replicas)
	if len(p.Replicas) == 1 && !p.Recovering { // no record of its elections was kept
		next.UncleanEpoch = p.LeaderEpoch
	}
	next.LeaderEpoch++
	leaderDropped := p.Leader != NoLeader && !slices.Contains(next.Replicas, p.Leader)
	if leaderDropped {
		next.Leader = c.fittest(next, next.ISR, Healthy)
	}
	if len(target) == 0 || leaderDropped && next.Leader == NoLeader || len(next.ISR) == 0 && len(p.ISR) > 0 {
		return p, invalid("None of the replicas %v is in sync and available, so dropping %v could lose records. "+
			"Try again when one of them is in the ISR.", next.Replicas, without(p.Replicas, next.Replicas))
	}
	next = c.ChangeISR(next, next.ISR)
	if left := members(next); len(left) == 1 && len(members(p)) > 1 && slices.Contains(next.Unverified, left[0]) {
		return p, invalid("Broker %d has crashed, and can lead only after its log has been compared with that of %v, "+
			"which would be dropped. Try again when the partition has a leader.", left[0], without(members(p), left))
	}
	return next, nil
}

// Complete ends a reassignment once the target is in sync, and reports whether it has. A leader outside the target
// gives way to a healthy replica.
func Complete(p controller.Partition, c Conditions) (next controller.Partition, ok bool) {
	if !Reassigning(p) || p.Leader == NoLeader {
		return p, false
	}
	target := Target(p)
	if !c.inSync(p, target) || len(within(target, p.Unverified)) > 0 {
		return p, false
	}
	next = p
	if !slices.Contains(target, p.Leader) {
		if next.Leader = c.fittest(p, target, Healthy); next.Leader == NoLeader {
			return p, false
		}
	}
	next.Replicas, next.Adding, next.Removing, next.ISR = target, nil, nil, within(p.ISR, target)
	next.LeaderEpoch++
	return c.ChangeISR(next, next.ISR), true
}

// inSync reports whether the target of a reassignment is in the ISR. It need not wait for a replica that stays on a
// broker which is not registered, as long as the partition keeps as many replicas in sync as it has without the move.
func (c Conditions) inSync(p controller.Partition, target []int32) bool {
	lagging := without(target, p.ISR)
	for _, id := range lagging {
		if _, registered := c.Brokers[id]; registered || slices.Contains(p.Adding, id) {
			return false
		}
	}
	return len(lagging) == 0 || len(target)-len(lagging) >= max(len(without(p.ISR, p.Adding)), c.MinISR)
}

// Removed reports whether a broker's copy of a partition may be deleted. An assignment that was edited by hand is not
// enough: the ISR must show that other brokers have the records.
func Removed(p controller.Partition, broker int32) bool {
	return !slices.Contains(p.Replicas, broker) && !slices.Contains(p.ISR, broker) && len(within(p.ISR, p.Replicas)) > 0
}

func invalid(format string, args ...any) error {
	return kafkaerr.New(kerr.InvalidReplicaAssignment, format, args...)
}
