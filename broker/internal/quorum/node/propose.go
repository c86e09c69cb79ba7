package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/state"
	"gregor/internal/limits/backoff"
)

// propose hands an entry to the leader until applied reports true. The entry must be harmless to repeat.
func (n *Node) propose(ctx context.Context, entry []byte, applied func() bool) error {
	// A slow network gets a second for each MiB.
	patience := 2*n.config.ElectionTimeout + time.Duration(len(entry)>>10)*time.Millisecond
	var lastErr error
	for ctx.Err() == nil {
		leadership := n.currentLeadership()
		// A leader seldom drops an entry that it has taken, and early repeats would burden a slow disk.
		pause := n.callTimeout() / 2
		if _, err := n.callLeaderOnce(ctx, leadership, patience, rpc.Propose, entry); err != nil {
			pause = n.retryPause()
			if ctx.Err() == nil {
				lastErr = err
			}
		}
		waiting, cancel := bound(ctx, leadership, pause)
		err := n.await(waiting, applied)
		cancel()
		if err == nil {
			return nil
		}
	}
	return n.explain(ctx.Err(), lastErr)
}

func (n *Node) retryPause() time.Duration { return n.config.ElectionTimeout / 10 }

// await waits until a condition on the local state holds.
func (n *Node) await(ctx context.Context, holds func() bool) error {
	for {
		changed := n.machine.Changed()
		if holds() {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// servePropose responds as soon as raft has taken the entry. The sender finds the outcome in its own state.
func (n *Node) servePropose(_ context.Context, m rpc.Message) ([]byte, error) {
	if !n.takesEntries() {
		return nil, rpc.ErrNotLeader
	}
	if !n.isMember(m.From) {
		return nil, fmt.Errorf("%w: node %d with directory %q is not a member of the quorum",
			rpc.ErrRejected, m.From.Node, m.From.Directory)
	}
	if err := state.Check(m.Body); err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrRejected, err)
	}
	// Only waiting for the future would tell whether it has timed out, and that may never return after a shutdown.
	start, limit := time.Now(), 2*n.config.ElectionTimeout
	if n.raft.Apply(m.Body, limit); time.Since(start) >= limit {
		return nil, errors.New("it is waiting for its disk")
	}
	return nil, nil
}

// CallLeader sends a message to the leader, which may be this node. It repeats the message after every error but
// rpc.ErrRejected, for as long as Multi would wait.
func (n *Node) CallLeader(ctx context.Context, kind rpc.Kind, body []byte) ([]byte, error) {
	ctx, cancel := bound(ctx, n.ctx, n.callTimeout())
	defer cancel()
	var lastErr error
	for ctx.Err() == nil {
		response, err := n.callLeaderOnce(ctx, n.currentLeadership(), n.callTimeout()/2, kind, body)
		if err == nil || errors.Is(err, rpc.ErrRejected) {
			return response, err
		}
		if ctx.Err() == nil {
			lastErr = err
		}
		_ = backoff.Sleep(ctx, n.retryPause())
	}
	return nil, n.explain(ctx.Err(), lastErr)
}

// callLeaderOnce makes one attempt, which ends early if leadership does.
func (n *Node) callLeaderOnce(
	ctx, leadership context.Context, limit time.Duration, kind rpc.Kind, body []byte,
) ([]byte, error) {
	leader, known := n.Leader()
	if !known {
		return nil, errNoLeader
	}
	ctx, cancel := bound(ctx, leadership, limit)
	defer cancel()
	m := rpc.Message{Kind: kind, Quorum: n.Quorum(), From: n.Self(), To: leader.Member, Body: body}
	if leader.Member == n.Self() {
		return n.config.Mux.Serve(ctx, m)
	}
	return n.config.Network.Call(ctx, leader.Address, m)
}
