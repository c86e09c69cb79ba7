package command_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/group"
	"gregor/cmd/gregor/internal/command/topic"
)

// startWithGroup returns a broker with three records in orders-0, of which group billing has read one, and none in orders-1.
func startWithGroup(t *testing.T) (*embedtest.Broker, clitest.Command) {
	b := embedtest.StartBroker(t)
	b.CreateTopic("orders", 2)
	aged := func(hours time.Duration) *kgo.Record {
		return &kgo.Record{Topic: "orders", Timestamp: time.Now().Add(-hours * time.Hour)}
	}
	b.Produce(aged(9), aged(5), aged(1))
	command := b.Command(group.Command)
	command.Output("reset", "billing", "--topic", "orders:0", "--to", "1")
	return b, command
}

func TestResetTakesAPartitionAsMessagesNameIt(t *testing.T) {
	b, command := startWithGroup(t)
	if got := command.Output("reset", "billing", "--topic", "orders-0", "--to", "end"); strings.Count(got, "orders") != 1 {
		t.Errorf("it has moved more than one partition:\n%s", got)
	}
	command.Prints("orders 0 3 3 0", "describe", "billing")
	b.Command(topic.Command).Fails("if you mean partition 0 of the topic orders", "trim", "orders-0", "--before", "end")

	b.CreateTopic("orders-0", 1)
	command.Prints("orders-0 0", "reset", "billing", "--topic", "orders-0", "--to", "start")
	command.Prints("orders 0 3 3 0", "describe", "billing")
}

func TestGroupLag(t *testing.T) {
	b, command := startWithGroup(t)
	command.Prints("billing classic Empty 0 2 orders\n", "list")
	command.Prints("orders 0 1 3 2 5h", "describe", "billing")
	command.Fails("did you mean billing?", "describe", "biling")

	_, err := b.Admin.DeleteRecords(t.Context(), kadm.OffsetsList{{Topic: "orders", At: 2}}.Offsets())
	clitest.Check(t, err)
	command.Prints("orders 0 1 3 1 1h", "describe", "billing")
	command.Prints("billing classic Empty 0 1 orders\n", "list")
}

func TestGroupReset(t *testing.T) {
	_, command := startWithGroup(t)
	command.Previews("reset", "billing", "--to", "end")
	command.Fails("did you mean billing?", "reset", "biling", "--to", "end")
	command.Fails("give --to POSITION or --shift N", "reset", "billing")
	command.Fails("no committed offsets", "reset", "billing", "--shift", "1", "-t", "orders:1")
	command.Prints("orders 0 1 2 1\nReset 1 offset", "reset", "billing", "--shift", "1")
	command.Prints("orders 0 2 3 0\n", "reset", "billing", "--shift", "9223372036854775807")
	command.Prints("orders 0 3 0 3\n", "reset", "billing", "--shift", "-10")
	command.Prints("orders 0 0 2 1\norders 1 - 0 0\n", "reset", "billing", "--to", "3h")
	if _, stderr, err := command.Run("reset", "billing", "--to", "99"); !strings.Contains(stderr, "outside orders-0") {
		t.Errorf("want a warning, got %q, %v", stderr, err)
	}
}

func TestGroupDelete(t *testing.T) {
	_, command := startWithGroup(t)
	command.Previews("delete", "billing")
	command.Fails("does not exist", "delete", "billing", "shipping")
	command.Prints("Deleted 1 group.", "delete", "billing")
	command.Prints("[]\n", "list", "--format", "json")
}

func TestGroupDeleteTopic(t *testing.T) {
	b, command := startWithGroup(t)
	b.CreateTopic("left", 2)
	command.Output("reset", "billing", "--topic", "left", "--to", "end")
	consumer := b.Client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(),
		kgo.FetchMaxWait(100*time.Millisecond))
	clitest.Check(t, consumer.PollFetches(t.Context()).Err())
	command.Fails("still reads", "delete", "billing", "--topic", "orders")
	command.Fails("has no offsets", "delete", "billing", "--topic", "")
	command.Previews("delete", "billing", "--topic", "left")
	stdout, stderr, err := command.Run("delete", "billing", "--topic", "left", "--dry-run")
	if err != nil || !strings.Contains(stdout+stderr, "group that returns to the topic") {
		t.Errorf("the consequence is missing: %v\n%s%s", err, stdout, stderr)
	}
	command.Prints("Deleted 2 offsets.", "delete", "billing", "--topic", "left")
	command.Prints("billing classic Stable 1 2 orders\n", "list")
}

func TestActiveGroup(t *testing.T) {
	b, command := startWithGroup(t)
	consumer := b.Client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(),
		kgo.ClientID("app\x1b[2J"), kgo.FetchMaxWait(100*time.Millisecond))
	clitest.Check(t, consumer.PollFetches(t.Context()).Err())
	command.Prints("billing classic Stable 1 2 orders\n", "list")
	command.Prints(`orders 1 - 0 - - app\x1b[2J`, "describe", "billing")
	plan, warnings, err := command.Run("reset", "billing", "--to", "end", "--dry-run")
	if err != nil || !strings.Contains(plan, "NEW-LAG") || !strings.Contains(warnings, "stop its consumers") {
		t.Errorf("the dry run returned %v, and printed:\n%s%s", err, warnings, plan)
	}
	command.Fails("stop its consumers", "reset", "billing", "--to", "end")
	command.Fails("stop its consumers", "delete", "billing", "--dry-run")
}

func TestGroupCompletionOmitsShellSyntax(t *testing.T) {
	b, command := startWithGroup(t)
	command.Output("reset", "b$HOME", "-t", "orders", "--to", "end")
	command.Flags = nil
	if got := command.Output("__complete", "describe", "-b", b.Addr(), "b"); got != "billing\n:4\n" {
		t.Errorf("got %q, want only billing", got)
	}
	command.Prints("orders\n", "__complete", "reset", "-b", b.Addr(), "--topic", "o")
}
