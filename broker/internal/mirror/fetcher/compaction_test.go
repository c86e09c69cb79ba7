package fetcher

import (
	"strings"
	"testing"
)

func TestASlowFirstCopyKeepsNoDeletedKey(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.keys["cleanup.policy"], w.keys["delete.retention.ms"] = "compact", "100"
		w.rate = 20_000
		w.logs[0].write(strings.Repeat("a", 10_000)) // the next fetch is half a second later
		w.logs[0].write("", "b")
		w.start()
		if r := w.report(0); r.End != 1 || !strings.Contains(r.Failure, "delete.retention.ms=100") {
			w.t.Fatalf("got %+v, want a failure before the gap", r)
		}
	})
}
