package command_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/consume"
)

func TestConsumeRemoteRecordsAreNotTheEnd(t *testing.T) {
	t.Parallel()
	b := embedtest.StartTieredBroker(t)
	b.CreateTopic("t", 2)
	b.Produce(&kgo.Record{Topic: "t", Value: []byte("remote")})
	b.Offload("t")
	b.DuringOutage(func() {
		b.Command(consume.Command).Fails("tiered storage", "t", "-gg", "--to=end", "--timeout=3s")
	})
	expect(t, b.Broker, "t -g g --to end --timeout 1m", "remote")
}

func TestConsumeWarnsOfCommittedOffsetBeyondTheEnd(t *testing.T) {
	b := withLetters(t)
	clitest.Check(t, b.Admin.CommitAllOffsets(t.Context(), "g", kadm.OffsetsList{{Topic: "t", At: 9}}.Offsets()))
	_, stderr, err := b.Command(consume.Command).Run("t", "-gg", "--to=end")
	if want := "offset 9 of t-0, which ends at 5"; err != nil || !strings.Contains(stderr, want) {
		t.Errorf("got %q, %v, want %q", stderr, err, want)
	}
}
