package node

import (
	"context"
	"time"

	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/quorum/rpc"
)

// slowHandoverInterval is the least time between two attempts, because the quorum takes no writes during one.
const slowHandoverInterval = time.Minute

// slowsQuorum reports whether this leader's disk lags, and the other voters could elect a successor without waiting
// for it. Every change of the metadata waits for the leader's disk, but not for that of one follower.
func (n *Node) slowsQuorum(servers map[rpc.Member]*health, status Status) bool {
	if n.config.Disks.Report().Cause != diskwatch.Lagging {
		return false
	}
	var voters, sound int
	for _, p := range status.Servers {
		if !p.Voter {
			continue
		}
		voters++
		if p.Member != n.Self() && p.Err == nil && servers[p.Member].verdict(p) == "" {
			sound++
		}
	}
	return sound > voters/2
}

// handOverFromSlowDisk allows for three slow writes: the one in progress, the barrier and the new term.
func (n *Node) handOverFromSlowDisk(ctx context.Context) error {
	n.logger.Warn("handing over the quorum's leadership, because this node has a slow disk")
	return n.transferWithin(ctx, 3*n.log.limit, n.hasSession)
}
