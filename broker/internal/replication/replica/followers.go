package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/replication/isr"
	"gregor/log"
)

// MinISR returns min.insync.replicas, at most the replication factor. Replicas that a reassignment is still adding do
// not count, or raising the factor would stop producers until they have caught up.
func (p *Partition) MinISR() int { return p.minISR(p.Leadership()) }

func (p *Partition) minISR(l *Leadership) int {
	if !l.Replicated() {
		return 1
	}
	return max(1, min(int(p.Topic.Config().MinInsyncReplicas), len(l.Replicas)-len(l.Adding)))
}

// CheckMinISR returns NOT_ENOUGH_REPLICAS if a write with acks=all cannot be committed now.
func (p *Partition) CheckMinISR() error { return p.checkMinISR(kerr.NotEnoughReplicas) }

func (p *Partition) checkMinISR(code *kerr.Error) error {
	l := p.Leadership()
	if want := p.minISR(l); l.Replicated() && len(l.ISR) < want {
		return fmt.Errorf("partition %s has only %v of its replicas %v in sync, and min.insync.replicas is %d; "+
			"bring the other brokers back, or lower min.insync.replicas: %w", p.ID(), l.ISR, l.Replicas, want, code)
	}
	return nil
}

// Committed reports whether a write is on all in-sync replicas. An error means that waiting for it is of no use; the
// records may still be committed later. The log wakes its waiters when the result changes.
func (p *Partition) Committed(a log.Appended) (bool, error) {
	switch committed, err := p.Log.Committed(a); {
	case committed:
		return true, nil
	case errors.Is(err, log.ErrNotLeader):
		return false, fmt.Errorf("partition %s got another leader before offset %d was committed: %w",
			p.ID(), a.LastOffset, kerr.NotLeaderForPartition)
	case err != nil:
		return false, err
	}
	return false, p.checkMinISR(kerr.NotEnoughReplicasAfterAppend)
}

// NoteFetch takes a follower's fetch as its claim to have all records below the fetch offset. The caller has checked,
// under f.LeaderEpoch, that the follower's log does not diverge. One request names many partitions, so the caller
// reads the clock.
func (p *Partition) NoteFetch(f isr.Fetch, now time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.CheckLeader(); err != nil {
		return err
	}
	if p.followers == nil {
		return p.claimError(f, isr.ErrNotReplica)
	}
	claim := f // the error depends on whether f has an epoch
	if f.LeaderEpoch == NoEpoch {
		claim.LeaderEpoch = p.LeaderEpoch()
	}
	end := p.Log.EndOffset()
	idle := p.followers.Idle(claim, end)
	if err := p.followers.Fetched(claim, end, now); err != nil {
		return p.claimError(f, err)
	}
	if !idle {
		p.evaluate(p.conditions())
	}
	return nil
}

// KeepClaim lets a fetch session repeat the claim that it has just made through NoteFetch. It reports false unless that
// is still the last claim of a member of the ISR which has the whole log. The methods of s are called with mu held.
func (p *Partition) KeepClaim(f isr.Fetch, s isr.StandingClaim) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.followers != nil && p.followers.Stand(f, p.Log.EndOffset(), s)
}

func (p *Partition) claimError(f isr.Fetch, err error) error {
	code := kerr.NotLeaderForPartition
	switch {
	case errors.Is(err, isr.ErrOldEpoch):
		code = kerr.FencedLeaderEpoch
	case errors.Is(err, isr.ErrNewEpoch), errors.Is(err, isr.ErrNotReplica) && f.LeaderEpoch != NoEpoch:
		code = kerr.UnknownLeaderEpoch // the follower may have heard of a reassignment first
	case errors.Is(err, isr.ErrBeyondEnd):
		code = kerr.OffsetOutOfRange
	}
	return fmt.Errorf("partition %s, replica %d: %w: %w", p.ID(), f.Replica, err, code)
}

// Followers returns what the leader knows of the other replicas, or nil on any other broker.
func (p *Partition) Followers() []isr.Follower {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.followers == nil {
		return nil
	}
	return p.followers.Followers()
}

// FollowedSince is isr.Leader.FollowedSince. It is true on a broker that leads no followers.
func (p *Partition) FollowedSince(t time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.followers == nil || p.followers.FollowedSince(t)
}

// CanCommit is isr.Leader.CanCommit. It is true on a broker that leads no followers.
func (p *Partition) CanCommit() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.followers == nil || p.followers.CanCommit(p.conditions())
}

// EpochStart returns the end of the log when this broker became the leader of a replicated partition, otherwise 0. In a
// mirror it is at most the held offset, which no earlier leader has passed.
func (p *Partition) EpochStart() int64 {
	if start := p.endAtElection(); start > 0 {
		return min(start, p.Log.HeldAt())
	}
	return 0
}

func (p *Partition) endAtElection() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.followers == nil {
		return 0
	}
	return p.followers.Start()
}

// LowWatermark returns the smallest log start among the replicas that are alive or could be elected.
func (p *Partition) LowWatermark() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.followers == nil {
		return p.Log.StartOffset()
	}
	return p.followers.LowWatermark(p.Log.StartOffset(), p.conditions())
}

func (p *Partition) conditions() isr.Conditions {
	return isr.Conditions{
		Now:    time.Now(),
		End:    p.Log.EndOffset(),
		MinISR: p.MinISR(),
		MaxLag: p.manager.settings().Replication.LagTimeMax,
		Health: p.manager.peers.Health,
		Paused: p.manager.peers.Paused,
	}
}

// evaluate follows an event: it applies the rules, and asks for a later check. The caller holds mu.
func (p *Partition) evaluate(c isr.Conditions) {
	p.applyRules(c)
	p.check.Wake()
}

// applyRules moves the high watermark and proposes a change of the ISR if one is due. The caller holds mu.
func (p *Partition) applyRules(c isr.Conditions) {
	p.Log.LimitHighWatermark(p.limit(c))
	c.HighWatermark = p.Log.ReplicatedEnd()
	if p.followers.Propose(c) {
		p.manager.peers.Propose(p)
	}
}
