package terminal

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// OnInterrupt returns a context that ends at the first Ctrl-C or SIGTERM. A second one ends the process as usual.
func OnInterrupt(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, stop := signal.NotifyContext(parent, os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	return ctx, stop
}
