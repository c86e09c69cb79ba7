package command_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/produce"
	"gregor/cmd/gregor/internal/command/queue"
	"gregor/cmd/gregor/internal/command/topic"
	"gregor/internal/testkit/waittest"
)

func TestRepeatedTrimFailsUntilItIsStored(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := embedtest.StartBroker(t, "log.dirs="+dir)
	flags := []string{"-b", b.Addr(), "--timeout", "2m"}
	topics := clitest.Command{T: t, Build: topic.Command, Flags: flags}
	topics.Output("create", "orders", "-p", "1")
	clitest.Command{T: t, Build: produce.Command, Flags: flags, Stdin: "a\nb\nc\n"}.Output("orders")

	obstacle := filepath.Join(dir, "log-start-offset-checkpoint.tmp")
	clitest.Check(t, os.MkdirAll(filepath.Join(obstacle, "entry"), 0o755))
	for range 2 {
		topics.Fails("the records may return", "trim", "orders", "--before", "2")
	}
	clitest.Check(t, os.RemoveAll(obstacle))
	topics.Prints("Nothing to change.", "trim", "orders", "--before", "2")
}

func TestDeletionsNameTheCopiesThatStay(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t, "gregor.remote.url=file://"+t.TempDir(), "gregor.archive.dir="+t.TempDir(),
		"gregor.backup.scope=all", "gregor.remote.backup.interval.ms=100")
	topics := b.Command(topic.Command)
	producer := b.Command(produce.Command)
	producer.Stdin = "a\n"
	topics.Output("create", "both", "-p", "1", "--config", "gregor.archive=true")
	topics.Output("create", "neither", "-p", "1", "--config", "gregor.backup.enable=false")
	// names returns which copies a command mentions on standard error.
	names := func(args ...string) string {
		producer.Output(args[1])
		stdout, stderr, err := topics.Run(args...)
		clitest.Check(t, err)
		if strings.Contains(stdout, "keeps") {
			t.Errorf("%v prints %q", args, stdout)
		}
		return fmt.Sprint(strings.Contains(stderr, "The backup keeps"), strings.Contains(stderr, "The archive keeps"))
	}
	// The backup applies from its first moment on.
	waittest.Until(t, func() error { return waittest.Equal(names("trim", "both", "--before", "end"), "true true") })
	clitest.Check(t, waittest.Equal(names("trim", "neither", "--before", "end"), "false false"))
	clitest.Check(t, waittest.Equal(names("delete", "both"), "true true"))
	clitest.Check(t, waittest.Equal(names("delete", "neither"), "false false"))

	queues := b.Command(queue.Command)
	queues.Output("create", "jobs", "--group", "workers")
	awaitText(t, queues.Run, "once they leave the backup", "delete", "jobs", "--dry-run")
	_, stderr, err := queues.Run("delete", "jobs", "--yes")
	clitest.Check(t, err)
	clitest.Check(t, waittest.Equal(strings.Count(stderr, "The backup keeps"), 3)) // jobs, retries, dead letters
}

func TestTrimSaysWhatTieredStorageKeeps(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t, "gregor.remote.url=file://"+t.TempDir())
	topics := b.Command(topic.Command)
	producer := b.Command(produce.Command)
	producer.Stdin = "a\nb\n"
	for name, tiered := range map[string]bool{"tiered": true, "local": false} {
		topics.Output("create", name, "-p", "1", "--config", fmt.Sprint("remote.storage.enable=", tiered))
		producer.Output(name)
		stdout, stderr, err := topics.Run("trim", name, "--before", "1", "--dry-run")
		clitest.Check(t, err)
		if strings.Contains(stdout+stderr, "already in tiered storage") != tiered {
			t.Errorf("the preview for topic %s is:\n%s%s", name, stdout, stderr)
		}
	}
}
