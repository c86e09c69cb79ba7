package isr

import (
	"errors"
	"math"
	"slices"
	"time"

	"gregor/internal/invariants"
)

// NoLimit is the limit of the high watermark when no follower has to confirm records.
const NoLimit = math.MaxInt64

// Unknown is the offset of a follower that has not fetched yet, and the broker epoch of one that sends none.
const Unknown = -1

// Reasons why a fetch is not taken as a claim.
var (
	ErrOldEpoch   = errors.New("the fetch was made under an older leader epoch")
	ErrNewEpoch   = errors.New("the fetch was made under a newer leader epoch")
	ErrNotReplica = errors.New("the broker is not a follower of the partition")
	ErrOldBroker  = errors.New("the fetch comes from an earlier registration of the broker")
	ErrBeyondEnd  = errors.New("the fetch offset is beyond the leader's log end")
)

// State is a partition's state as the metadata has stored it.
type State struct {
	LeaderEpoch int32
	// PartitionEpoch is the version of the stored state. It grows with every change.
	PartitionEpoch int32
	Replicas, ISR  []int32
}

// Health is what the leader knows of another broker.
type Health int8

// The values of Health.
const (
	Healthy      Health = iota
	Suspected           // it does not answer heartbeats
	Unregistered        // the controller does not list it
	Stalled             // it reports that it cannot store records
	Recovering          // its disk has just had a fault
	Slow                // its disk is far slower or less steady than its peers', or it keeps pausing
)

// Conditions are the inputs of a decision that a Leader does not keep.
type Conditions struct {
	Now time.Time
	// End and HighWatermark are those of the leader's log.
	End, HighWatermark int64
	// MinISR is min.insync.replicas, at most the number of replicas.
	MinISR int
	// MaxLag is replica.lag.time.max.ms.
	MaxLag time.Duration
	Health func(broker int32) Health
	// Paused, which may be nil, returns for how long the leader's own process has stood still since a time.
	Paused func(since time.Time) time.Duration
}

// Fetch is a follower's request for records, and thereby its claim to have all below Offset.
type Fetch struct {
	Replica     int32
	BrokerEpoch int64 // Unknown before Fetch v15
	LeaderEpoch int32
	Offset      int64
	LogStart    int64
}

// Follower is what a leader knows of one follower.
type Follower struct {
	ID int32
	// End and LogStart are those of its last fetch, or Unknown.
	End, LogStart int64
	InSync        bool
	// CaughtUp is the last time at which the leader had no record that the follower now has.
	CaughtUp time.Time
}

type follower struct {
	Follower
	brokerEpoch int64
	fetchedAt   time.Time
	copiedAt    time.Time // when End has last grown
	// goal is the leader's log end at the time goalAt. It stays until the follower has reached it.
	goal   int64
	goalAt time.Time
	// retryAt is when the follower may be proposed again, after the controller has refused it.
	retryAt time.Time
	// standing is not nil while a fetch session repeats the last claim.
	standing StandingClaim
}

// Leader tracks the followers of a partition during one leadership, which may span several leader epochs.
type Leader struct {
	self      int32
	state     State
	start     int64 // the log end at the election
	followers []follower
	proposal  *Proposal // not nil while its outcome is unknown
}

// NewLeader returns the state of a broker that has just been elected, with its log ending at end.
func NewLeader(self int32, s State, end int64, now time.Time) *Leader {
	l := &Leader{self: self, start: end}
	l.adopt(s, true, now)
	return l
}

// Update applies a state that names the same leader. It ignores one that is older than what it knows, and reports
// whether it has applied s.
func (l *Leader) Update(s State, now time.Time) bool {
	newEpoch := s.LeaderEpoch > l.state.LeaderEpoch
	if !newEpoch && (s.LeaderEpoch < l.state.LeaderEpoch || s.PartitionEpoch < l.state.PartitionEpoch) {
		return false
	}
	if l.proposal != nil && (newEpoch || s.PartitionEpoch > l.state.PartitionEpoch) {
		l.endProposal(now) // it is stored now, or never will be
	}
	if invariants.Enabled {
		defer l.assertAdopted(l.state)
	}
	l.adopt(s, newEpoch, now)
	return true
}

