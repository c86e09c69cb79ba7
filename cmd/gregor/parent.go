package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// parentInterval is how often the parent is checked. Linux could send a signal instead, but does so as soon as the
// thread that started this process ends, and test runners start fixtures on short-lived threads.
const parentInterval = 100 * time.Millisecond

// parentExit stops the broker as SIGTERM does.
type parentExit struct{}

func (parentExit) Signal()        {}
func (parentExit) String() string { return "the parent process has ended" }

// withParentExit passes signals on until ctx ends, and adds one when the parent process has ended.
func withParentExit(ctx context.Context, parent int, signals <-chan os.Signal) <-chan os.Signal {
	// The parent may be the reader of the log, and writing to its pipe must not kill the broker in the middle of a stop.
	signal.Ignore(syscall.SIGPIPE)
	merged := make(chan os.Signal)
	go func() {
		checks := time.Tick(parentInterval)
		for {
			var sig os.Signal
			select {
			case <-ctx.Done():
				return
			case sig = <-signals:
			case <-checks:
				if !parentEnded(parent) {
					continue
				}
				sig = parentExit{}
			}
			if sig != syscall.SIGHUP {
				checks = nil // a second signal would cut the stop short
			}
			select {
			case <-ctx.Done():
			case merged <- sig:
			}
		}
	}()
	return merged
}
