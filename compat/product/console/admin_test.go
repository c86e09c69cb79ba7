package console

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/cluster"
	"gregor/compat/internal/long"
	"gregor/internal/testkit/seedtest"
)

func administration(b *browser, client outside) {
	b.follow("Brokers")
	b.follow("Settings")
	b.filter("retention")
	b.miss("log.segment.bytes")
	b.follow("log.retention.ms")
	b.submit("Save setting", "value", "6d")
	b.see("in every topic")
	b.audit("broker-settings")
	b.follow("Confirm the change")
	b.see("518400000")
	b.follow("Moves")
	b.see("Nothing is moving")

	b.open("/groups/billing")
	b.follow("Settings")
	b.follow("gregor.share.backoff.ms")
	b.submit("Save setting", "value", "5s")
	b.see("5000", "Set here")

	b.open("/topics/orders/partitions")
	b.follow("Trim")
	b.submit("Preview", "before", "10", "partitions", "0-1")
	b.see("20 records to delete")
	b.audit("trim")
	before := client.offsets("orders")
	b.submit("Delete records", "confirm", "orders")
	b.see("Deleted 20 records.")
	client.want("the deleted records", before-client.offsets("orders"), "20")

	b.open("/topics/inventory/partitions")
	b.follow("Add partitions")
	b.submit("Preview", "partitions", "4")
	b.see("From 2 to 4 partitions")
	b.submitTwice("Add partitions")
	b.see("The topic now has 4 partitions.", "4 of 4")
	client.want("the partitions", client.partitions("inventory"), "4")

	b.follow("Transactions")
	b.follow(shownHostile)
	b.follow("Abort")
	b.fill("Abort transaction", "confirm", "no")
	b.load(http.StatusBadRequest, b.mouse("Abort transaction"))
	b.audit("abort")
	b.submitTwice("Abort transaction", "confirm", "abort")
	b.see("Aborted the transaction.", "payments-1")
	b.miss(shownHostile)
	transactions, err := client.admin().ListTransactions(b.t.Context(), nil, []string{"Ongoing"})
	check(b.t, err)
	client.want("the open transactions", transactions.TransactionalIDs(), "[payments-1]")
}

// TestMoves starts and cancels moves in a cluster, where a throttle keeps them from finishing.
func TestMoves(t *testing.T) {
	long.Only(t)
	t.Parallel()
	configs, console := cluster.Configs(t, 3), harness.FreeAddr(t)
	configs[0].Flags = append(configs[0].Flags, "--http", console)
	nodes := cluster.Start(t, configs)
	client := nodes[0].Client(t)
	_, err := kadm.NewClient(client).CreateTopic(t.Context(), 2, 1,
		map[string]*string{"leader.replication.throttled.replicas": new("*")}, "orders")
	check(t, err)
	noise := seedtest.Noise(t)
	for n := range 24 {
		value := make([]byte, 500_000)
		noise.Read(value)
		produce(t, client, &kgo.Record{Topic: "orders", Partition: int32(n % 2), Key: fmt.Append(nil, n), Value: value})
	}

	b := startBrowser(t, "http://"+console)
	b.open("/brokers/default/settings")
	b.audit("cluster-settings")
	b.open("/brokers/default/settings?q=leader.replication.throttled.rate")
	b.follow("set a key of this name")
	b.submit("Save setting", "value", "1000")
	b.open("/topics/orders/partitions")
	b.audit("cluster-partitions")
	b.follow("Add partitions")
	b.submit("Preview", "partitions", "4")
	b.audit("add-partitions")
	b.follow("Cancel")
	b.follow("Move replicas")
	b.submit("Preview", "to", "replication_factor", "value", "3")
	b.audit("move-replicas")
	b.submitTwice("Start moves", "confirm", "move")
	b.see("Started 2 moves.", "orders-0", "orders-1")
	b.audit("moves")
	b.follow("Cancel all")
	b.audit("cancel-moves")
	b.submit("Stop moving", "confirm", "cancel")
	b.see("Cancelled 2 moves.", "Nothing is moving")
}
