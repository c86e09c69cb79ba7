package node

import (
	"context"
	"errors"
	"time"

	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/state"
	"gregor/internal/limits/backoff"
)

// WaitReady waits until the node has a session. It has then applied all that was committed before it started. If ctx
// ends first, the error says what is missing.
func (n *Node) WaitReady(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(n.ctx, cancel)()
	if _, err := n.awaitSession(ctx); err != nil {
		return n.explain(err, nil)
	}
	return nil
}

// Expired implements metatree.Tree.
func (n *Node) Expired() <-chan struct{} {
	n.checkSession() // a watch may have told the caller of the session's end already
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.expired
}

// Reconnected is closed when a leader is next elected or found. A new leader gives each session its full timeout.
func (n *Node) Reconnected() <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.reconnected
}

// SessionTimeout implements metatree.Tree.
func (n *Node) SessionTimeout() time.Duration { return n.config.SessionTimeout }

// HasSession reports whether a node has a session according to the local state.
func (n *Node) HasSession(id int32) bool {
	_, alive := n.machine.SessionOf(id)
	return alive
}

// EndSession ends the session of a node, if it has one. A node that runs then begins another.
func (n *Node) EndSession(ctx context.Context, id int32) error {
	session, alive := n.machine.SessionOf(id)
	if !alive {
		return nil
	}
	ctx, cancel := bound(ctx, n.ctx, n.callTimeout())
	defer cancel()
	return n.propose(ctx, state.EndSession(session.ID), func() bool {
		current, _ := n.machine.SessionOf(id)
		return current.ID != session.ID
	})
}

// currentSession returns the id of this node's session according to the local state, or 0.
func (n *Node) currentSession() uint64 {
	if s, ok := n.machine.SessionOf(n.Self().Node); ok && s.Incarnation == n.incarnation {
		return s.ID
	}
	return 0
}

func (n *Node) awaitSession(ctx context.Context) (session uint64, err error) {
	if err := errors.Join(n.Err(), ctx.Err()); err != nil {
		return 0, err
	}
	err = n.await(ctx, func() bool {
		session = n.currentSession()
		return session != 0
	})
	return session, err
}

// checkSession closes the channel of Expired if the session has ended.
func (n *Node) checkSession() {
	n.mu.Lock()
	defer n.mu.Unlock()
	current := n.currentSession()
	if n.session != 0 && n.session != current && !n.leaving.Load() {
		close(n.expired)
		n.expired = make(chan struct{})
	}
	n.session = current
}

// keepSession begins a session whenever the node has none.
func (n *Node) keepSession() {
	begin := state.BeginSession(n.Self(), n.incarnation)
	for n.ctx.Err() == nil && !n.leaving.Load() {
		if n.propose(n.ctx, begin, func() bool { return n.currentSession() != 0 || n.leaving.Load() }) != nil {
			return
		}
		if n.await(n.ctx, func() bool { return n.currentSession() == 0 }) == nil {
			n.awaitHeard()
		}
	}
}

// awaitHeard waits until a heartbeat reaches the leader. While only small messages pass, a new session would end again.
func (n *Node) awaitHeard() {
	for n.sendHeartbeat() != nil && backoff.Sleep(n.ctx, n.retryPause()) == nil {
	}
}

func (n *Node) sendHeartbeat() error {
	_, err := n.callLeaderOnce(n.ctx, n.currentLeadership(), n.config.SessionTimeout/3, rpc.Heartbeat, nil)
	return err
}

// endOwnSession saves the others from waiting for the session timeout.
func (n *Node) endOwnSession() {
	session := n.currentSession()
	if session == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(n.ctx, 2*n.config.ElectionTimeout)
	defer cancel()
	ended := func() bool { return n.currentSession() != session || n.majorityIsGone() }
	if err := n.propose(ctx, state.EndSession(session), ended); err != nil {
		n.logger.Debug("the session is left to expire", "error", err)
	}
}

// majorityIsGone reports whether too many voters have stopped for anything to be committed.
func (n *Node) majorityIsGone() bool {
	var voters, left int
	for _, s := range n.Status().Servers {
		if s.Voter {
			voters++
			if !s.Gone() {
				left++
			}
		}
	}
	return left <= voters/2
}

// sendHeartbeats tells the leader that this node is alive and can call it.
func (n *Node) sendHeartbeats() {
	ticker := time.NewTicker(n.config.SessionTimeout / 8)
	defer ticker.Stop()
	for {
		select {
		case <-n.ctx.Done():
			return
		case <-ticker.C:
		}
		// A failure needs no action here: the leader ends the session, or there is an election.
		_ = n.sendHeartbeat()
	}
}

func (n *Node) serveHeartbeat(_ context.Context, m rpc.Message) ([]byte, error) {
	if !n.IsLeader() {
		return nil, rpc.ErrNotLeader
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.heard[m.From] = true
	return nil, nil
}
