package metamove

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/meta"
)

const (
	// MovedPath marks a tree that was moved. It holds where to.
	MovedPath = markParent + "/moved"
	// UnfinishedPath marks a tree into which a move has begun and not ended. It holds where from.
	UnfinishedPath = markParent + "/unfinished"
	markParent     = "/gregor"
	// quorumPath holds what is true of one quorum or of one move only, such as the tombstones of removed nodes.
	quorumPath = markParent + "/quorum"
)

// undoLimit is how long taking a mark away may last, also when the caller has given up.
const undoLimit = 5 * time.Second

// Moved says where a tree was moved to, "" when it was not.
func Moved(ctx context.Context, tree meta.Tree) (string, error) { return marked(ctx, tree, MovedPath) }

// Unfinished says where a tree's metadata comes from that is not there as a whole, "" when it is. It is no broker's until that move is ended.
func Unfinished(ctx context.Context, tree meta.Tree) (string, error) {
	return marked(ctx, tree, UnfinishedPath)
}

func marked(ctx context.Context, tree meta.Tree, path string) (string, error) {
	data, _, err := tree.Get(ctx, path)
	if errors.Is(err, meta.ErrNoNode) {
		return "", nil
	}
	return string(data), err
}

// mark makes a mark and returns what takes it away again: nothing when it was there before.
func mark(ctx context.Context, tree meta.Tree, path, text string) (undo []meta.Op, err error) {
	old, err := marked(ctx, tree, path)
	if err != nil || old == text {
		return nil, err
	}
	ops := []meta.Op{meta.CreateOp(path, []byte(text), meta.Persistent)}
	undo = []meta.Op{meta.DeleteOp(path, meta.AnyVersion)}
	if _, _, err = tree.Get(ctx, markParent); errors.Is(err, meta.ErrNoNode) {
		ops = append([]meta.Op{meta.CreateOp(markParent, nil, meta.Persistent)}, ops...)
		undo = append(undo, meta.DeleteOp(markParent, meta.AnyVersion))
		err = nil
	}
	if err != nil {
		return nil, err
	}
	return undo, tree.Multi(ctx, ops...)
}

// takeBack does what mark returned, because of why, which it returns with what went wrong.
func takeBack(ctx context.Context, tree meta.Tree, undo []meta.Op, why error) error {
	if len(undo) == 0 {
		return why
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoLimit)
	defer cancel()
	err := tree.Multi(ctx, undo...)
	if errors.Is(err, meta.ErrNotEmpty) { // the parent has got other children
		err = tree.Multi(ctx, undo[0])
	}
	if err != nil {
		return fmt.Errorf("%w; and the mark at %s stays: %w", why, undo[0].Path(), err)
	}
	return why
}
