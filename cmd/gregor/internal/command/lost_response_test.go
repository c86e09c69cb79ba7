package command_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/find"
	"gregor/cmd/gregor/internal/command/group"
	"gregor/cmd/gregor/internal/command/health"
	"gregor/cmd/gregor/internal/command/produce"
	"gregor/cmd/gregor/internal/command/topic"
)

func TestChangeWhoseResponseIsLostSucceeds(t *testing.T) {
	b := embedtest.StartBroker(t)
	losing := func(key kmsg.Key, c clitest.Command) clitest.Command {
		c.Flags = []string{"-b", startHosted(t, b.Addr(), loses, key)}
		return c
	}
	wantPartitions := func(want int) {
		t.Helper()
		m, err := kadm.NewClient(b.Client()).Metadata(t.Context())
		if got := len(m.Topics["orders"].Partitions); got != want || err != nil {
			t.Errorf("the topic has %d partitions, want %d: %v", got, want, err)
		}
	}
	topics, groups := b.Command(topic.Command), b.Command(group.Command)

	losing(kmsg.CreateTopics, topics).Prints("Created 1 topic.", "create", "orders", "-p", "2")
	wantPartitions(2)
	topics.Fails("already exists", "create", "orders")
	losing(kmsg.CreatePartitions, topics).Prints("Altered topic", "alter", "orders", "-p", "4")
	wantPartitions(4)

	groups.Output("reset", "billing", "--topic", "orders", "--to", "start")
	losing(kmsg.DeleteGroups, groups).Prints("Deleted 1 group.", "delete", "billing")
	if listed, err := b.Admin.ListGroups(t.Context()); slices.Contains(listed.Groups(), "billing") || err != nil {
		t.Errorf("the groups are %v: %v", listed.Groups(), err)
	}

	losing(kmsg.DeleteTopics, topics).Prints("Deleted 1 topic.", "delete", "orders")
	wantPartitions(0)
}

func TestAnotherClientsChangeIsNotTakenForTheLostOne(t *testing.T) {
	b := embedtest.StartBroker(t)
	overtaken := func(key kmsg.Key, args ...string) clitest.Command {
		p := &hostedProxy{t: t, broker: b.Addr(), how: loses, denied: []kmsg.Key{key}}
		p.instead = func() { _, _, _ = b.Command(topic.Command).Run(args...) } // if it fails, the command succeeds
		return clitest.Command{T: t, Build: topic.Command, Flags: []string{"-b", p.start()}}
	}
	overtaken(kmsg.CreateTopics, "create", "orders").Fails("already exists", "create", "orders", "-c", "cleanup.policy=compact")
	overtaken(kmsg.CreatePartitions, "alter", "orders", "-p", "8").Fails("may have been made", "alter", "orders", "-p", "4")
}

func TestThrottleThatOutlastsTheTimeoutIsNoOutage(t *testing.T) {
	b := embedtest.StartBroker(t, "quota.window.num=2")
	b.CreateTopic("orders", 1)
	b.Produce(&kgo.Record{Topic: "orders", Value: []byte("oldest")})
	_, err := b.Admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id"}},
		Ops: []kadm.AlterClientQuotaOp{
			{Key: "producer_byte_rate", Value: 200_000}, {Key: "consumer_byte_rate", Value: 200_000},
		},
	}})
	clitest.Check(t, err)
	command := b.Command(produce.Command)
	command.Stdin = strings.Repeat(strings.Repeat("x", 999)+"\n", 1100)
	command.Output("orders", "--timeout", "2s")

	// A search begins with the newest records, and is throttled for them before it gets to the oldest.
	b.Command(find.Command).Prints("oldest", "orders", "--text", "oldest", "--timeout", "2s")

	// This search ends before its pause, which falls on the next command with the same client id.
	b.Command(find.Command).Output("orders", "--text", "x", "--count", "1100")
	b.Command(health.Command).Output("--timeout", "2s")
}
