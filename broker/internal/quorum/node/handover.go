package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/rpc"
)

// catchUpPoll is how often a leader looks whether its successor has the whole log.
const catchUpPoll = 5 * time.Millisecond

// TransferLeadership makes the most up-to-date voter stand for election, and returns when this node has stepped down.
//
// It does not use raft's LeadershipTransfer. A second call of that for a peer that has stopped responding can block for
// good, and the node then rejects all writes whenever it leads.
func (n *Node) TransferLeadership(ctx context.Context) error {
	return n.TransferLeadershipTo(ctx, n.hasSession)
}

// TransferLeadershipTo is TransferLeadership to one of the eligible voters. It needs no session, which a node cannot
// begin while it cannot call this leader.
func (n *Node) TransferLeadershipTo(ctx context.Context, eligible func(rpc.Server) bool) error {
	return n.transferWithin(ctx, n.config.ElectionTimeout, eligible)
}

// hasSession is false for a node that is stopping, although that still responds.
func (n *Node) hasSession(s rpc.Server) bool {
	_, alive := n.machine.SessionOf(s.Node)
	return alive
}

func (n *Node) transferWithin(ctx context.Context, limit time.Duration, eligible func(rpc.Server) bool) error {
	leadership := n.currentLeadership()
	if !n.IsLeader() || n.handingOver.Swap(true) {
		return rpc.ErrNotLeader
	}
	defer n.handingOver.Store(false)
	ctx, cancel := bound(ctx, leadership, limit)
	defer cancel()
	// The barrier waits for the entries that raft has taken and not yet appended.
	if err := n.awaitFuture(ctx, func() raft.Future { return n.raft.Barrier(limit) }); err != nil {
		return err
	}
	successor, err := n.awaitSuccessor(ctx, eligible)
	if err != nil {
		return err
	}
	req := raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}
	err = n.transport.TimeoutNow(
		serverID(successor.Member), raft.ServerAddress(successor.Address), &req, new(raft.TimeoutNowResponse))
	if err != nil {
		return fmt.Errorf("handing the quorum's leadership to node %d: %w", successor.Node, err)
	}
	if <-ctx.Done(); n.IsLeader() && leadership.Err() == nil {
		return fmt.Errorf("node %d has not taken over the quorum's leadership in time", successor.Node)
	}
	return nil
}

// awaitSuccessor waits until a healthy voter has the whole log.
func (n *Node) awaitSuccessor(ctx context.Context, eligible func(rpc.Server) bool) (rpc.Server, error) {
	for {
		status, candidates := n.Status(), 0
		for _, p := range status.Servers {
			if !eligible(p.Server) || !p.Voter || p.Member == n.Self() || p.Err != nil {
				continue
			}
			if p.Match == status.LastIndex {
				return p.Server, nil
			}
			candidates++
		}
		if candidates == 0 || ctx.Err() != nil {
			return rpc.Server{}, errors.New("no other voter is ready to take over the quorum's leadership")
		}
		<-time.After(catchUpPoll)
	}
}

// takesEntries reports whether this node leads and may append to the log. A successor must not fall behind it.
func (n *Node) takesEntries() bool { return n.IsLeader() && !n.handingOver.Load() }

// resign hands over the leadership, and stays for the election because this node's vote may be needed.
func (n *Node) resign() {
	ctx, cancel := context.WithTimeout(n.ctx, 2*n.config.ElectionTimeout)
	defer cancel()
	if n.TransferLeadership(ctx) != nil {
		return
	}
	for ctx.Err() == nil {
		changed := n.Changed()
		if leader, known := n.Leader(); known && leader.Member != n.Self() {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}
