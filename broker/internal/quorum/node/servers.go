package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/rpc"
)

// AddNonvoter adds a server that gets the log but has no vote. For a member it only updates the address.
//
// Like the other changes of the configuration, it returns when the change is committed, and fails with
// rpc.ErrNotLeader unless this node leads. After an error the change may still be made.
func (n *Node) AddNonvoter(ctx context.Context, m rpc.Member, address string) error {
	return n.reconfigure(ctx, func() raft.Future {
		return n.raft.AddNonvoter(serverID(m), raft.ServerAddress(address), 0, n.callTimeout())
	})
}

// AddVoter adds a server with a vote, or gives one to a member.
func (n *Node) AddVoter(ctx context.Context, m rpc.Member, address string) error {
	return n.reconfigure(ctx, func() raft.Future {
		return n.raft.AddVoter(serverID(m), raft.ServerAddress(address), 0, n.callTimeout())
	})
}

// DemoteVoter takes the vote from a member.
func (n *Node) DemoteVoter(ctx context.Context, m rpc.Member) error {
	return n.reconfigure(ctx, func() raft.Future { return n.raft.DemoteVoter(serverID(m), 0, n.callTimeout()) })
}

// RemoveServer removes a member. Its session ends soon after.
func (n *Node) RemoveServer(ctx context.Context, m rpc.Member) error {
	return n.reconfigure(ctx, func() raft.Future { return n.raft.RemoveServer(serverID(m), 0, n.callTimeout()) })
}

func (n *Node) reconfigure(ctx context.Context, change func() raft.Future) error {
	if !n.takesEntries() {
		return rpc.ErrNotLeader
	}
	return n.awaitFuture(ctx, change)
}

// awaitFuture runs an operation of raft's leader. Raft's futures know no context, so it waits in a goroutine.
func (n *Node) awaitFuture(ctx context.Context, operation func() raft.Future) error {
	if !n.beginFuture() {
		return rpc.ErrNotLeader
	}
	done := make(chan error, 1)
	go func() {
		defer n.endFuture()
		done <- operation().Error()
	}()
	ctx, cancel := bound(ctx, n.ctx, n.callTimeout())
	defer cancel()
	select {
	case <-ctx.Done():
		return n.explain(ctx.Err(), nil)
	case err := <-done:
		if errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipLost) || errors.Is(err, raft.ErrRaftShutdown) {
			return fmt.Errorf("%w: %v", rpc.ErrNotLeader, err)
		}
		return err
	}
}

func (n *Node) beginFuture() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil {
		return false
	}
	n.futures++
	return true
}

func (n *Node) endFuture() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.futures--
	notify(n.futureDone)
}

// drainFutures lets the goroutines of awaitFuture end before raft shuts down, after which it may never answer them.
// A leader without its transport steps down within an election timeout, and answers them all.
func (n *Node) drainFutures() {
	limit := time.After(3 * n.config.ElectionTimeout)
	for {
		n.mu.Lock()
		futures := n.futures
		n.mu.Unlock()
		if futures == 0 {
			return
		}
		select {
		case <-n.futureDone:
		case <-limit:
			return
		}
	}
}
