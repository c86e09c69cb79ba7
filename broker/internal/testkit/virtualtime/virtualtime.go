package virtualtime

import (
	"runtime"
	"testing"
	"testing/synctest"
)

// Test is like synctest.Test, but time also passes while goroutines wait for a mutex. It changes the whole process, so
// t must not be a parallel test.
func Test(t *testing.T, test func(*testing.T)) {
	defer setMutexWaitsIdle(false)
	if !setMutexWaitsIdle(true) {
		t.Fatalf("the wait reasons of %s are unknown: adapt package virtualtime to runtime/runtime2.go", runtime.Version())
	}
	// Few goroutines can run at one virtual instant, so more threads would only spend their time waking each other.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, test)
}
