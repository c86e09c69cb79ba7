package command_test

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/produce"
	"gregor/cmd/gregor/internal/command/topic"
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
