package command_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/consume"
	"gregor/cmd/gregor/internal/command/scrub"
)

func TestConsumeFailsAtDamageBeyondRepair(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t)
	b.CreateTopic("t", 2)
	for _, value := range []string{"before", "amount", "after"} {
		b.Produce(&kgo.Record{Topic: "t", Value: []byte(value)})
	}
	responses, err := b.Admin.AlterShareGroupOffsets(t.Context(), "s", kadm.OffsetsList{{Topic: "t"}}.Offsets())
	clitest.Check(t, err)
	clitest.Check(t, responses.Error())
	path := filepath.Join(b.LogDirs()[0], "t-0", "00000000000000000000.log")
	data, err := os.ReadFile(path)
	clitest.Check(t, err)
	clitest.Check(t, os.WriteFile(path, bytes.Replace(data, []byte("amount"), []byte("amouNt"), 1), 0o644))
	b.Command(scrub.Command).Fails("damage remains", "t")

	for _, args := range []string{"t", "t --to end", "t --group g --from start", "t --share s"} {
		stdout, _, err := b.Command(consume.Command).Run(strings.Fields(args)...)
		if stdout != "before\n" || err == nil || !strings.Contains(err.Error(), "gregor repair") {
			t.Errorf("consume %s: got %q, %v", args, stdout, err)
		}
	}
	expect(t, b, "t --to 1", "before")
	expect(t, b, "t --from 2 --to end", "after")
}

// UNKNOWN_TOPIC_ID is retriable, but lasts in this case.
func TestConsumeFailsIfTheTopicIsCreatedAgain(t *testing.T) {
	b := withLetters(t)
	r, w := io.Pipe()
	done := follow(t.Context(), b, w)
	await(t, r, 'e')
	_, err := b.Admin.DeleteTopic(t.Context(), "t")
	clitest.Check(t, err)
	b.CreateTopic("t", 2)
	if err := <-done; !errors.Is(err, kerr.UnknownTopicID) {
		t.Errorf("got %v", err)
	}
}

func TestConsumeRefusesAnEndBeforeItsStart(t *testing.T) {
	b := embedtest.StartBroker(t)
	b.Command(consume.Command).Fails("is not after the start time", "orders", "--from", "5m", "--to", "10 minutes ago")
}
