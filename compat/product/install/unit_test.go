package install

import (
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// unitSetting returns the words of a setting of the packaged unit.
func unitSetting(t *testing.T, name string) (words []string) {
	t.Helper()
	unit, err := os.ReadFile("../../../cmd/gregor/packaging/gregor.service")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(unit)) {
		if value, ok := strings.CutPrefix(line, name+"="); ok {
			words = append(words, strings.Fields(value)...)
		}
	}
	return words
}

// uses returns the matches of a pattern's first group in the broker's source, each with a file that has it.
func uses(t *testing.T, pattern string) map[string]string {
	t.Helper()
	root, re, found := os.DirFS("../../.."), regexp.MustCompile(pattern), map[string]string{}
	for _, dir := range []string{"broker", "cmd", "log", "wire"} {
		err := fs.WalkDir(root, dir, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
				return err
			}
			text, err := fs.ReadFile(root, name)
			for _, match := range re.FindAllSubmatch(text, -1) {
				found[string(match[1])] = name
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(found) == 0 {
		t.Fatalf("nothing matches %s", pattern)
	}
	return found
}

func TestUnitAllowsTheSocketsOfTheBroker(t *testing.T) {
	allowed := unitSetting(t, "RestrictAddressFamilies")
	needs := map[string][]string{"Interface": {"AF_NETLINK"}, "ListenUnix": {"AF_UNIX"}, "Dial": {"AF_INET", "AF_INET6"}}
	for call, file := range uses(t, `\bnet\.(Interface|ListenUnix|Dial)`) {
		for _, family := range needs[call] {
			if !slices.Contains(allowed, family) {
				t.Errorf("%s needs %s, which is not in RestrictAddressFamilies", file, family)
			}
		}
	}
}

// The Protect settings only make the kernel's files read-only. These would hide them.
func TestUnitShowsTheKernelFilesThatTheBrokerReads(t *testing.T) {
	hidden := slices.Concat(unitSetting(t, "InaccessiblePaths"), unitSetting(t, "TemporaryFileSystem"))
	onlyProcesses := slices.Contains(unitSetting(t, "ProcSubset"), "pid")
	paths := uses(t, `"/?((?:proc|sys)/[^"]*)"`)
	for _, path := range []string{"proc/self/cgroup", "proc/self/mountinfo", "sys/fs/cgroup/"} {
		paths[path] = "the library that finds the memory limit"
	}
	for path, file := range paths {
		below := func(dir string) bool {
			dir, _, _ = strings.Cut(strings.TrimLeft(dir, "-+/"), ":")
			return strings.HasPrefix(path, dir)
		}
		if slices.ContainsFunc(hidden, below) || onlyProcesses && below("proc") && !below("proc/self") {
			t.Errorf("%s reads /%s, which the unit hides", file, path)
		}
	}
}

// systemCalls expands the names and groups of a SystemCallFilter.
func systemCalls(t *testing.T, names ...string) (calls []string) {
	t.Helper()
	for _, name := range names {
		if !strings.HasPrefix(name, "@") {
			calls = append(calls, name)
			continue
		}
		out, err := exec.CommandContext(t.Context(), "systemd-analyze", "syscall-filter", name).Output()
		if err != nil {
			t.Fatalf("systemd-analyze syscall-filter %s: %v", name, err)
		}
		for _, member := range regexp.MustCompile(`(?m)^\s+([@\w-]+)$`).FindAllStringSubmatch(string(out), -1) {
			calls = append(calls, systemCalls(t, member[1])...)
		}
	}
	return calls
}

func TestUnitAllowsTheSystemCallsOfTheBroker(t *testing.T) {
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("systemd-analyze is not installed")
	}
	known, allowed := systemCalls(t, "@known"), systemCalls(t, unitSetting(t, "SystemCallFilter")...)
	checked := 0
	for function, file := range uses(t, `\b(?:unix|syscall)\.([A-Z]\w+)\(`) {
		// SyncFileRange calls sync_file_range, and GetsockoptInt calls getsockopt.
		words := regexp.MustCompile(`[A-Z][a-z0-9]*`).FindAllString(function, -1)
		for ; len(words) > 0; words = words[:len(words)-1] {
			if call := strings.ToLower(strings.Join(words, "_")); slices.Contains(known, call) {
				if checked++; !slices.Contains(allowed, call) {
					t.Errorf("%s calls %s, which is not in SystemCallFilter", file, call)
				}
				break
			}
		}
	}
	if checked == 0 {
		t.Error("no system call was recognized")
	}
}
