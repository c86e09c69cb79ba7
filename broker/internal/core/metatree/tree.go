package metatree

import (
	"context"
	"time"

	"gregor/internal/meta"
)

// Tree is a metadata tree that other brokers and tools change too.
type Tree interface {
	meta.Tree
	// Expired is closed when the current session ends, and its ephemeral nodes with it.
	Expired() <-chan struct{}
	// Reconnected is closed at the next connection. After an outage, each session gets its full timeout again.
	Reconnected() <-chan struct{}
	// SessionTimeout is the timeout that was granted, which may differ from the one that was asked for.
	SessionTimeout() time.Duration
	// Owns reports whether a node is an ephemeral node of the current session.
	Owns(ctx context.Context, path string) (bool, error)
	// Sync waits until this broker reads all that was written before.
	Sync(ctx context.Context) error
}
