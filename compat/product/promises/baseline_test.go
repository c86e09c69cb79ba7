package promises

import (
	"cmp"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/compat/harness"
)

var baseline = flag.String("baseline", "", "source directory of the baseline: record testdata from it (see record.sh)")

// The releases whose public interface is recorded in testdata/api.
const (
	firstRelease   = "4f2363c"
	secondRelease  = "739ad72"
	thirdRelease   = "1bcb46a5"
	fourthRelease  = "2426d46f"
	fifthRelease   = "6ffadfe5"
	sixthRelease   = "ff6d3a52"
	seventhRelease = "27079c98"
	eighthRelease  = "bdbb5846"
)

// releasesFrom returns a release and all later ones.
func releasesFrom(oldest string) []string {
	all := []string{
		firstRelease, secondRelease, thirdRelease, fourthRelease, fifthRelease, sixthRelease, seventhRelease, eighthRelease,
	}
	return all[slices.Index(all, oldest):]
}

// recordedRelease returns the commit that is being recorded, after which record.sh names its source directory.
func recordedRelease() string { return filepath.Base(*baseline) }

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
