package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestRepairOfAStoppedNode(t *testing.T) {
	dir := t.TempDir()
	want := func(wantCode int, text string, args ...string) string {
		t.Helper()
		code, out, errs := call(nil, args...)
		if code != wantCode || !strings.Contains(out+errs, text) {
			t.Fatalf("%q: code %d, want %d and %q\n%s%s", args, code, wantCode, text, out, errs)
		}
		return out
	}
	serve := []string{"--data-dir", dir, "--listen", "127.0.0.1:0"}
	running := startServe(t, nil, serve...)
	want(1, "in use", "repair", "--data-dir", dir)
	running.end(t, 0)
	want(0, "Nothing waits for a decision", "repair", "--data-dir", dir)
	want(0, "Nothing to change", "repair", "--data-dir", dir, "unusable_metadata", "rebuild")
	want(1, "does not exist", "repair", "--data-dir", filepath.Join(dir, "typo"))
	want(1, "--data-dir is empty", "repair", "--data-dir", "")

	if err := os.WriteFile(filepath.Join(dir, "gregor-meta.db"), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	want(1, "run gregor repair", append([]string{"serve"}, serve...)...)
	want(0, `"kind":"unusable_metadata"`, "repair", "--data-dir", dir, "--format", "json")
	list := want(0, "is damaged", "repair", "--data-dir", dir)
	t.Log(list)
	offered := strings.Fields(regexp.MustCompile(`repair \w+ rebuild --data-dir .*`).FindString(list))
	want(0, "Dry run", append(offered, "--dry-run")...)
	want(0, "Done for 1 item", offered...)
	want(1, "is not listed", offered...)
	want(0, "gregor-meta.db.aside1", "repair", "--data-dir", dir)
	want(1, "is not a choice", "repair", "--data-dir", dir, "set_aside", "delete")
	startServe(t, nil, serve...).end(t, 0)
}
