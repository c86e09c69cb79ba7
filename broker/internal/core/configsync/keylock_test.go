package configsync

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyTheSameKeyWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l keyLocks
		lock := func(want error, key string) func() {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			unlock, err := l.Lock(ctx, key)
			if !errors.Is(err, want) {
				t.Fatalf("locking %v: %v, want %v", key, err, want)
			}
			return unlock
		}
		unlock := lock(nil, "b")
		lock(context.DeadlineExceeded, "b")
		lock(nil, "a")()
		time.AfterFunc(time.Millisecond, unlock)
		lock(nil, "b")()
		if len(l.byKey) > 0 {
			t.Errorf("keys left behind: %v", l.byKey)
		}
	})
}
