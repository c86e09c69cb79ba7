package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/quorum/state"
	"gregor/internal/meta"
)

var _ metatree.Tree = (*Node)(nil)

// Get implements meta.Tree.
func (n *Node) Get(ctx context.Context, path string) ([]byte, int32, error) {
	return n.machine.Get(ctx, path)
}

// Children implements meta.Tree.
func (n *Node) Children(ctx context.Context, path string) ([]string, error) {
	return n.machine.Children(ctx, path)
}

// List implements metatree.Lister.
func (n *Node) List(ctx context.Context, path string) (metatree.Listing, error) {
	return n.machine.List(ctx, path)
}

// Born implements meta.Tree. It is the index of the entry that created the node.
func (n *Node) Born(ctx context.Context, path string) (int64, error) {
	return n.machine.Born(ctx, path)
}

// Watch implements meta.Tree.
func (n *Node) Watch(ctx context.Context, path string) (<-chan meta.Event, error) {
	return n.machine.Watch(ctx, path)
}

// Owns implements metatree.Tree.
func (n *Node) Owns(ctx context.Context, path string) (bool, error) {
	owner, err := n.machine.Owner(ctx, path)
	return owner != 0 && owner == n.currentSession(), err
}

// Multi implements meta.Tree. When it returns nil, this node's reads see the change.
//
// An error that matches context.DeadlineExceeded or context.Canceled leaves the outcome open, but only until a later
// Multi or Sync of this node has completed: the change is never made after that.
func (n *Node) Multi(ctx context.Context, ops ...meta.Op) error {
	ctx, cancel := bound(ctx, n.ctx, n.callTimeout())
	defer cancel()
	err := n.write(ctx, ops)
	if errors.Is(err, state.ErrNoSession) {
		return timeoutError{fmt.Errorf("the change may not have been made: this node's %w", err)}
	}
	return err
}

// Sync implements metatree.Tree.
func (n *Node) Sync(ctx context.Context) error {
	ctx, cancel := bound(ctx, n.ctx, n.callTimeout())
	defer cancel()
	for {
		if err := n.write(ctx, nil); !errors.Is(err, state.ErrNoSession) {
			return err
		}
	}
}

// callTimeout is how long a call waits for the quorum. It covers a few elections, and by default is less than the five
// seconds of metatree.WithTimeout.
func (n *Node) callTimeout() time.Duration { return max(4*time.Second, 8*n.config.ElectionTimeout) }

// write makes a change in the current session.
func (n *Node) write(ctx context.Context, ops []meta.Op) error {
	session, err := n.awaitSession(ctx)
	if err != nil {
		return n.explain(err, nil)
	}
	seq, floor, err := n.writes.begin(ctx)
	if err != nil {
		return n.explain(err, nil)
	}
	entry, err := state.Multi(session, seq, floor, ops)
	if err != nil {
		n.writes.end(seq, false)
		return err
	}
	var result state.Result
	err = n.propose(ctx, entry, func() (known bool) {
		result, known = n.machine.Outcome(session, seq)
		return known
	})
	n.writes.end(seq, err != nil && len(ops) > 0)
	if err != nil {
		return err
	}
	return result.Err
}
