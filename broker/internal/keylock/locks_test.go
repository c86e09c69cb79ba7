package keylock

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyTheSameKeyWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Locks
		lock := func(want error, keys ...string) func() {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			unlock, err := l.Lock(ctx, keys...)
			if !errors.Is(err, want) {
				t.Fatalf("locking %v: %v, want %v", keys, err, want)
			}
			return unlock
		}
		unlock := lock(nil, "b", "b")
		lock(context.DeadlineExceeded, "b", "a")
		lock(nil, "a")()
		time.AfterFunc(time.Millisecond, unlock)
		lock(nil, "a", "b")()
		if len(l.byKey) > 0 {
			t.Errorf("keys left behind: %v", l.byKey)
		}
	})
}
