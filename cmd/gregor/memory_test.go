package main

import (
	"log/slog"
	"math"
	"runtime/debug"
	"testing"

	"gregor/broker/config"
)

func TestMemoryLayer(t *testing.T) {
	for _, c := range []struct {
		cgroup  uint64
		goLimit int64
		want    string
	}{
		{0, math.MaxInt64, ""},
		{256e6, math.MaxInt64, "256000000"},
		{0, 75e6, "100000000"},
		{256e6, 75e6, "100000000"},
		{256e6, 1e9, "256000000"},
	} {
		if got := memoryLayer(c.cgroup, c.goLimit).Values[memoryKey]; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestGoLimitFollowsTheSettingUnlessGiven(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(before)
	logger := slog.New(slog.DiscardHandler)
	layers := []config.Layer{{Values: map[string]string{memoryKey: "100000000000"}}, memoryLayer(256e6, math.MaxInt64)}
	if limitMemory(layers, []string{"GOMEMLIMIT=off"}, logger); debug.SetMemoryLimit(-1) != before {
		t.Error("GOMEMLIMIT was overridden")
	}
	if limitMemory(layers, nil, logger); debug.SetMemoryLimit(-1) != 75e9 {
		t.Errorf("the limit is %d", debug.SetMemoryLimit(-1))
	}
}
