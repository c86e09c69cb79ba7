package command_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/command/explain"
	"gregor/cmd/gregor/internal/command/group"
	"gregor/cmd/gregor/internal/command/health"
	"gregor/cmd/gregor/internal/command/queue"
	"gregor/internal/testkit/waittest"
)

// awaitText runs a command until its output and its warnings contain a text, and returns them.
func awaitText(t *testing.T, run func(...string) (string, string, error), want string, args ...string) (got string) {
	t.Helper()
	waittest.Until(t, func() error {
		stdout, stderr, err := run(args...)
		got = strings.Join(strings.Fields(stdout+stderr), " ")
		if !strings.Contains(got, want) {
			return fmt.Errorf("%q printed %q, %v; want %q", args, got, err, want)
		}
		return nil
	})
	return got
}

func TestQueueList(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t)
	q, why := b.Command(queue.Command), b.Command(explain.Command)
	wantSound := func(row string) {
		t.Helper()
		if got := awaitText(t, q.Run, row, "list"); strings.Contains(got, "warning") {
			t.Fatal(got)
		}
	}
	q.Output("create", "jobs", "--group=workers")
	wantSound("jobs workers 0 0 0 0 -")
	b.Produce(&kgo.Record{Topic: "jobs", Value: []byte("job")})
	awaitText(t, b.Command(group.Command).Run, "jobs workers 0 1 0 0", "describe", "workers")
	why.Prints("no worker for 1 waiting job", "group", "workers")

	worker := b.Client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"), kgo.FetchMaxWait(100*time.Millisecond))
	fetched := worker.PollFetches(t.Context())
	clitest.Check(t, fetched.Err())
	wantSound("jobs workers 1 0 1 0")
	fetched.Records()[0].Ack(kgo.AckReject)
	worker.Close()
	awaitText(t, q.Run, "jobs workers 0 0 0 1 -", "list")
	why.Prints("gregor queue replay jobs --group workers -b "+b.Addr(), "group", "workers")
	q.Output("replay", "jobs", "--group=workers", "--from=end")
	wantSound("jobs workers 0 0 0 0 -")
}

func TestUnreadRecordsInTieredStorage(t *testing.T) {
	t.Parallel()
	b := embedtest.StartTieredBroker(t)
	g, config := b.Command(group.Command), b.Command(configs.Command)
	b.CreateTopic("orders", 1)
	b.Produce(&kgo.Record{Topic: "orders", Timestamp: time.Now().Add(-9 * time.Hour)})
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 0, -1)
	clitest.Check(t, b.Admin.CommitAllOffsets(t.Context(), "billing", offsets))
	b.Offload("orders")
	g.Prints("No loss", "accept-loss", "billing")

	config.Output("set", "--topic=orders", "retention.ms=10h", "--yes")
	awaitText(t, g.Run, "will soon delete 1 record", "describe", "billing")
	config.Output("set", "--topic=orders", "retention.ms=1h", "--yes")
	awaitText(t, g.Run, "gregor repair --group=billing -b "+b.Addr(), "describe", "billing")
	awaitText(t, b.Command(health.Command).Run, "gregor repair --group=billing -b "+b.Addr())
	b.Command(repairCommand).Prints("deleted 1 record", "unread_deleted", "accept", "--group=billing", "--dry-run")
	g.Prints("Accepted the loss of 1 record", "accept-loss", "billing")
	g.Prints("No loss", "accept-loss", "billing")
}
