package promises

import (
	"cmp"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/compat/harness"
)

var baseline = flag.String("baseline", "", "source directory of the baseline: record testdata from it (see record.sh)")

// sourceDir returns the source directory of the binary under test.
func sourceDir() string { return cmp.Or(*baseline, "../../..") }

// waitLimit only catches a hang.
const waitLimit = time.Minute

func recording(t *testing.T) bool {
	t.Helper()
	if *baseline != "" && harness.Binary(t) != filepath.Join(*baseline, "gregor") {
		t.Fatalf("%s is not the baseline's binary, so it must not write testdata: use record.sh", harness.Binary(t))
	}
	return *baseline != ""
}

func testdata(parts ...string) string {
	return filepath.Join("../../../testdata", filepath.Join(parts...))
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func splitLines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' })
}

func readLines(t *testing.T, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	check(t, err)
	lines := splitLines(string(text))
	if len(lines) == 0 {
		t.Fatalf("%s is empty: restore it from git", path)
	}
	return lines
}

func writeLines(t *testing.T, path string, lines []string) {
	t.Helper()
	check(t, os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o644))
}

// gregor runs a command that must succeed and returns the lines that it printed.
func gregor(t *testing.T, args ...string) []string {
	t.Helper()
	code, output := harness.RunArgs(t, harness.Binary(t), args, waitLimit)
	if code != 0 {
		t.Fatalf("gregor %s: exit code %d:\n%s", strings.Join(args, " "), code, output)
	}
	return splitLines(output)
}
