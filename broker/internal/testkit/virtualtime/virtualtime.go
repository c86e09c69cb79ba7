package virtualtime

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// Test is like synctest.Test, but time also passes while goroutines wait for a mutex. It changes the whole process, so
// t must not be a parallel test, and no goroutine outside the bubble may share a mutex with it.
func Test(t *testing.T, test func(*testing.T)) {
	defer setMutexWaitsIdle(false)
	if !setMutexWaitsIdle(true) {
		t.Fatalf("the wait reasons of %s are unknown: adapt package virtualtime to runtime/runtime2.go", runtime.Version())
	}
	// Few goroutines can run at one virtual instant, so more threads would only spend their time waking each other.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	releaseOutsideLocks()
	synctest.Test(t, test)
}

// releaseOutsideLocks lets the goroutines that GOMAXPROCS has interrupted leave their critical sections. A bubble that
// waited for one of their mutexes would count as idle, so its clock would jump, or it would panic with a deadlock.
func releaseOutsideLocks() {
	runtime.Gosched()
	// The first timer of a process runs a sync.Once, for which every other timer waits. Gosched is only likely to have
	// let that finish.
	time.NewTimer(time.Hour).Stop()
}
