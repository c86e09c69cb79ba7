package replica

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/isr"
	"gregor/log"
)

// NoLeader is the leader of a partition that nobody leads.
const NoLeader = -1

// Leader epochs with a special meaning.
const (
	NoEpoch       = -1
	EpochDeleting = -2 // the topic is being deleted
)

// Leadership is who leads a partition, as the controller decided last. It is replaced as a whole.
type Leadership struct {
	Leader   int32 // NoLeader if no live replica may lead
	Epoch    int32 // of the leader
	Replicas []int32
	ISR      []int32
	// Offline are replicas on disks that cannot be used, as far as the controller knows.
	Offline []int32
	// IsLeader says that this broker is the leader.
	IsLeader bool
	// AppliedEpoch is the leader epoch of the last LeaderAndIsr for this replica, -1 before the first.
	AppliedEpoch int32
	// Deleting says that the topic is being deleted.
	Deleting bool
	// PartitionEpoch is the version of the stored state. Unlike Epoch, it also grows when the leader changes the ISR.
	PartitionEpoch int32
	// Adding are the members of Replicas that a reassignment in progress adds.
	Adding []int32
	// Follower is set exactly while the local replica is to fetch from Leader under Epoch.
	Follower *log.Follower

	// follow asks SetLeadership for a Follower.
	follow bool
	// unclean says that the leader was elected uncleanly, and has not changed the ISR since.
	unclean bool
	// released tells SetLeadership that the delay of this leadership is over.
	released bool
	// standalone is set on a broker without a cluster, whose imported metadata may still name other replicas.
	standalone bool
}

// Replicated reports whether the partition has replicas on several brokers.
func (l *Leadership) Replicated() bool { return len(l.Replicas) > 1 && !l.standalone }

// Active reports whether the local replica leads or follows.
func (l *Leadership) Active() bool { return l.IsLeader || l.Follower != nil }

// servesLike reports whether requests have the same results under both leaderships.
func (l *Leadership) servesLike(o *Leadership) bool {
	return l.IsLeader == o.IsLeader && l.Leader == o.Leader && l.Epoch == o.Epoch && l.Follower == o.Follower &&
		slices.Equal(l.Replicas, o.Replicas) && slices.Equal(l.ISR, o.ISR) && slices.Equal(l.Adding, o.Adding)
}

func (l *Leadership) state() isr.State {
	return isr.State{LeaderEpoch: l.Epoch, PartitionEpoch: l.PartitionEpoch, Replicas: l.Replicas, ISR: l.ISR}
}

// PartitionMetadata is how clients see a partition.
type PartitionMetadata struct {
	Leader, Epoch          int32
	Replicas, ISR, Offline []int32
	Err                    error // LEADER_NOT_AVAILABLE
}

// Metadata returns what clients are told about the partition, given the live brokers.
func (p *Partition) Metadata(v *cluster.Snapshot) PartitionMetadata {
	l := p.Leadership()
	s := PartitionMetadata{Leader: l.Leader, Epoch: l.Epoch, Replicas: l.Replicas, ISR: l.ISR, Offline: []int32{}}
	for _, id := range l.Replicas {
		if !v.IsLive(id) || slices.Contains(l.Offline, id) || id == v.Self && p.Log == nil {
			s.Offline = append(s.Offline, id)
		}
	}
	if l.Leader == NoLeader || slices.Contains(s.Offline, l.Leader) {
		s.Leader, s.Err = NoLeader, kerr.LeaderNotAvailable
		if l.IsLeader {
			s.ISR = []int32{}
		}
	}
	// A log that fails while in use keeps its leader, so that consumers can still read what was synced.
	if p.Log != nil && p.Log.Err() != nil && !slices.Contains(s.Offline, v.Self) {
		s.Offline = append(s.Offline, v.Self)
	}
	return s
}

// Leadership returns the controller's latest decision, which must not be modified.
func (p *Partition) Leadership() *Leadership { return p.leadership.Load() }
