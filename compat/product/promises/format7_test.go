package promises

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/compat/harness"
)

func format7Config(root string) harness.Config {
	return harness.Config{Dir: filepath.Join(root, "data"), Set: []string{
		"gregor.remote.url=file://" + filepath.Join(root, "bucket"), "offsets.retention.minutes=105192000",
	}}
}

func TestFormat7(t *testing.T) {
	t.Parallel()
	root := unpack(t, "format7")
	for _, checkpoint := range []string{"log-start-offset-checkpoint", "tiered-0/leader-epoch-checkpoint"} {
		check(t, os.Remove(filepath.Join(root, "data", checkpoint))) // so that the mark is read
	}
	b := harness.Start(t, format7Config(root))
	c := connect(t, b)
	if start := c.offsetAt(c.firstPartition("tiered"), earliest, readCommitted); start != 1 {
		t.Errorf("the log starts at %d, want 1", start)
	}
	requireEqual(t, "the records", committedValues(t, b), []string{"remote-1", "remote-2", "remote-3", "local"})
}

// committedValues uses a real consumer, because a Fetch may return nothing while remote records load.
func committedValues(t *testing.T, b *harness.Broker) []string {
	return gregor(t, "consume", "tiered", "--to", "end", "-b", b.Addr())
}

func TestFormat7RestoresFromItsBucket(t *testing.T) {
	t.Parallel()
	root := unpack(t, "format7")
	config := format7Config(root)
	check(t, os.RemoveAll(config.Dir))
	gregor(t, "restore", "file://"+filepath.Join(root, "bucket"), "-d", config.Dir, "--force", "--yes")
	b := harness.Start(t, config)
	requireEqual(t, "the records", committedValues(t, b), []string{"remote-1", "remote-2", "remote-3"})
	if offset, _ := connect(t, b).committed("readers").Lookup("tiered", 0); offset.At != 4 {
		t.Errorf("the group is at offset %d, want 4", offset.At)
	}
}