// adopt makes s the state. Claims end with their epoch: the controller may have skipped an epoch in what it told this
// broker, and followers may have truncated under that epoch's leader.
func (l *Leader) adopt(s State, newEpoch bool, now time.Time) {
	followers := make([]follower, 0, len(s.Replicas))
	for _, id := range s.Replicas {
		if id == l.self {
			continue
		}
		f := follower{Follower: Follower{ID: id, End: Unknown, LogStart: Unknown}, brokerEpoch: Unknown}
		f.InSync = slices.Contains(s.ISR, id)
		switch known := l.find(id); {
		case known != nil && !newEpoch && (f.InSync || !known.InSync):
			known.InSync = f.InSync
			f = *known
		case f.InSync:
			f.CaughtUp = now
		}
		followers = append(followers, f)
	}
	l.state, l.followers = s, followers
}

func (l *Leader) find(id int32) *follower {
	for i := range l.followers {
		if l.followers[i].ID == id {
			return &l.followers[i]
		}
	}
	return nil
}

// Fetched records the claim of a fetch that does not diverge from the leader's log, which ends at end.
func (l *Leader) Fetched(claim Fetch, end int64, now time.Time) error {
	f := l.find(claim.Replica)
	switch {
	case claim.LeaderEpoch < l.state.LeaderEpoch:
		return ErrOldEpoch
	case claim.LeaderEpoch > l.state.LeaderEpoch:
		return ErrNewEpoch
	case f == nil:
		return ErrNotReplica
	case claim.BrokerEpoch != Unknown && claim.BrokerEpoch < f.brokerEpoch:
		return ErrOldBroker
	case claim.Offset > end:
		return ErrBeyondEnd
	}
	f.endStandingClaim()
	// Under constant load a follower never reaches the end. Kafka allows it to trail by one fetch, but pipelined
	// produce requests keep this leader several ahead of a follower that is only moments behind.
	if claim.Offset >= f.goal {
		if f.goalAt.After(f.CaughtUp) {
			f.CaughtUp = f.goalAt
		}
		f.goal, f.goalAt = end, now
	}
	if claim.Offset == end {
		f.CaughtUp = now
	}
	if f.End != Unknown && claim.Offset > f.End {
		f.copiedAt = now
	}
	f.End, f.LogStart, f.brokerEpoch, f.fetchedAt = claim.Offset, claim.LogStart, claim.BrokerEpoch, now
	return nil
}

// Idle reports whether the claim repeats that of a member of the ISR which has the whole log, up to end. It is a sign of
// life for Fetched, but no reason to call Limit or Propose.
func (l *Leader) Idle(claim Fetch, end int64) bool {
	f := l.find(claim.Replica)
	return f != nil && f.InSync && f.End == end && claim.Offset == end
}

// Limit returns the offset that the high watermark must not pass. It may be below the high watermark, which then stays.
// The leader's own log bounds the high watermark too, by what it has synced.
func (l *Leader) Limit(c Conditions) int64 {
	l.applyStandingClaims()
	limit, inSync := int64(NoLimit), 1
	for i := range l.followers {
		f := &l.followers[i]
		if f.InSync {
			inSync++
		}
		if f.InSync || l.proposal != nil && slices.Contains(l.proposal.ISR, f.ID) || l.aboutToJoin(f, c) {
			limit = min(limit, max(f.End, 0))
		}
	}
	if inSync < c.MinISR {
		limit = 0
	}
	if invariants.Enabled {
		l.assertLimit(limit, c.MinISR)
	}
	return limit
}

// Start returns the end of the leader's log at its election. A high watermark below it may be lower than one that
// consumers have seen (KIP-207).
func (l *Leader) Start() int64 { return l.start }

// Followers returns a copy of what is known of each follower.
func (l *Leader) Followers() []Follower {
	l.applyStandingClaims()
	all := make([]Follower, len(l.followers))
	for i := range all {
		all[i] = l.followers[i].Follower
	}
	return all
}

// FollowedSince reports whether every follower in the ISR has fetched at or after t, and so had no other leader then.
func (l *Leader) FollowedSince(t time.Time) bool {
	l.applyStandingClaims()
	for i := range l.followers {
		if f := &l.followers[i]; f.InSync && f.fetchedAt.Before(t) {
			return false
		}
	}
	return true
}

// LowWatermark returns the smallest log start among the leader, whose log starts at start, and the followers that are
// alive or could be elected. While the ISR is below its minimum, that may be any of them.
func (l *Leader) LowWatermark(start int64, c Conditions) int64 {
	l.applyStandingClaims()
	for i := range l.followers {
		if f := &l.followers[i]; f.InSync || len(l.state.ISR) < c.MinISR || !f.gone(c) {
			start = min(start, f.LogStart)
		}
	}
	return start
}

// Cut notes that the leader of a mirror has removed its uncommitted records from end on. The claims of the followers
// end with the leader epoch, before which the leader appends nothing.
func (l *Leader) Cut(end int64) { l.start = min(l.start, end) }
