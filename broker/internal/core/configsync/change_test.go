package configsync_test

import (
	"log/slog"
	"strconv"
	"strings"
	"testing"

	"gregor/broker/internal/core/configsync"
)

func TestLogLineIsBounded(t *testing.T) {
	change := configsync.Change{After: configsync.Keys{}, Public: configsync.AllPublic}
	long := strings.Repeat("x\n", 10_000)
	for i := range 500 {
		change.After[strconv.Itoa(i)+long] = long
	}
	var out strings.Builder
	change.LogExternal(slog.New(slog.NewTextHandler(&out, nil)), "/config/brokers/0")
	if got := out.String(); len(got) > 40_000 || strings.Count(got, "\n") != 1 ||
		!strings.Contains(got, "more_keys=450") {
		t.Errorf("logged %d bytes: %.500s", len(got), got)
	}
}
