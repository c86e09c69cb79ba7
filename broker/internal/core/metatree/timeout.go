package metatree

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/meta"
)

// callTimeout is how long a call waits for the servers, so that clients learn of an outage.
const callTimeout = 5 * time.Second

// WithTimeout limits each call of tree to five seconds. A write that has timed out may still have been made; the
// broker's watches then find it.
func WithTimeout(tree Tree) Tree { return timeoutTree{tree} }

type timeoutTree struct{ Tree }

func (t timeoutTree) Get(ctx context.Context, path string) (data []byte, version int32, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return t.Tree.Get(ctx, path)
}

func (t timeoutTree) Children(ctx context.Context, path string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return t.Tree.Children(ctx, path)
}

func (t timeoutTree) Multi(ctx context.Context, ops ...meta.Op) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return t.Tree.Multi(ctx, ops...)
}

// Watch limits only the setting of the watch, which then lasts as long as its context.
func (t timeoutTree) Watch(ctx context.Context, path string) (<-chan meta.Event, error) {
	setting, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(callTimeout, func() { cancel(context.DeadlineExceeded) })
	events, err := t.Tree.Watch(setting, path)
	if timer.Stop() && err == nil {
		return events, nil
	}
	cancel(nil)
	if err == nil || ctx.Err() == nil && setting.Err() != nil {
		err = fmt.Errorf("watch %s: %w", path, context.Cause(setting))
	}
	return nil, err
}

func (t timeoutTree) Owns(ctx context.Context, path string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return t.Tree.Owns(ctx, path)
}

func (t timeoutTree) Sync(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return t.Tree.Sync(ctx)
}

func (t timeoutTree) Born(ctx context.Context, path string) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return t.Tree.Born(ctx, path)
}
