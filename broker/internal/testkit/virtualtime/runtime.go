//go:build simulation || (virtualtime && !go1.28)

package virtualtime

import (
	"slices"
	_ "unsafe" // for go:linkname
)

// Available reports whether this build can call Test.
const Available = true

//go:linkname isIdleInSynctest runtime.isIdleInSynctest
var isIdleInSynctest [32]bool // the beginning of the table, by wait reason

//go:linkname waitReasonName runtime.waitReason.String
func waitReasonName(reason uint8) string

// setMutexWaitsIdle reports whether it has found all kinds of waits. No bubble may exist meanwhile.
func setMutexWaitsIdle(idle bool) bool {
	waits, found := []string{"sync.Mutex.Lock", "sync.RWMutex.RLock", "sync.RWMutex.Lock"}, 0
	for reason := range isIdleInSynctest {
		if slices.Contains(waits, waitReasonName(uint8(reason))) {
			isIdleInSynctest[reason] = idle
			found++
		}
	}
	return found == len(waits)
}
