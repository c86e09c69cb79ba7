package invariants

import (
	"strings"
	"syscall"
)

// SmallThresholds is the environment variable with the names of the thresholds that are small, separated by spaces.
const SmallThresholds = "GREGOR_SMALL_THRESHOLDS"

// Threshold returns a size at which the broker changes its way of working. In a release that is always usual. The
// simulation can ask for small, so that little data takes the paths for much data. Both must be correct.
func Threshold[T int | int64 | uint64](name string, usual, small T) T {
	if Enabled && isSmall(name) {
		return small
	}
	return usual
}

func isSmall(name string) bool {
	names, _ := syscall.Getenv(SmallThresholds) // go test would record each call of os.Getenv
	for listed := range strings.SplitSeq(names, " ") {
		if listed == name {
			return true
		}
	}
	return false
}
