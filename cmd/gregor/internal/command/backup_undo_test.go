package command_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/acl"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/command/topic"
)

// advised returns the arguments of a command that a text suggests.
func advised(t *testing.T, text, command string) []string {
	t.Helper()
	_, rest, found := strings.Cut(text, "run: gregor "+command)
	if !found {
		t.Fatalf("gregor %s is missing from:\n%s", command, text)
	}
	line, _, _ := strings.Cut(rest, "\n")
	return strings.Fields(strings.ReplaceAll(line, "'", ""))
}

func TestDeletionSaysHowToUndoIt(t *testing.T) {
	b := embedtest.StartTieredBroker(t, quickBackups, authorizer, "allow.everyone.if.no.acl.found=true")
	awaitMoment(t, b) // the deletion itself has the rest stored
	topics := b.Command(topic.Command)
	topics.Output(words("create orders -p 1 -c retention.ms=123456789")...)
	topics.Output(words("create logs -c gregor.backup.enable=false")...)
	b.Produce(order("a"), order("b"))
	for _, id := range []string{"mine", "foreign", "secret"} {
		offsets := kadm.OffsetsList{{Topic: "orders", At: 1, LeaderEpoch: -1}}.Offsets()
		clitest.Check(t, b.Admin.CommitAllOffsets(t.Context(), id, offsets))
	}
	for _, rule := range []string{
		"describe --group foreign", "describe-configs --group secret", "describe-configs --cluster",
	} { // any ACL ends the access for everyone
		b.Command(acl.Command).Output(words("add --user ANONYMOUS --operation " + rule)...)
	}

	out, notes, err := topics.Run("delete", "orders", "logs")
	if err != nil || strings.Contains(out, "restore") || strings.Count(notes, "To undo") != 1 {
		t.Fatalf("%v after\n%s%s", err, out, notes)
	}
	undo := advised(t, notes, "backup restore")
	b.CreateTopic("orders", 1) // as a client does that asks for it
	b.Command(restoreTopic).Fails("delete the topic first", undo...)
	topics.Output("delete", "orders")
	for _, dryRun := range []string{"--dry-run", "--dry-run=false"} {
		out, notes, err = b.Command(restoreTopic).Run(append(undo, dryRun)...)
		if err != nil || !strings.Contains(out, ": mine\n") || !strings.Contains(notes, `group "foreign" does not`) ||
			!strings.Contains(notes, "may not describe") || strings.Contains(out+notes, "secret") {
			t.Fatalf("%s: %v after\n%s%s", dryRun, err, out, notes)
		}
		if !strings.Contains(out, "without maxOffsetsPerTrigger") {
			t.Errorf("%s does not warn readers that count offsets:\n%s", dryRun, out)
		}
	}
	for id, want := range map[string]bool{"mine": true, "foreign": false} {
		offsets, err := b.Admin.FetchOffsets(t.Context(), id)
		clitest.Check(t, err)
		if o, _ := offsets.Lookup("orders", 0); (o.At == 1) != want {
			t.Errorf("group %s has %v", id, offsets)
		}
	}
	b.Command(configs.Command).Output(advised(t, out, "config")...)
	topics.Prints("123456789", "describe", "orders")
	b.Produce(order("c"))
	wantRestored(t, b, "orders", "0:a 1:b 1048578:c")
}

func TestUnfinishedRestoreCanBeDeleted(t *testing.T) {
	b := embedtest.StartBroker(t)
	hidden := map[string]*string{"gregor.restoring": new("true"), "gregor.read.enabled": new("false")}
	_, err := b.Admin.CreateTopic(t.Context(), 1, 1, hidden, "orders")
	clitest.Check(t, err)
	b.Command(topic.Command).Prints("Deleted 1 topic", "delete", "orders")
}
