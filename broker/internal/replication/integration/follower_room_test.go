package integration_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/log/diskroom"
	"gregor/log/vfs/faultfs"
)

// spareRoom is an account whose claims fail while it is exhausted.
type spareRoom struct {
	diskroom.Unlimited
	exhausted atomic.Bool
}

func (r *spareRoom) Open(diskroom.Use, int64) diskroom.Claim { return r }

func (r *spareRoom) Take(context.Context, int64) error {
	if r.exhausted.Load() {
		return &diskroom.Shortage{Dir: "/disk1", Need: 1 << 20}
	}
	return nil
}

type accountedFS struct {
	*faultfs.FS
	account diskroom.Account
}

func (f accountedFS) AccountOf(string) diskroom.Account { return f.account }

func TestARebuildWaitsForRoomAndIsNamed(t *testing.T) {
	run(t, func(h *harness) {
		s := newSource(h, "a", []int64{11})
		s.end = 30
		problems := func() string {
			synctest.Wait()
			return fmt.Sprint(h.jobs.Check(self)())
		}
		h.room.exhausted.Store(true)
		began := time.Now()
		// The third attempt fails at the very end of the grace period, before or after the tick that ends it. The
		// fourth fails well after that, and the fifth is left waiting for the leader.
		for range 5 {
			s.send(10, 20, 30)
			s.send(0, 5, 30)
		}
		if took := time.Since(began); took < 2*jobs.ClusterGrace {
			t.Errorf("five attempts came within %v", took)
		}
		h.wantOffsets("a", 0, 10, 10)
		if got := problems(); !strings.Contains(got, "it waits for room: it needs up to 1.0 MiB") {
			t.Errorf("the problems are %s", got)
		}

		h.room.exhausted.Store(false) // while the last attempt waits for the leader
		s.nextFetch(30)
		h.wantOffsets("a", 0, 30, 30)
		if got := problems(); got != "[]" {
			t.Errorf("after the rebuild, the problems are %s", got)
		}
	})
}
