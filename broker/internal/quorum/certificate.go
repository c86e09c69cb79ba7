package quorum

import (
	"context"
	"slices"
	"time"

	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/limits/backoff"
)

const (
	expiryInterval   = time.Second
	handshakeTimeout = 2 * time.Second
)

// resignWhileExpired hands over the leadership whenever this node leads with an expired certificate. Its open
// connections would keep it the leader, and no node that restarts could call it.
func (n *Node) resignWhileExpired(ctx context.Context) {
	var limit loglimit.Limiter
	for backoff.Sleep(ctx, expiryInterval) == nil {
		if !n.Node.IsLeader() || time.Now().Before(n.config.Gate.Listeners.CertificateExpiry()) {
			continue
		}
		successors := n.majorityWithCertificates(ctx)
		if successors == nil {
			continue
		}
		if limit.Allow() {
			n.config.Logger.Warn("handing over the quorum's leadership, because this node's certificate has expired")
		}
		eligible := func(s rpc.Server) bool { return slices.Contains(successors, s) }
		_ = n.Node.TransferLeadershipTo(ctx, eligible) // the next round tries again
	}
}

// majorityWithCertificates returns the other voters that have a valid certificate, or nil unless they are a majority.
// Without one, the connections that are open are all that keeps the quorum working.
func (n *Node) majorityWithCertificates(ctx context.Context) (valid []rpc.Server) {
	voters := slices.DeleteFunc(n.Node.Servers(), func(s rpc.Server) bool { return !s.Voter })
	for _, s := range voters {
		handshake, cancel := context.WithTimeout(ctx, handshakeTimeout)
		if s.Member != n.Node.Self() && n.config.Gate.Listeners.HasValidCertificate(handshake, s.Address) {
			valid = append(valid, s)
		}
		cancel()
	}
	if len(valid) <= len(voters)/2 {
		return nil
	}
	return valid
}
