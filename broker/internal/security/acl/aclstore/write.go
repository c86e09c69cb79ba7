package aclstore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/security/acl"
	"gregor/internal/meta"
)

// Edit adds entries to one pattern, or removes some.
type Edit struct {
	Pattern     acl.Pattern
	Add, Remove []acl.Entry

	// Writer.Apply sets either Err, or the node as it is now and the entries that it has added or removed.
	Err     error
	Node    Node
	Changed []acl.Entry
}

// ErrUnreadable is the error of an edit that would overwrite entries that are not understood.
var ErrUnreadable = errors.New("delete the ACLs of this resource, and then add them again")

// Writer changes stored ACLs. Other brokers may do so at the same time.
type Writer struct {
	Tree meta.Tree
	// Notify announces each change to the other brokers, in the same step.
	Notify bool
}

const (
	patternsPerStep = 1000 // a step costs one sync, and ZooKeeper takes 1 MiB
	attempts        = 10   // when someone else has changed a node meanwhile
)

// Apply makes edits of different patterns. One that fails does not prevent the others.
func (w Writer) Apply(ctx context.Context, edits []*Edit) {
	err := w.createParents(ctx, edits)
	for step := range slices.Chunk(edits, patternsPerStep) {
		if err == nil {
			err = w.applyOrSplit(ctx, step)
		} else {
			fail(step, err)
		}
	}
}

// applyOrSplit sets the outcome of each edit. It returns an error if the tree fails, so that no more is tried.
func (w Writer) applyOrSplit(ctx context.Context, edits []*Edit) error {
	err := w.step(ctx, edits)
	for try := 1; try < attempts && len(edits) == 1 && isConflict(err); try++ {
		err = w.step(ctx, edits)
	}
	ofOneNode := isConflict(err) || errors.Is(err, meta.ErrTooLarge) || errors.Is(err, meta.ErrBadPath) ||
		errors.Is(err, meta.ErrNotEmpty)
	if ofOneNode && len(edits) > 1 {
		first, second := edits[:len(edits)/2], edits[len(edits)/2:]
		if err := w.applyOrSplit(ctx, first); err != nil {
			fail(second, err)
			return err
		}
		return w.applyOrSplit(ctx, second)
	}
	if err != nil {
		fail(edits, err)
	}
	if ofOneNode {
		return nil
	}
	return err
}

func isConflict(err error) bool {
	return errors.Is(err, meta.ErrBadVersion) || errors.Is(err, meta.ErrNodeExists) || errors.Is(err, meta.ErrNoNode)
}

func fail(edits []*Edit, err error) {
	for _, e := range edits {
		e.Err, e.Changed = err, nil
	}
}

// step reads the nodes and writes them all or none, provided that their versions have stayed the same.
func (w Writer) step(ctx context.Context, edits []*Edit) error {
	patterns := make([]acl.Pattern, len(edits))
	for i, e := range edits {
		patterns[i] = e.Pattern
	}
	nodes, err := Read(ctx, w.Tree, patterns)
	if err != nil {
		return err
	}
	var ops []meta.Op
	for i, e := range edits {
		if e.applyTo(nodes[i]); len(e.Changed) == 0 {
			continue
		}
		ops = append(ops, e.Node.op())
		if w.Notify {
			ops = append(ops, meta.SequentialOp(encodeChange(e.Pattern)))
		}
	}
	if len(ops) == 0 {
		return nil
	}
	return w.Tree.Multi(ctx, ops...)
}

// applyTo computes the outcome of an edit. An unreadable node counts as acl.DenyAll, and goes when that is removed.
func (e *Edit) applyTo(n Node) {
	e.Node, e.Changed, e.Err = n, nil, nil
	if n.Unreadable != nil {
		if slices.Contains(e.Remove, acl.DenyAll()) {
			e.Node.Unreadable, e.Changed = nil, []acl.Entry{acl.DenyAll()}
		} else {
			e.Err = fmt.Errorf("%w; %w", n.Unreadable, ErrUnreadable)
		}
		return
	}
	has := make(map[acl.Entry]bool, len(n.Entries)+len(e.Add))
	for _, entry := range n.Entries {
		has[entry] = true
	}
	for _, entry := range e.Remove {
		if has[entry] {
			has[entry], e.Changed = false, append(e.Changed, entry)
		}
	}
	e.Node.Entries = slices.DeleteFunc(n.Entries, func(entry acl.Entry) bool { return !has[entry] })
	for _, entry := range e.Add {
		if !has[entry] {
			has[entry], e.Changed, e.Node.Entries = true, append(e.Changed, entry), append(e.Node.Entries, entry)
		}
	}
}

func (n *Node) op() meta.Op {
	switch path := Path(n.Pattern); {
	case !n.exists:
		return meta.CreateOp(path, Encode(n.Entries), meta.Persistent)
	case len(n.Entries) == 0:
		return meta.DeleteOp(path, n.version)
	default:
		return meta.SetOp(path, Encode(n.Entries), n.version)
	}
}

func (w Writer) createParents(ctx context.Context, edits []*Edit) error {
	var paths []string
	for _, e := range edits {
		paths = append(paths, Path(e.Pattern))
		if w.Notify {
			prefix, _ := encodeChange(e.Pattern)
			paths = append(paths, prefix)
		}
	}
	for _, parent := range metatree.Parents(paths) {
		if err := metatree.Ensure(ctx, w.Tree, parent, nil); err != nil {
			return err
		}
	}
	return nil
}
