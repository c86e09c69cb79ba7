package wire

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// stopSendTimeout is the least time that a client has to read a response once its connection stops. One paused consumer
// must not use up the time that the broker needs for its last backup and its logs.
const stopSendTimeout = 2 * time.Second

// stop ends connections whose contexts have ended, and waits for running. Once ctx ends, it closes them.
func stop(ctx context.Context, conns []*conn, running *sync.WaitGroup) error {
	for _, c := range conns {
		c.stopping.Store(true)
		c.wake()
	}
	done := make(chan struct{})
	go func() {
		running.Wait()
		close(done)
	}()
	sends := make([]uint32, len(conns))
	for {
		abortStalled(conns, sends)
		select {
		case <-done:
			return nil
		case <-time.After(stopSendTimeout):
		case <-ctx.Done():
			for _, c := range conns {
				c.abort()
			}
			<-done
			return fmt.Errorf("wire: shutdown: connections closed with answers outstanding: %w", ctx.Err())
		}
	}
}

// abortStalled closes the connections that are in the same send as at the previous call, which it records in sends.
func abortStalled(conns []*conn, sends []uint32) {
	for i, c := range conns {
		current := c.sends.Load()
		if current%2 == 1 && current == sends[i] {
			c.abort()
		}
		sends[i] = current
	}
}
