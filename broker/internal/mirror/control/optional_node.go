package control

import (
	"bytes"
	"context"
	"errors"

	"gregor/broker/internal/mirror/link"
	"gregor/internal/meta"
)

// optionalNode is a node of a link as it was read. One that does not exist has the zero value.
type optionalNode[T any] struct {
	value   T // must not be modified
	exists  bool
	here    *Config
	path    string
	version int32
}

func readOptional[T any](ctx context.Context, here *Config, path string) (n optionalNode[T], err error) {
	n.here, n.path = here, path
	n.version, err = link.ReadNode(ctx, here.Tree, path, &n.value)
	if errors.Is(err, meta.ErrNoNode) {
		return n, nil
	}
	n.exists = true
	return n, err
}

// store fails if the node has changed since it was read.
func (n optionalNode[T]) store(ctx context.Context, value T) error {
	switch data := link.Encode(value); {
	case !n.exists:
		return n.here.Controller.Commit(ctx, meta.CreateOp(n.path, data, meta.Persistent))
	case bytes.Equal(data, link.Encode(n.value)):
		return nil
	default:
		return n.here.Controller.Commit(ctx, meta.SetOp(n.path, data, n.version))
	}
}
