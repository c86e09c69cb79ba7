package promises

import (
	"path/filepath"
	"testing"

	"gregor/compat/harness"
)

// afterGap is the first offset after those that the fixture's restore has skipped.
const afterGap = 2 + 1<<20

func unpackFormat10Additions(t *testing.T) string {
	return unzip(t, testdata("format10", "additions.zip"))
}

func TestFormat10ReadsOverSkippedOffsets(t *testing.T) {
	t.Parallel()
	config := format9Config(unpackFormat10Additions(t), "restored")
	// A running broker drops this report once it is three days old.
	requireText(t, gregor(t, "meta", "get", "/gregor/unread-losses/0", "--data-dir", config.Dir), `"records":3`)
	requireRestoredState(t, harness.Start(t, config))
}

func TestFormat10RestoresSkippedOffsets(t *testing.T) {
	t.Parallel()
	root := unpackFormat10Additions(t)
	config := format9Config(root, "again")
	gregor(t, "backup", "restore", "file://"+filepath.Join(root, "bucket"), "-d", config.Dir, "--force", "--yes")
	requireRestoredState(t, harness.Start(t, config))
}

func requireRestoredState(t *testing.T, b *harness.Broker) {
	t.Helper()
	c := connect(t, b)
	requireEqual(t, "the records around the gap", c.values("orders"), []string{"a", "b", "c"})
	requireEqual(t, "the records before the gap", c.values("idle"), []string{"a", "b"})
	if offset := c.produce(c.newProducer(nil), "idle", 0, "c"); offset < afterGap {
		t.Errorf("a new record has the skipped offset %d", offset)
	}
	if committed, _ := c.committed("readers").Lookup("orders", 0); committed.At != 1 {
		t.Errorf("the committed offset is %d, want 1", committed.At)
	}
	next := gregor(t, "consume", "jobs", "--share", "workers", "-c", "1", "-b", b.Addr())
	requireEqual(t, "the next job", next, []string{"c"})
}

func TestFormat10KeepsFormerClusterIDs(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(unpackFormat10Additions(t), "continued")
	b := harness.Start(t, harness.Config{Dir: dir, Set: []string{"log.retention.ms=-1"}})
	requireEqual(t, "the records", connect(t, b).values("orders"), []string{"a"})
	b.Stop(t)
	requireText(t, gregor(t, "meta", "get", "/gregor/restored/former-ids", "--data-dir", dir), "yIAsxdKdQZZ3ZL02c7-7OQ")
}

func TestFormat10Node(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(unpackFormat10Additions(t), "node")
	requireText(t, gregor(t, "meta", "get", "/gregor/broker-settings", "--data-dir", dir), `"log.retention.ms":"-1"`)
	requireNodeServes(t, dir)
}
