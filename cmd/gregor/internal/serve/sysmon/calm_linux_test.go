package sysmon

import (
	"runtime"
	"slices"
	"testing"
	"time"
)

func TestOccupyGivesTheProcessorsBack(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	runtime.SetDefaultGOMAXPROCS()
	cores := runtime.GOMAXPROCS(0)
	var seen []int
	idle := func() usage {
		seen = append(seen, runtime.GOMAXPROCS(0))
		return usage{at: time.Now()}
	}
	occupy(t.Context(), idle, cores)
	if more := cores + extraProcessors; !slices.Equal(seen, []int{more, more}) {
		t.Errorf("processors at the measurements: %v, want one interval with %d", seen, more)
	}
	if got := runtime.GOMAXPROCS(0); got != cores {
		t.Errorf("%d processors afterwards, want %d", got, cores)
	}
}
