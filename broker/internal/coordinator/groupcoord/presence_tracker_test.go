package groupcoord

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/wire"
)

func TestMemberIsGoneWithItsLastConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tracker := newPresenceTracker(func(d time.Duration, f func()) func() {
			time.AfterFunc(d, f)
			return nil
		})
		var gone atomic.Int32
		connect := func() context.CancelCauseFunc {
			conn, disconnect := context.WithCancelCause(t.Context())
			for range 2 {
				tracker.Watch(conn, memberKey{"g", "m"}, func() { gone.Add(1) })
			}
			return disconnect
		}
		want := func(n int32, when string) {
			time.Sleep(2 * presenceGracePeriod)
			if got := gone.Swap(0); got != n {
				t.Errorf("%s: gone was called %d times, want %d", when, got, n)
			}
		}

		closeFirst, closeSecond := connect(), connect()
		closeFirst(nil)
		want(0, "with one connection left")

		closeSecond(nil)
		time.Sleep(presenceGracePeriod / 2)
		closeThird := connect()
		want(0, "after reconnecting")

		closeThird(nil)
		want(1, "without a connection")

		connect()(wire.ErrShutdown)
		want(0, "at a shutdown")
	})
}
