package dialing

import (
	"fmt"
	"log/slog"

	"gregor/broker/internal/core/loglimit"
	"gregor/internal/sockerr"
)

// Membership is the cluster to whose nodes a broker connects.
type Membership struct {
	ClusterID string
	Logger    *slog.Logger

	refusals loglimit.Limiter
}

// Peer is the node that a connection is meant to reach.
type Peer struct {
	*Membership
	NodeID int32
}

// SetMembership names the cluster for Expect.
func (p *Pool[C]) SetMembership(m *Membership) { p.membership.Store(m) }

// Expect returns a node of the pool's cluster, for peers.Dialer.Dial. It returns nil if the pool is nil or belongs to
// no cluster.
func (p *Pool[C]) Expect(nodeID int32) *Peer {
	if p == nil || p.membership.Load() == nil {
		return nil
	}
	return &Peer{p.membership.Load(), nodeID}
}

// Refuse logs and returns the error for another broker at the peer's address. The error matches ECONNREFUSED, because
// it means the same to a caller: the peer does not listen there, and has received nothing.
func (p *Peer) Refuse(address, evidence string) error {
	err := otherNodeError(fmt.Sprintf("the broker at %s is not node %d of cluster %s (%s); if this lasts, check that "+
		"node's advertised.listeners and DNS", address, p.NodeID, p.ClusterID, evidence))
	if p.refusals.Allow() {
		p.Logger.Warn("another broker has the address of a node, so no request is sent there", "error", err)
	}
	return err
}

type otherNodeError string

func (e otherNodeError) Error() string        { return string(e) }
func (e otherNodeError) Is(target error) bool { return target == sockerr.Refused }
