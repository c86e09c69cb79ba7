//go:build unix

package terminal

import (
	"context"
	"io"
	"os"
	"os/signal"
	"time"

	"golang.org/x/sys/unix"
)

const pipeCheckInterval = 200 * time.Millisecond

// OnClosedPipe returns a context that ends when the reader of out has gone, even if nothing more is written, so that
// `gregor consume | head` ends on a quiet topic. Until stop is called, a write to a closed standard output returns
// EPIPE instead of killing the process.
func OnClosedPipe(parent context.Context, out io.Writer) (ctx context.Context, stop context.CancelFunc) {
	ctx, cancel := context.WithCancel(parent)
	file, ok := out.(*os.File)
	if !ok {
		return ctx, cancel
	}
	discarded := make(chan os.Signal, 1)
	signal.Notify(discarded, unix.SIGPIPE)
	fds := []unix.PollFd{{Fd: int32(file.Fd()), Events: unix.POLLOUT}}
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(pipeCheckInterval):
			}
			if _, err := unix.Poll(fds, 0); err == nil && fds[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0 {
				cancel()
			}
		}
	}()
	return ctx, func() {
		cancel()
		signal.Stop(discarded)
	}
}
