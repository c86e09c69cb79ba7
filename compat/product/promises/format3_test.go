package promises

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/compat/harness"
)

// The node is not started, because it would call the address that it had. TestFormat3 of the package
// broker/internal/quorum/store starts it on a network in memory, and compares the whole tree.
func TestFormat3(t *testing.T) {
	root := unpack(t, "format3")
	dir := filepath.Join(root, "data")
	want := func(output string, args ...string) {
		t.Helper()
		code, got := harness.RunArgs(t, harness.Binary(t), append(args, "--data-dir", dir), time.Minute)
		if code != 0 || !strings.Contains(got, output) {
			t.Errorf("gregor %v: got %q and exit code %d, want %q", args, got, code, output)
		}
	}

	want("logged\nreplicated\nseeded\n", "meta", "ls", "/brokers/topics")
	want(`"retention.ms":"-1"`, "meta", "get", "/config/topics/logged")
	want("alice", "user", "list")
	want("generation 2\nLast entry: term 3, index 1000000101\n", "cluster", "recover", "--dry-run")

	current := filepath.Join(dir, "gregor-quorum")
	check(t, os.RemoveAll(current))
	check(t, os.Rename(current+".old1", current))
	want("replicated\nseeded\n", "meta", "ls", "/brokers/topics")
	want("term 2, index 77\nMembers: 0 at 127.0.0.1:41611, 2 at 127.0.0.1:54155, 3 at 127.0.0.1:57203\n",
		"cluster", "recover", "--dry-run")
}
