package integration_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/txnview"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/twophase"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// settings let a test write a transaction that no coordinator knows.
func settings(more ...string) []string {
	return kafkatest.QuickGroups(append([]string{
		"transaction.state.log.num.partitions", "2", "transaction.partition.verification.enable", "false",
	}, more...)...)
}

// startTransactionPages returns a console, and a Kafka client of its broker, which has the topic orders with two partitions.
func startTransactionPages(t testing.TB, more ...string) (*webtest.Client, *kafkatest.Client) {
	console := webtest.Start(t, settings(more...)...)
	c := console.Broker.Dial()
	c.CreateTopic("orders", 2, "retention.ms", "-1")
	return console, c
}

func begin(c *kafkatest.Client, id string) *kafkatest.TxnClient {
	c.FindTxnCoordinator(id)
	return c.InitTxn(id, false)
}

func write(p *kafkatest.TxnClient, topic string, partition int32, values ...string) {
	p.T.Helper()
	kafkatest.WantCode(p.T, "adding the partition", p.AddPartitions(topic, partition), nil)
	writeOnly(p, topic, partition, values...)
}

func writeOnly(p *kafkatest.TxnClient, topic string, partition int32, values ...string) {
	p.T.Helper()
	kafkatest.WantCode(p.T, "writing", p.Write(9, topic, partition, values...), nil)
}

func stranger(c *kafkatest.Client) *kafkatest.TxnClient {
	return &kafkatest.TxnClient{Client: c, TransactionalID: "lost", Producer: batch.Producer{ID: 77}}
}

func list(c *webtest.Client, query string) (listed txnview.Listed) {
	c.T.Helper()
	c.Get("/api/v1/transactions" + query).Want(http.StatusOK).JSON(&listed)
	return listed
}

// only returns the one transaction that holds something back.
func only(c *webtest.Client) txnview.Transaction {
	c.T.Helper()
	listed := list(c, "")
	if len(listed.Items) != 1 {
		c.T.Fatalf("want one transaction: %+v", listed)
	}
	return listed.Items[0]
}

