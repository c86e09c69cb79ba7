package promises

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

const (
	// format9Source is the address that the fixture's link has stored.
	format9Source = "127.0.0.1:6609"
	// format9Past is a time at which the topic "deleted" existed.
	format9Past = "2026-12-29T01:39:15Z"
)

func format9Config(root, dir string) harness.Config {
	config := harness.Config{Dir: filepath.Join(root, dir), Set: []string{
		"log.retention.ms=-1", "offsets.retention.minutes=105192000", "log.message.timestamp.after.max.ms=9223372036854775807",
	}}
	if dir == "source" {
		config.Listen = format9Source
	} else {
		config.Flags = []string{"--backup", "file://" + filepath.Join(root, "bucket")}
	}
	return config
}

func TestFormat9(t *testing.T) {
	t.Parallel()
	root := unpack(t, "format9")
	snapshots, _ := filepath.Glob(filepath.Join(root, "data", "promoted-0", "*.snapshot"))
	for _, path := range snapshots {
		check(t, os.Remove(path)) // so that the fork is read
	}
	source := harness.Start(t, format9Config(root, "source"))
	gregor(t, "topic", "alter", "mirroring", "-c", "max.message.bytes=54321", "-b", source.Addr())
	b := harness.Start(t, format9Config(root, "data"))
	requireFormat9(t, b)

	var settings string
	poll.True(t, "the new setting", func() bool {
		settings = strings.Join(gregor(t, "topic", "describe", "mirroring", "-b", b.Addr()), "\n")
		return strings.Contains(settings, "54321")
	})
	if strings.Contains(settings, "3600000") {
		t.Errorf("the excluded segment.ms is copied:\n%s", settings)
	}
}

func requireFormat9(t *testing.T, b *harness.Broker) {
	t.Helper()
	c := connect(t, b)
	c.produce(producer{}, "promoted", 0, "local") // with the id, epoch and sequence of the copied record
	requireEqual(t, "the records of promoted", c.values("promoted"), []string{"copied", "local"})
	requireEqual(t, "the transaction", c.values("transfers"), []string{"committed"})
	gregor(t, "queue", "replay", "jobs", "--group", "workers", "-b", b.Addr())
	requireEqual(t, "the jobs", c.values("jobs"), []string{"repaired", "repaired", "open"})
	next := gregor(t, "consume", "jobs", "--share", "workers", "-c", "1", "-b", b.Addr())
	requireEqual(t, "the next job", next, []string{"open"})
}

func restoreFormat9(t *testing.T, flags ...string) *harness.Broker {
	root := unpack(t, "format9")
	config := format9Config(root, "restored")
	command := []string{"restore", "file://" + filepath.Join(root, "bucket"), "-d", config.Dir, "--force", "--yes"}
	gregor(t, append(command, flags...)...)
	return harness.Start(t, config)
}

func TestFormat9RestoresFromItsBucket(t *testing.T) {
	t.Parallel()
	requireFormat9(t, restoreFormat9(t))
}

func TestFormat9RestoresThePast(t *testing.T) {
	t.Parallel()
	b := restoreFormat9(t, "--at", format9Past)
	requireEqual(t, "the deleted records", connect(t, b).values("deleted"), []string{"past"})
}
