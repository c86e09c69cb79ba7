package platforms

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
)

const (
	unoptimized = "-gcflags=all=-dwarf=false -N -l"
	hangLimit   = 3 * time.Minute
)

// wineCleanup lets t.TempDir remove its files. Wine 8 refuses the call of os.RemoveAll with a status that does not make
// Go fall back to the older one.
const wineCleanup = `
import _ "unsafe"

//go:linkname fallback internal/syscall/windows.TestDeleteatFallback
var fallback bool

func init() { fallback = true }
`

// machine runs programs for Windows in one working directory.
type machine struct {
	launcher []string
	dir      string
}

func TestOnWindows(t *testing.T) {
	long.Only(t)
	t.Setenv("GREGOR_COMPAT_LONG", "")          // restores it afterwards
	check(t, os.Unsetenv("GREGOR_COMPAT_LONG")) // gregor would warn of it
	m := machine{dir: t.TempDir(), launcher: launcher(t)}
	goForWindows(t, "build", unoptimized, "-ldflags=-s", "-o", filepath.Join(m.dir, "gregor.exe"), "./cmd/gregor")
	t.Run("file system", func(t *testing.T) { m.goTest(t, "log/vfs", "vfs", nil) })
	t.Run("embedded", m.testEmbedded)
	t.Run("dev", m.testDev)
	t.Run("round trip", m.testRoundTrip)
}

func (m machine) command(t *testing.T, line string) *exec.Cmd {
	words := slices.Concat(m.launcher, strings.Fields(line))
	cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
	cmd.Dir = m.dir
	return cmd
}

// goTest runs the tests of the package in dir, with further test files that lack their package clause.
func (m machine) goTest(t *testing.T, dir, name string, sources []string) {
	if m.launcher != nil {
		sources = append(sources, wineCleanup)
	}
	scratch := t.TempDir()
	added := map[string]string{}
	for i, source := range sources {
		file := fmt.Sprintf("added%d_test.go", i)
		check(t, os.WriteFile(filepath.Join(scratch, file), []byte("package "+name+"\n"+source), 0o644))
		added[filepath.Join(dir, file)] = filepath.Join(scratch, file)
	}
	overlay, err := json.Marshal(map[string]any{"Replace": added})
	check(t, err)
	overlayFile := filepath.Join(scratch, "overlay.json")
	check(t, os.WriteFile(overlayFile, overlay, 0o644))
	goForWindows(t, "test", "-c", "-vet=off", unoptimized, "-ldflags=-s -checklinkname=0", "-overlay", overlayFile,
		"-o", filepath.Join(m.dir, name+".exe"), "./"+dir)
	wantIn(t, output(t, m.command(t, `.\`+name+".exe -test.v -test.timeout "+hangLimit.String())), "--- PASS")
}

func wantIn(t *testing.T, text, want string) {
	t.Helper()
	if !strings.Contains(text, want) {
		t.Errorf("%q is missing from:\n%s", want, text)
	}
}

func (m machine) testEmbedded(t *testing.T) {
	example := regexp.MustCompile("(?s)```go\npackage orders\n(.*?)```")
	var sources []string
	for _, name := range []string{"docs/guides/testing.md", "docs/reference/embedding.md"} {
		page, err := os.ReadFile(filepath.Join(root, name))
		check(t, err)
		sources = append(sources, example.FindStringSubmatch(string(page))[1])
	}
	m.goTest(t, "orders", "orders", sources)
}

// server is a running gregor serve.
type server struct {
	Addr string   `json:"bootstrap_servers"`
	Dirs []string `json:"data_dirs"`
	// kill ends the process that was started, waits for the broker to end, and returns its log.
	kill func() string
}

// The broker of inShell stops cleanly when the shell is killed. Windows has no SIGTERM.
const (
	directly = `.\gregor.exe serve `
	inShell  = `cmd /c .\gregor.exe serve --exit-with-parent `
)

func (m machine) serve(t *testing.T, line string) (s server) {
	t.Helper()
	var log strings.Builder
	cmd := m.command(t, line+" --listen 0 --format json")
	cmd.Stderr = &log
	cmd.WaitDelay = hangLimit
	stdout, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	s.kill = func() string {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()         // reports the kill, once the broker has closed its log
		return log.String()
	}
	t.Cleanup(func() {
		if log := s.kill(); t.Failed() || strings.Contains(log, "level=ERROR") {
			t.Errorf("the log of %s:\n%s", line, log)
		}
	})
	check(t, json.NewDecoder(stdout).Decode(&s))
	return s
}

func (m machine) gregor(t *testing.T, s server, line, input string) string {
	t.Helper()
	cmd := m.command(t, `.\gregor.exe `+line+" --timeout 1m -b "+s.Addr)
	cmd.Stdin = strings.NewReader(input)
	return output(t, cmd)
}

func (m machine) testDev(t *testing.T) {
	s := m.serve(t, inShell+"--dev")
	m.gregor(t, s, "produce t", "hello\n")
	wantIn(t, m.gregor(t, s, "consume t --group g --count 1", ""), "hello")
	refusal, _ := m.command(t, directly+"--dev --listen "+s.Addr).CombinedOutput()
	wantIn(t, string(refusal), "another process listens there")
	exists := func() bool {
		return strings.Contains(output(t, m.command(t, "cmd /c if exist "+s.Dirs[0]+" echo yes")), "yes")
	}
	existed := exists()
	if log := s.kill(); !existed || exists() || strings.Contains(log, "level=WARN") {
		t.Errorf("want no warning, and %s to last as long as the broker", s.Dirs[0])
	}
}

func (m machine) testRoundTrip(t *testing.T) {
	const flags = "--data-dir data --set log.cleaner.backoff.ms=100 --set log.segment.delete.delay.ms=0"
	s := m.serve(t, inShell+flags)
	gregor := func(line string) string { return m.gregor(t, s, line, "") }
	awaitRecords := func(topic, want string) {
		t.Helper()
		poll.Until(t, hangLimit, func() error {
			if got := gregor("consume " + topic + " --exit"); got != want {
				return fmt.Errorf("%s has %q, want %q", topic, got, want)
			}
			return nil
		})
	}

	// Each command rolls a segment, without which nothing would be compacted.
	gregor("topic create table -c cleanup.policy=compact -c segment.ms=1 -c min.cleanable.dirty.ratio=0")
	for _, records := range []string{"a:1\nb:2\n", "a:3\n", "b:4\n", "c:5\n"} {
		m.gregor(t, s, "produce table --key-separator :", records)
	}
	awaitRecords("table", "3\n4\n5\n")

	m.gregor(t, s, "produce events", "deleted\n")
	gregor("topic delete events --yes")
	m.gregor(t, s, "produce events", "first\n")
	poll.Until(t, hangLimit, func() error {
		if dirs, _ := filepath.Glob(filepath.Join(m.dir, "data", "events-*")); len(dirs) != 1 {
			return fmt.Errorf("the topic has the directories %v", dirs)
		}
		return nil
	})
	log := s.kill()
	wantIn(t, log, "for development only")
	wantIn(t, log, "msg=stopped")

	s = m.serve(t, directly+flags)
	m.gregor(t, s, "produce events", "second\n")
	s.kill()

	s = m.serve(t, inShell+flags)
	awaitRecords("table", "3\n4\n5\n")
	awaitRecords("events", "first\nsecond\n")
	wantIn(t, s.kill(), "last stop was not clean")
}
