package command_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/group"
	"gregor/cmd/gregor/internal/command/queue"
	"gregor/cmd/gregor/internal/command/stats"
	"gregor/cmd/gregor/internal/command/topic"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

func TestMarkersAreNeitherLagNorRecords(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t)
	b.CreateTopic("t", 1)
	client := b.Client(kgo.TransactionalID("id"))
	for _, commit := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryCommit} {
		clitest.Check(t, client.BeginTransaction())
		clitest.Check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
		clitest.Check(t, client.EndTransaction(t.Context(), commit))
	}
	waittest.For(t, func() bool {
		ends, err := b.Admin.ListCommittedOffsets(t.Context(), "t")
		return err == nil && ends["t"][0].Offset == 6
	})
	var afterTheLastRecord kadm.Offsets
	afterTheLastRecord.AddOffset("t", 0, 5, -1)
	clitest.Check(t, b.Admin.CommitAllOffsets(t.Context(), "reader", afterTheLastRecord))

	for _, args := range []string{"list", "describe reader"} {
		got := strings.Join(strings.Fields(b.Command(group.Command).Output(strings.Fields(args+" --format json")...)), "")
		if !strings.Contains(got, `"lag":0`) || strings.Contains(got, `"lag":1`) {
			t.Errorf("group %s: got %s, want no lag", args, got)
		}
	}
	stdout, stderr, err := b.Command(topic.Command).Run("trim", "t", "--before", "end", "--yes")
	if err != nil || !strings.Contains(stdout+stderr, "Deleted 2 records") {
		t.Errorf("got %q, %q, %v", stdout, stderr, err)
	}
}

func TestAnOfflineCoordinatorIsNotTakenForOneWithoutGroups(t *testing.T) {
	t.Parallel()
	c := embedtest.StartCluster(t, func(_ int, config *broker.Config) {
		config.Settings["offsets.topic.num.partitions"] = "3"
		config.Settings["offsets.topic.replication.factor"] = "1"
	})
	client, err := kgo.NewClient(append(question.ClientOptions(), kgo.SeedBrokers(c.Addrs[0]))...)
	clitest.Check(t, err)
	defer client.Close()
	admin := kadm.NewClient(client)
	waittest.For(t, func() bool { return admin.FindGroupCoordinators(t.Context(), "any").Ok() })
	c.Stop(3)
	// Most users may not describe the log, so the broker has to tell them without Metadata, and of nothing else.
	var offline []protocol.OfflineCoordinator
	ask := func(log string) error {
		subject := protocol.Subject{Name: log}
		return question.AskBroker(t.Context(), client.SeedBrokers()[0], protocol.OfflineCoordinators, subject, &offline)
	}
	waittest.For(t, func() bool { return ask(inventory.GroupLog) == nil && len(offline) == 1 })
	if err := ask("orders"); !errors.Is(err, kerr.InvalidRequest) {
		t.Errorf("asking about another topic: got %v, want a refusal", err)
	}

	groups := clitest.Command{T: t, Build: group.Command, Flags: []string{"-b", c.Addrs[0]}}
	if stdout, stderr, err := groups.Run("list"); err != nil || !strings.Contains(stderr, "some groups may be missing") {
		t.Errorf("group list: got %q, %q, %v", stdout, stderr, err)
	}
	groups.Fails("a coordinator is offline", "describe", "any")

	stdout, stderr, err := clitest.Command{T: t, Build: stats.Command, Flags: []string{"-b", c.Addrs[0]}}.Run("--format", "json")
	if err != nil || !strings.Contains(stderr, "the number of groups is unknown") {
		t.Errorf("cluster stats: got %q, %q, %v", stdout, stderr, err)
	}
	stdout, stderr, err = clitest.Command{T: t, Build: queue.Command, Flags: []string{"-b", c.Addrs[0]}}.Run("list")
	if err != nil || !strings.Contains(stderr, "some queues may be missing") {
		t.Errorf("queue list: got %q, %q, %v", stdout, stderr, err)
	}
}
