package metatree

import (
	"context"
	"errors"
	"slices"
	"time"

	"gregor/internal/meta"
)

// notificationRetention is how long a notification is kept for brokers that have not seen it, as in Kafka.
const notificationRetention = 15 * time.Minute

// Notifications follows the sequential nodes by which brokers and tools announce their changes. It is used by one
// goroutine at a time.
type Notifications struct {
	// Parent is the path of the node that has them as children. It need not exist.
	Parent string

	seen    Listing
	batches []batch // the oldest first
}

// batch is the notifications that were first seen at one time.
type batch struct {
	seen  time.Time
	names []string
}

// Fresh returns the paths of the notifications that are new since the last call of done, in their order.
func (n *Notifications) Fresh(
	ctx context.Context, tree meta.Tree,
) (paths []string, done func(now time.Time), err error) {
	listing, err := List(ctx, tree, n.Parent)
	if errors.Is(err, meta.ErrNoNode) {
		return nil, func(time.Time) { n.seen, n.batches = nil, nil }, nil
	}
	if err != nil {
		return nil, nil, err
	}
	added, _ := listing.Since(n.seen)
	for _, name := range added {
		paths = append(paths, n.Parent+"/"+name)
	}
	return paths, func(now time.Time) {
		n.seen = listing
		if len(added) > 0 {
			n.batches = append(n.batches, batch{now, added})
		}
	}, nil
}

// DeleteOld ignores errors: every broker deletes old notifications, and tries again after the next change.
func (n *Notifications) DeleteOld(ctx context.Context, tree meta.Tree, now time.Time) {
	const perStep = 1000
	var ops []meta.Op
	old := 0
	for ; old < len(n.batches) && now.Sub(n.batches[old].seen) > notificationRetention; old++ {
		for _, name := range n.batches[old].names {
			if n.seen.Next(name) == name {
				ops = append(ops, meta.DeleteOp(n.Parent+"/"+name, meta.AnyVersion))
			}
		}
	}
	for step := range slices.Chunk(ops, perStep) {
		if tree.Multi(ctx, step...) != nil {
			return
		}
	}
	clear(n.batches[:old])
	n.batches = n.batches[old:]
}
