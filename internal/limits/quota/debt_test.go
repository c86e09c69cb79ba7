package quota

import (
	"testing"
	"time"
)

func TestDebtOutlastsTheWindows(t *testing.T) {
	m, start := New(11, time.Second), time.Unix(1, 0)
	m.Set(Entity{Client: "c"}, Values{Consume.String(): 100})
	if wait := m.Borrow(Consume, "u", "c", 10_000, start); wait != 90*time.Second {
		t.Errorf("the wait is %v, want 90 s", wait)
	}
	for _, second := range []time.Duration{0, 60, 90, 200} {
		want := max(90-second, 0) * time.Second
		if got := m.Owed(Consume, "u", "c", start.Add(second*time.Second)); got != want {
			t.Errorf("after %d s, %v is owed, want %v", second, got, want)
		}
	}
	if got := m.Owed(Consume, "u", "other", start); got != 0 {
		t.Errorf("a client without a quota owes %v", got)
	}
}
