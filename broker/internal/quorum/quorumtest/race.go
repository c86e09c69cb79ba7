package quorumtest

import (
	"runtime"
	"runtime/debug"
	"slices"
)

// AvoidRaceDetectorCrash is for the TestMain of packages that run Raft in a synctest bubble. With -race, it limits the
// process to one thread of Go code, on which the detector still finds races.
//
// In Go 1.26, all timers of a bubble share one context of the race detector. Two threads that fire timers which are
// already due corrupt it, and the process crashes.
func AvoidRaceDetectorCrash() {
	info, ok := debug.ReadBuildInfo()
	if ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		runtime.GOMAXPROCS(1)
	}
}
