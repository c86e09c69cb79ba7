//go:build simulation

package simulation

import (
	"slices"
	"testing"
	_ "unsafe" // for go:linkname
)

// testing/synctest advances time only while all goroutines are idle, and one that waits for a mutex does not count as
// idle. A write that hangs under the lock of its log would therefore stop the clock for good, as soon as another
// goroutine wants that lock. Go has no setting for this, so this test binary changes the runtime's table of idle
// states. The linker allows that only with -checklinkname=0, which is why these tests have a build tag and `make
// simulation`.

//go:linkname isIdleInSynctest runtime.isIdleInSynctest
var isIdleInSynctest [32]bool // the beginning of the table, by wait reason

//go:linkname waitReasonName runtime.waitReason.String
func waitReasonName(reason uint8) string

// letTimePassDuringMutexWaits must be called outside a bubble.
func letTimePassDuringMutexWaits(t *testing.T) {
	missing := []string{"sync.Mutex.Lock", "sync.RWMutex.RLock", "sync.RWMutex.Lock"}
	for reason := range isIdleInSynctest {
		if i := slices.Index(missing, waitReasonName(uint8(reason))); i >= 0 {
			isIdleInSynctest[reason] = true
			missing = slices.Delete(missing, i, i+1)
		}
	}
	if len(missing) > 0 {
		t.Fatalf("this version of Go has no wait reasons %q: adapt mutex_test.go to its runtime/runtime2.go", missing)
	}
}
