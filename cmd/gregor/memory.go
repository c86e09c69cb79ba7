package main

import (
	"errors"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"gregor/internal/config"
)

const (
	memoryKey = "gregor.memory.limit.bytes"
	// goPercent is the part of the limit that Go's runtime gets. The cgroup also counts the program's code, the buffers
	// of sockets, and pages of files that are being written, and a large request can take the heap above Go's limit
	// until the next collection.
	goPercent = 75
)

// detectMemoryLimit returns the weakest layer of settings, which has the limit of the process if there is one.
func detectMemoryLimit(environ []string, logger *slog.Logger) config.Layer {
	cgroup, err := memlimit.FromCgroup()
	if err != nil && !errors.Is(err, memlimit.ErrNoLimit) && !errors.Is(err, memlimit.ErrNoCgroup) &&
		!errors.Is(err, memlimit.ErrCgroupsNotSupported) {
		logger.Info("cannot read the memory limit of the cgroup; if there is one, set "+memoryKey, "error", err)
	}
	goLimit := int64(math.MaxInt64)
	if hasVariable(environ, "GOMEMLIMIT") {
		goLimit = debug.SetMemoryLimit(-1) // as the runtime has parsed it
	}
	return memoryLayer(lowerToMemoryHigh(os.DirFS("/"), cgroup), goLimit)
}

// lowerToMemoryHigh returns the lowest of limit and the memory.high of the process's cgroup and its parents, or 0 if
// none is set. Above memory.high the kernel throttles a process until it hardly runs. Package memlimit ignores it.
func lowerToMemoryHigh(root fs.FS, limit uint64) uint64 {
	const mount = "sys/fs/cgroup"
	cgroups, _ := fs.ReadFile(root, "proc/self/cgroup") // only Linux has it
	for line := range strings.Lines(string(cgroups)) {
		own, isV2 := strings.CutPrefix(strings.TrimSpace(line), "0::")
		if !isV2 {
			continue
		}
		for dir := path.Join(mount, own); strings.HasPrefix(dir, mount); dir = path.Dir(dir) {
			text, _ := fs.ReadFile(root, dir+"/memory.high") // a missing file is no limit, and neither is "max"
			high, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
			if err == nil && (limit == 0 || high < limit) {
				limit = high
			}
		}
	}
	return limit
}

// memoryLayer takes the lower of the cgroup's limit, which is 0 if there is none, and the limit that GOMEMLIMIT is the
// usual part of.
func memoryLayer(cgroup uint64, goLimit int64) config.Layer {
	limit, origin := cgroup, "cgroup"
	if implied := uint64(goLimit) / goPercent * 100; goLimit < math.MaxInt64/2 && (cgroup == 0 || implied < cgroup) {
		limit, origin = implied, "GOMEMLIMIT"
	}
	if limit < 1<<20 || limit > math.MaxInt64 {
		return config.Layer{}
	}
	return config.Layer{Origin: origin, Values: map[string]string{memoryKey: strconv.FormatUint(limit, 10)}}
}

func hasVariable(environ []string, name string) bool {
	return slices.ContainsFunc(environ, func(entry string) bool {
		return strings.HasPrefix(entry, name+"=") && entry != name+"="
	})
}

// limitMemory makes the garbage collector keep the process within the limit. That concerns the whole process, so it is
// not for package broker to do.
func limitMemory(layers []config.Layer, environ []string, logger *slog.Logger) {
	limit, err := strconv.ParseInt(strings.TrimSpace(config.Merge(layers...)[memoryKey]), 10, 64)
	if err != nil || limit < 0 {
		return
	}
	if !hasVariable(environ, "GOMEMLIMIT") {
		debug.SetMemoryLimit(limit / 100 * goPercent)
	}
	logger.Info("fitting buffers to the memory limit", memoryKey, limit, "go_limit", debug.SetMemoryLimit(-1))
}
