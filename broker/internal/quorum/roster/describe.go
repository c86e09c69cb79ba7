package roster

import (
	"context"
	"time"

	"gregor/broker/internal/quorum/rpc"
)

// describeTimeout is how long Describe waits for the leader before it settles for what this node knows.
const describeTimeout = 2 * time.Second

// Status describes a quorum.
type Status struct {
	Quorum            rpc.Quorum
	Leader            int32 // -1 if there is none
	Term, CommitIndex uint64
	Members           []MemberStatus // by node id

	racks racks // set only by Local
}

// MemberStatus describes a member. All but Server is known only to the leader.
type MemberStatus struct {
	rpc.Server
	MatchIndex uint64
	// Silence is the time since the member last answered, and Lag since it last had the whole log. They are negative
	// if that has not happened under this leader. They are not times, because the clocks of the nodes may differ.
	Silence, Lag time.Duration
	Healthy      bool
}

// Describe returns the leader's view. If no leader answers, it returns this node's, in which Leader is -1.
func (r *Roster) Describe(ctx context.Context) (Status, error) {
	if _, ok := r.node.Leader(); ok {
		limited, cancel := context.WithTimeout(ctx, describeTimeout)
		defer cancel()
		if status, err := call[Status](limited, r.node.CallLeader, rpc.Describe, struct{}{}); err == nil {
			return status, nil
		}
	}
	status := r.Local()
	status.Leader = -1
	return status, ctx.Err()
}

// Local returns this node's view. It does not block.
func (r *Roster) Local() Status {
	s, now := r.node.Status(), time.Now()
	status := Status{Quorum: r.node.Quorum(), Leader: -1, Term: s.Term, CommitIndex: s.CommitIndex}
	if s.Leader != (rpc.Member{}) {
		status.Leader = s.Leader.Node
	}
	status.racks, _ = readRacks(context.Background(), r.node) // from memory; it fails only after the node has stopped
	since := func(t time.Time) time.Duration {
		if t.IsZero() {
			return -1
		}
		return max(now.Sub(t), 0)
	}
	for _, p := range s.Servers {
		status.Members = append(status.Members, MemberStatus{
			Server: p.Server, MatchIndex: p.Match, Healthy: isHealthy(p, now),
			Silence: since(p.LastContact), Lag: since(p.LastCaughtUp),
		})
	}
	return status
}

func (r *Roster) serveDescribe(context.Context, struct{}) (Status, error) {
	if !r.node.IsLeader() {
		return Status{}, rpc.ErrNotLeader
	}
	return r.Local(), nil
}

// NodeIDs returns a function that lists the members in the status. Without a quorum, status is nil and there are none.
func NodeIDs(status func() Status) func() []int32 {
	return func() (ids []int32) {
		if status != nil {
			for _, m := range status().Members {
				ids = append(ids, m.Node)
			}
		}
		return ids
	}
}
