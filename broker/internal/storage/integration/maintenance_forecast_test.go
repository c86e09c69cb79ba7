package integration_test

import (
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
)

func TestForecastThatOverlapsACompactionShowsItsResult(t *testing.T) {
	// The log reads the clock after it has read its first dirty offset.
	var meanwhile atomic.Pointer[func()]
	now := func() time.Time {
		if meanwhile.Load() != nil && strings.Contains(string(debug.Stack()), "(*cleaner).forecast") {
			(*meanwhile.Swap(nil))()
		}
		return time.Now().Add(time.Minute)
	}
	b := brokertest.New(t, broker.Config{Now: now}, t.TempDir(), "log.cleaner.threads", "0").MustStart()
	c := b.Dial()
	rewritten(t, c, "a", "min.compaction.lag.ms", "1")
	meanwhile.Store(new(func() { manager(b).CompactOnce(t.Context()) }))

	p := b.Topic("a").Partition(0)
	f, err := manager(b).Forecast(t.Context(), p)
	if err != nil {
		t.Fatal(err)
	}
	if got, clean := f.Compaction, p.Log.CleanBelow(); clean == 0 || got.First != clean || got.State != maintenance.CompactionIdle {
		t.Errorf("the log is clean below %d, and the forecast is %+v", clean, got)
	}
}
