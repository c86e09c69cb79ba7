package promises

import (
	"archive/zip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gregor/compat/harness"
)

// unpack returns a directory with the content of a format's data.zip.
func unpack(t *testing.T, format string) string { return unzip(t, testdata(format, "data.zip")) }

func unzip(t *testing.T, path string) string {
	root := t.TempDir()
	stored, err := zip.OpenReader(path)
	check(t, err)
	defer stored.Close()
	check(t, os.CopyFS(root, stored))
	return root
}

func TestFormat2(t *testing.T) {
	root := unpack(t, "format2")
	want := func(output string, args ...string) {
		t.Helper()
		if code, got := harness.RunArgs(t, harness.Binary(t), args, time.Minute); code != 0 || got != output {
			t.Errorf("gregor %v: got %q and exit code %d, want %q", args, got, code, output)
		}
	}

	archive := filepath.Join(root, "archive")
	want("1\n2\n3\n4\n", "archive", "cat", "expired", archive)

	b := harness.Start(t, harness.Config{Dir: filepath.Join(root, "data"), Set: []string{"gregor.archive.dir=" + archive}})
	want("value-2\n", "find", "indexed", "--key", "k2", "-b", b.Addr())

	// Without the stored progress, the two delivered records would come again before those that are due by now.
	want("delivered-1\ndelivered-2\nwaiting-1\nwaiting-2\n", "consume", "target", "--count", "4", "-b", b.Addr())
}
