package main

import (
	"log/slog"
	"math"
	"runtime/debug"
	"testing"
	"testing/fstest"

	"gregor/internal/config"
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

func TestMemoryHigh(t *testing.T) {
	root := fstest.MapFS{
		"sys/fs/cgroup/memory.high":       {Data: []byte("900\n")},
		"sys/fs/cgroup/a/memory.high":     {Data: []byte("500\n")},
		"sys/fs/cgroup/a/b/memory.high":   {Data: []byte("max\n")},
		"sys/fs/cgroup/a/b/c/memory.high": {Data: []byte("700\n")},
	}
	for _, c := range []struct {
		cgroups     string
		limit, want uint64
	}{
		{"0::/a/b/c\n", 0, 500},
		{"1:name=systemd:/x\n0::/a/b\n", 600, 500},
		{"0::/a\n", 400, 400},
		{"0::/\n", 0, 900},
		{"0::/path/on/the/host\n", 0, 900},
		{"4:memory:/a\n", 0, 0},
	} {
		root["proc/self/cgroup"] = &fstest.MapFile{Data: []byte(c.cgroups)}
		if got := lowerToMemoryHigh(root, c.limit); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
