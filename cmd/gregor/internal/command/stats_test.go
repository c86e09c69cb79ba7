package command_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/stats"
)

func TestStatsViews(t *testing.T) {
	b := embedtest.StartBroker(t)
	b.CreateTopic("empty", 1)
	b.CreateTopic("orders", 2)
	b.Produce(&kgo.Record{Topic: "orders", Partition: 1})
	command := b.Command(stats.Command)
	command.Prints(`"topics":2,"partitions":3,"records":1,"bytes":68,"groups":0`, "--format", "json")
	command.Prints("orders 2 1 1 68B\nempty", "topics")
	command.Prints("SIZE\norders 0 0 0 0 0B\norders 1 0 1 1 68B\n", "offsets", "orders")
	command.Prints("0.0 records/s 0B/s (total)", "live", "-n", "1", "--interval", "100ms")
	command.Fails("at least 100ms", "live", "--interval", "0")
	command.Fails("did you mean offsets?", "ofsets")

	clients := b.Command(stats.ClientsCommand)
	clients.Prints(" 68B 1 0B 0 - ", "orders", "--last", "1h")
	clients.Prints("name no application", "empty")
	clients.Fails("did you mean orders?", "order")
	clients.Fails("from 1s to 1h", "--last", "2h")
}
