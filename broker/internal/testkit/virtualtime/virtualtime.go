// Package virtualtime runs whole brokers in a bubble of testing/synctest.
//
// A bubble advances its clock only while all goroutines are idle, and one that waits for a mutex does not count as
// idle. A write that hangs under the lock of its log would therefore stop the clock for good, as soon as another
// goroutine wants that lock. Go has no setting for this, so this package changes the runtime's private table of idle
// states. That needs -ldflags=-checklinkname=0 and one of two build tags:
//   - virtualtime, which `make test` sets, has an effect only on the versions of Go whose table is known.
//   - simulation, which `make simulation` sets, tries it on every version.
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
