package command_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
)

func describeGroup(t *testing.T, command clitest.Command, name string) (g struct {
	Epoch   int32
	Members []struct {
		ID       string `json:"member_id"`
		Epoch    *int32
		Protocol string
	}
	Partitions []struct {
		Member   string   `json:"member_id"`
		SharedBy []string `json:"member_ids"`
	}
}) {
	t.Helper()
	clitest.Check(t, json.Unmarshal([]byte(command.Output("describe", name, "--format", "json")), &g))
	if g.Epoch < 1 || len(g.Members) != 1 || *g.Members[0].Epoch < 1 {
		t.Fatalf("want an epoch and one member with an epoch, got %+v", g)
	}
	return g
}

func TestConsumerGroup(t *testing.T) {
	t.Parallel()
	b, command := startWithGroup(t)
	consumer := b.Client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(),
		kgo.ServerSideBalancer(), kgo.FetchMaxWait(100*time.Millisecond))
	clitest.Check(t, consumer.PollFetches(t.Context()).Err())
	command.Prints("billing consumer Stable 1 2 orders\n", "list")
	command.Prints(" uniform\n", "describe", "billing")
	if g := describeGroup(t, command, "billing"); g.Members[0].Protocol != "consumer" || g.Partitions[0].Member != g.Members[0].ID {
		t.Errorf("got %+v", g)
	}
	command.Fails("stop its consumers", "reset", "billing", "--to", "end")

	clitest.Check(t, consumer.LeaveGroupContext(t.Context()))
	command.Fails("not a share group", "reset", "billing", "--share", "--to", "end")
	command.Output("reset", "billing", "--to", "end")
	command.Prints("billing consumer Empty 0 0 orders\n", "list")
	command.Prints("Deleted 1 group.", "delete", "billing")
	command.Prints("[]\n", "list", "--format", "json")
}

func TestShareGroup(t *testing.T) {
	t.Parallel()
	b, command := startWithGroup(t)
	command.Output("reset", "workers", "--share", "--topic", "orders", "--to", "start")
	command.Prints("workers share Empty 0 3 orders\n", "list")

	worker := b.Client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(100*time.Millisecond))
	fetches := worker.PollFetches(t.Context())
	clitest.Check(t, fetches.Err())
	for _, r := range fetches.Records() {
		if r.Offset == 0 {
			r.Ack(kgo.AckAccept)
		}
	}
	clitest.Check(t, worker.FlushAcks(t.Context()))
	command.Prints("START END LAG LAG-TIME MEMBERS\norders 0 1 3 2 5h", "describe", "workers")
	if g := describeGroup(t, command, "workers"); len(g.Partitions[0].SharedBy) != 1 {
		t.Errorf("got %+v", g)
	}
	command.Fails("stop its consumers", "delete", "workers")

	clitest.Check(t, worker.LeaveGroupContext(t.Context()))
	command.Prints("orders 0 1 2 1\n", "reset", "workers", "--shift", "1", "--topic", "orders:0")
	command.Prints("workers share Empty 0 1 orders\n", "list")
	command.Prints("Deleted 1 group.", "delete", "workers")
	command.Fails("does not exist", "describe", "workers")
}
