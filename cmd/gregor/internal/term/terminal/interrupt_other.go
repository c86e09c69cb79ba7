//go:build !unix

package terminal

import (
	"context"
	"io"
)

// OnClosedPipe has no effect on this system, where only a write finds that a pipe is closed.
func OnClosedPipe(parent context.Context, _ io.Writer) (ctx context.Context, stop context.CancelFunc) {
	return context.WithCancel(parent)
}
