package groupcoord

import (
	"testing"
	"time"

	"gregor/wire"
)

func TestResetSeries(t *testing.T) {
	var f resetFilter
	now, lines := time.Now(), 0
	for i := range uint64(1000) {
		now = now.Add(time.Minute)
		f.prune(now)
		if f.allow("g", &wire.ConnInfo{ID: i}, true, now) {
			lines++
		}
	}
	if lines != maxResetLines {
		t.Errorf("an endless series has %d lines", lines)
	}
	if !f.allow("other", nil, true, now) || !f.allow("g", nil, true, now.Add(resetPause)) {
		t.Error("a reset of another group, or after a pause, is not logged")
	}
	if f.prune(now.Add(2 * resetPause)); f.byGroup.Len() > 0 {
		t.Errorf("ended series are kept: %v", f.byGroup)
	}
}