func TestEveryOpenTransactionIsListed(t *testing.T) {
	console, c := startTransactionPages(t)
	write(begin(c, "a-oldest"), "orders", 0, "a", "b")
	write(begin(c, "b-later"), "orders", 0, "c")
	writeOnly(stranger(c), "orders", 0, "d")
	kafkatest.WantCode(t, "adding the partition", begin(c, "c-unwritten").AddPartitions("orders", 1), nil)
	begin(c, "idle")

	var got []string
	for after, more := "", true; more; more = after != "" {
		listed := list(console, "?sort=transactional_id&limit=1&after="+after)
		one := listed.Items[0]
		got, after = append(got, fmt.Sprint(one.ID, " ", one.Status, " ", one.Waiting, " ", listed.Incomplete)), listed.Next
	}
	want := []string{" hanging 1 false", "a-oldest open 4 false", "b-later open 2 false", "c-unwritten open 0 false"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	console.Get("/transactions").Want(http.StatusOK, "behind an older one", "--start-offset 3").
		Without("partitions/0/abort")

	console.Broker.SetLeader("orders", 1, replica.NoLeader, 1)
	console.Get("/transactions").Want(http.StatusOK, "Some transactions may be missing", "1 partition without a leader")
}

func TestOpenTransaction(t *testing.T) {
	console, c := startTransactionPages(t)
	console.Get("/transactions").Want(http.StatusOK, "No open transactions")
	console.Get("/api/v1/transactions").Want(http.StatusOK, `"items":[]`, `"silent_brokers":[]`)
	console.Get("/api/v1/transactions/payments/explain").Want(http.StatusNotFound, "does not exist")
	if console.Broker.Topic("__transaction_state") != nil {
		t.Error("looking has created __transaction_state")
	}

	c.Produce("orders", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", 1)))
	first, second := begin(c, "payments"), begin(c, "refunds")
	write(first, "orders", 0, "a", "b")
	write(first, "orders", 1, "c")
	write(second, "orders", 0, "d")

	// A request that is rejected does not make its sender the transaction's client.
	fenced := *first
	fenced.Client = console.Broker.Dial()
	fenced.Producer.Epoch += 5
	kafkatest.WantCode(t, "ending with another epoch", fenced.End(true), kerr.ProducerFenced)

	got := list(console, "?sort=transactional_id").Items[0]
	want := txnview.Partition{
		Topic: "orders", Leader: console.Broker.NodeID(), LastStable: 1, HighWatermark: 4, Waiting: 3, Later: 1,
	}
	if got.ID != "payments" || got.Status != txnview.Open || got.ProducerID != first.Producer.ID || got.Waiting != 4 ||
		got.Address != c.Conn.LocalAddr().String() || got.ClientID == "" || len(got.Partitions) != 2 ||
		got.Partitions[0] != want || got.Command != "gregor cluster txn abort payments" {
		t.Errorf("got %+v", got)
	}
	// The coordinator looks for timed-out transactions every ten seconds.
	if timeout := got.AbortsAt.Sub(got.Since); timeout < 59*time.Second || timeout > 71*time.Second {
		t.Errorf("a timeout of a minute aborts it after %v", timeout)
	}
	console.Get("/transactions").Want(http.StatusOK, `href="/transactions/payments"`, "orders-1", "refunds", "2 of 2")
	console.Get("/transactions/payments").Want(http.StatusOK, "4 records in orders-0 and 1 other partition",
		got.Command.Text().With(" -b "+console.Broker.Addr()))
	console.Get("/transactions?q=nothing").Want(http.StatusOK, "No transaction matches")
	console.Get("/api/v1/transactions?sort=size").Want(http.StatusBadRequest, "records_waiting")

	var behind txnview.Report
	console.Get("/api/v1/transactions/refunds/explain").Want(http.StatusOK).JSON(&behind)
	if all := behind.Transactions; len(all) != 2 || all[0].ID != "refunds" || all[0].Waiting != 1 ||
		all[1].ID != "payments" {
		t.Errorf("a transaction behind another: %+v", behind)
	}

	kafkatest.WantCode(t, "commit", first.End(true), nil)
	waittest.For(t, func() bool {
		return strings.Contains(console.Get("/transactions/payments").Body, "Its last one was committed.")
	})
	waittest.For(t, func() bool { return list(console, "").Total == 1 && only(console).ID == "refunds" })
}

func TestHangingTransactions(t *testing.T) {
	console, c := startTransactionPages(t)
	writeOnly(stranger(c), "orders", 0, "a", "b")
	// The command has to name the transaction's first offset, which the last stable offset no longer is.
	kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 1, kafkatest.DeleteRecordsRequest("orders", 0, 1))
	got := only(console)
	if got.Status != txnview.Hanging || got.ProducerID != 77 || got.Partitions[0].LastStable != 1 || !got.Overdue() ||
		got.Command != "gregor cluster txn abort --topic orders --partition 0 --start-offset 0" {
		t.Errorf("got %+v", got)
	}
	console.Get("/transactions").Want(http.StatusOK, "No coordinator knows it",
		got.Command.Text().With(" -b "+console.Broker.Addr()))
	kafkatest.WantCode(t, "abort", c.WriteMarker("orders", 77, false), nil)

	// A coordinator knows this producer, but not that it has written to partition 1.
	p := begin(c, "payments")
	console.Broker.AwaitCoordinators()
	write(p, "orders", 0, "c")
	writeOnly(p, "orders", 1, "d")
	var report txnview.Report
	console.Get("/api/v1/transactions/payments/explain").Want(http.StatusOK).JSON(&report)
	holds := txnview.ByPartition(report)
	if len(holds) != 2 || holds[txnview.TopicPartition{Topic: "orders"}].By.Status != txnview.Open ||
		holds[txnview.TopicPartition{Topic: "orders", Partition: 1}].By.Status != txnview.Hanging {
		t.Errorf("got %+v", report)
	}
	console.Get("/transactions/payments").Want(http.StatusOK, "--partition 1 --start-offset 0")
	page := list(console, "?limit=1&sort=status")
	next := list(console, "?limit=1&sort=status&after="+page.Next)
	if page.Total != 2 || page.Items[0].Status != txnview.Hanging || next.Items[0].ID != "payments" || next.Next != "" {
		t.Errorf("pages: %+v, then %+v", page, next)
	}
}

// A transaction that ends between the questions to its leader and to its coordinator is known to neither.
func TestTransactionThatEndsMeanwhileDoesNotHang(t *testing.T) {
	console, c := startTransactionPages(t)
	b, p := console.Broker, begin(c, "payments")
	b.AwaitCoordinators()
	write(p, "orders", 0, "a")

	// The leader reads the clock before it looks at a partition, so at the second reading it has seen partition 0.
	readings := 0
	now := func() time.Time {
		if readings++; readings == 2 {
			p.End(true)
			c.InitTxn("payments", false) // waits for the markers
		}
		return time.Now()
	}
	registry := brokertest.Part[*relay.Registry](b)
	txnview.Register(registry, txnview.Config{Catalog: b.Replicas().Catalog(), Coordinator: b.Transactions(), Now: now})
	waittest.For(t, func() bool { return b.Partition("orders", 0).Log.HighWatermark() == 1 })
	caller := registry.NewCaller(api.Anonymous(), netip.MustParseAddrPort("127.0.0.1:1"))
	report, err := txnview.Holding(t.Context(), caller, txnview.Scope{Topics: []string{"orders"}})
	if err != nil || len(report.Transactions) != 0 || readings != 4 {
		t.Errorf("after %d looks at partitions: %+v, %v", readings, report, err)
	}
}

func TestTwoPhaseCommit(t *testing.T) {
	console, c := startTransactionPages(t, kafkatest.TwoPhaseSetting, "true")
	c.FindTxnCoordinator("xa")
	p := &kafkatest.TxnClient{Client: c, TransactionalID: "xa"}
	kafkatest.WantCode(t, "init", kafkatest.Retry(t, func() int16 {
		resp := kafkatest.Do[*twophase.Response](c, twophase.Version, kafkatest.TwoPhaseInitRequest("xa", false))
		p.Producer = batch.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
		return resp.ErrorCode
	}), nil)
	write(p, "orders", 0, "a")
	if got := only(console); got.Status != txnview.TwoPhase || !got.AbortsAt.IsZero() {
		t.Errorf("got %+v", got)
	}
	console.Get("/transactions/xa").Want(http.StatusOK, "two-phase commit and has no timeout", "never")
}

func TestMarkerThatIsNotReplicated(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{}, webtest.Settings(settings()...)...)
	// The followers never answer, and a question would wait for them.
	all := b.Cluster().Snapshot().Brokers
	lost := stranger(b.Dial())
	req := lost.BatchRequest(brokertest.ReplicatedTopic, 0, "a")
	req.Acks = 1
	b.Call(9, req).Response()
	b.AwaitSync()
	b.Commit(1)
	marker := b.Call(1, kafkatest.MarkerRequest(brokertest.ReplicatedTopic, 77, 0, 0, false))
	b.AwaitSync()

	setBrokers(b.Broker, all[:1])
	if got := only(webtest.For(b.Broker)); got.Status != txnview.Replicating || got.Command != "" {
		t.Errorf("got %+v", got)
	}
	setBrokers(b.Broker, all)
	b.Commit(2)
	marker.Response()
}

func TestHostileIDs(t *testing.T) {
	console, c := startTransactionPages(t)
	long := strings.Repeat("x", 32_000)
	for id, command := range map[string]string{
		"<script>alert(1)</script>": "gregor cluster txn abort '<script>alert(1)</script>'",
		"..":                        "gregor cluster txn abort ..",
		"--yes":                     "gregor cluster txn abort -- --yes",
		"a/b%2F\n\u202e\xff'":       `gregor cluster txn abort $'a/b%2F\012\342\200\256\377\047'`,
		"nul\x00":                   "",
		long:                        "gregor cluster txn abort " + long,
	} {
		p := begin(c, id)
		write(p, "orders", 0, "a")
		if got := only(console); string(got.Command) != command || len(got.Text) > 500 || strings.ContainsAny(got.Text, "\n\u202e") {
			t.Errorf("%.40q: the command is %.80q and the text %.600q", id, got.Command, got.Text)
		}
		for _, path := range []string{"/transactions", "/transactions/" + web.Segment(id)} {
			console.Get(path).Want(http.StatusOK, "orders-0").Without("<script>alert", "\u202e", "\xff", "\x00")
		}
		p.End(false)
		waittest.For(t, func() bool { return list(console, "").Total == 0 })
	}
}
