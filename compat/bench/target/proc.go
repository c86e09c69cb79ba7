package target

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// clockTick is the unit of CPU times in /proc; Linux has had 100 a second on every architecture that Go runs on.
const clockTick = 10 * time.Millisecond

// CPU is the user and system time of a process so far, all its threads together, from /proc/PID/stat.
func CPU(pid int) (time.Duration, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	return parseStat(text)
}

// PreciseCPU is CPU from the process's own clock, which counts nanoseconds instead of ticks.
func PreciseCPU(pid int) (time.Duration, error) {
	const scheduled = 2 // CPUCLOCK_SCHED; the clock's id is the one that clock_getcpuclockid(3) returns
	var used unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|scheduled), &used); err != nil {
		return 0, fmt.Errorf("CPU clock of process %d: %w", pid, err)
	}
	return time.Duration(used.Nano()), nil
}

// CompilerCPU is the part of CPU that a JVM has spent compiling.
func CompilerCPU(pid int) (sum time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid)) // the pattern is valid
	for _, name := range threads {
		text, _ := os.ReadFile(name) // a thread may have ended
		if used, err := parseStat(text); err == nil && bytes.Contains(text, []byte("CompilerThre")) {
			sum += used
		}
	}
	return sum
}

func parseStat(text []byte) (time.Duration, error) {
	_, rest, ok := bytes.Cut(text[max(bytes.LastIndexByte(text, ')'), 0):], []byte(") ")) // the name may hold anything
	fields := strings.Fields(string(rest))
	if !ok || len(fields) < 13 {
		return 0, fmt.Errorf("/proc/PID/stat: %q", text)
	}
	var ticks int64
	for _, f := range fields[11:13] { // utime, stime: fields 14 and 15, counted from 1 with pid and name
		n, err := strconv.ParseInt(f, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("/proc/PID/stat: %w", err)
		}
		ticks += n
	}
	return time.Duration(ticks) * clockTick, nil
}

// BusyCPU is the time that all processors spent not idle since boot.
func BusyCPU() (time.Duration, error) {
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, err
	}
	line, _, _ := strings.Cut(string(text), "\n")
	fields := strings.Fields(line)
	if len(fields) < 9 {
		return 0, fmt.Errorf("/proc/stat: %q", line)
	}
	var ticks int64
	for i, f := range fields[1:9] {
		n, err := strconv.ParseInt(f, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("/proc/stat: %w", err)
		}
		if i != 3 && i != 4 { // idle, iowait
			ticks += n
		}
	}
	return time.Duration(ticks) * clockTick, nil
}

// RSS is the resident memory of a process in bytes.
func RSS(pid int) (int64, error) { return memory(pid, "VmRSS") }

// PeakRSS is the highest RSS of a process so far.
func PeakRSS(pid int) (int64, error) { return memory(pid, "VmHWM") }

// AnonymousRSS is the part of RSS that is not pages of files. Those of the executable are shared and can be reclaimed.
func AnonymousRSS(pid int) (int64, error) { return memory(pid, "RssAnon") }

func memory(pid int, field string) (int64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, field+":"); ok {
			kb, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
			return kb << 10, err
		}
	}
	return 0, fmt.Errorf("process %d has no %s: it has ended", pid, field)
}
