package coordinator

import (
	"runtime"
	"slices"
	"strconv"
	"testing"
)

func liveBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestTopicIndexGivesItsMemoryBack(t *testing.T) {
	var x TopicIndex[string]
	countAll := func(n int) {
		for i := range 20_000 {
			x.Count("shared", strconv.Itoa(i), n)
			x.Count(strconv.Itoa(i), "one", n)
		}
	}
	x.Count("shared", "stays", 2)
	before := liveBytes()
	countAll(1)
	countAll(-1)
	if kept := liveBytes() - before; kept > 100_000 {
		t.Errorf("%d bytes stay", kept)
	}
	x.Count("shared", "stays", -1)
	if got := x.Keys("shared"); !slices.Equal(got, []string{"stays"}) || x.Keys("7") != nil {
		t.Errorf("got the keys %q and %q", got, x.Keys("7"))
	}
}
