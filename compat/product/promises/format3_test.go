package promises

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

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

func TestFormat3Padded(t *testing.T) {
	const stored = 400
	dir := filepath.Join(unzip(t, testdata("format3", "padded.zip")), "data")
	code, got := harness.RunArgs(t, harness.Binary(t), []string{"log", "verify", dir}, time.Minute)
	if code != 0 || !strings.Contains(got, "400 intact records, 0 problems") {
		t.Errorf("gregor data log verify: got %q and exit code %d", got, code)
	}

	c := connect(t, harness.Start(t, harness.Config{Dir: dir}))
	c.set(kmsg.ConfigResourceTypeTopic, "padded", "message.timestamp.after.max.ms=9223372036854775807")
	c.produce(c.newProducer(nil), "padded", 0, strconv.Itoa(stored))
	var want []string
	for n := range stored + 1 {
		want = append(want, strconv.Itoa(n))
	}
	requireEqual(t, "the records", c.values("padded"), want)
}

// values returns the committed values of a topic's first partition.
func (c *client) values(topic string) (values []string) {
	for _, r := range c.read(c.firstPartition(topic), readCommitted) {
		values = append(values, string(r.Value))
	}
	return values
}
