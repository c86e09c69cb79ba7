package integration_test

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/refusal"
	"gregor/broker/internal/operate/inspect/refusalview"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func refusedWrites(console *webtest.Client, search string) []refusalview.Refusal {
	var listed refusalview.Listed
	console.Get("/api/v1/clients/refusals?q=" + search).Want(http.StatusOK).JSON(&listed)
	return listed.Items
}

func refusalProblems(c *kafkatest.Client) problem.List {
	return clusterProblems(c, problem.Scope{All: true}).Where(func(p problem.Problem) bool {
		return p.Kind == problem.WritesRefused
	})
}

func recordOf(size int) kafkatest.Record {
	return kafkatest.NewRecord("k", strings.Repeat("v", size), kafkatest.NowMillis())
}

func TestRefusedWritesAreShownWithTheirFix(t *testing.T) {
	t.Parallel()
	log := new(kafkatest.LogBuffer)
	b := startOverview(t, broker.Config{Logger: slog.New(slog.NewTextHandler(log, nil))},
		webtest.Settings(registryListener, anyPort)...)
	console, client := webtest.For(b), b.Dial()
	client.ID = "<b>shop\n"
	large, small := recordOf(1500000), recordOf(1)
	for i, c := range []struct {
		reason     refusal.Reason
		key, value string // a setting of the topic
		version    int16
		records    []byte
		fixKey     string // the fix names this setting, unless it is up to the producer
		fixValue   string // taken from the command if it is empty
		fixed      []byte
	}{
		{reason: refusal.TooLarge, version: 9, records: kafkatest.Batch(t, 0, large), fixKey: "max.message.bytes"},
		{reason: refusal.TooLarge, version: 2, records: kafkatest.MessageSet(t, 1, 0, large), fixKey: "max.message.bytes"},
		{reason: refusal.AboveSegment, key: "segment.bytes", value: "1048576", version: 9,
			records: kafkatest.Batch(t, 0, recordOf(1048510)), fixKey: "segment.bytes"},
		{reason: refusal.TooLargeInside, key: "max.decompressed.message.bytes", value: "100000", version: 9,
			records: kafkatest.Batch(t, batch.Gzip, large), fixKey: "max.decompressed.message.bytes", fixValue: "2000000"},
		{reason: refusal.NoSchema, key: "gregor.value.schema.validation", value: "true", version: 9,
			records: kafkatest.Batch(t, 0, small), fixKey: "gregor.value.schema.validation", fixValue: "false"},
		{reason: refusal.Timestamp, key: "message.timestamp.before.max.ms", value: "60000", version: 9,
			records: kafkatest.Batch(t, 0, kafkatest.NewRecord("k", "v", small.Timestamp-120000)),
			fixKey:  "message.timestamp.before.max.ms", fixValue: "86400000"},
		{reason: refusal.NoKey, key: "cleanup.policy", value: "compact", version: 0,
			records: kafkatest.Message(0, 0, 0, 0, nil, []byte("v")), fixed: kafkatest.Batch(t, 0, small)},
		{reason: refusal.Format, version: 6, records: kafkatest.Batch(t, batch.Zstd, small), fixed: kafkatest.Batch(t, 0, small)},
	} {
		topic := fmt.Sprint("case-", i)
		client.CreateTopic(topic, 1)
		if c.key != "" {
			kafkatest.WantCode(t, topic, client.SetTopicConfig(topic, c.key, c.value), nil)
		}
		accepts := func(records []byte) bool {
			resp := kafkatest.Do[*kmsg.ProduceResponse](client, c.version, kafkatest.ProduceRequest(topic, 0, -1, records))
			return resp.Topics[0].Partitions[0].ErrorCode == 0
		}
		waittest.For(t, func() bool { return !accepts(c.records) && len(refusedWrites(console, topic)) > 0 })
		got := refusedWrites(console, topic)[0]
		if got.Reason != c.reason || got.ClientID != client.ID {
			t.Fatalf("got %+v, want %s", got, c.reason)
		}
		inHealth := func() bool { return strings.Contains(fmt.Sprint(refusalProblems(client)), topic) }
		if !inHealth() || !strings.Contains(log.String(), fmt.Sprintf("reason=%s topic=%s", c.reason, topic)) {
			t.Errorf("%s is not in both %v and %s", c.reason, refusalProblems(client), log)
		}
		console.Get("/api/v1/topics/"+topic+"/explain").Want(http.StatusOK, got.Cause, got.Fix, "shop")
		for _, page := range []string{"/", "/clients/refusals", "/topics/" + topic + "/why"} {
			console.Get(page).Want(http.StatusOK, got.Cause, "&lt;b&gt;shop").Without("<b>shop")
		}

		if c.fixKey != "" {
			if _, suggested, found := strings.Cut(string(got.Command), c.fixKey+"="); found {
				c.fixValue = strings.Fields(suggested)[0]
			}
			kafkatest.WantCode(t, string(got.Command), client.SetTopicConfig(topic, c.fixKey, c.fixValue), nil)
			c.fixed = c.records
		}
		if !accepts(c.fixed) || (c.fixKey != "" && inHealth()) {
			t.Errorf("%s: the fix does not help: %v", c.reason, refusalProblems(client))
		}
	}
	all := refusalProblems(client)
	for purpose := problem.Readiness; purpose <= problem.NodeStopByMetadata; purpose++ {
		if v := all.Verdict(purpose); len(v.Failures) > 0 || len(v.Warnings) == 0 {
			t.Errorf("a client's mistake has the verdict %+v for purpose %d", v, purpose)
		}
	}
}

func TestRefusalsThatClientsOvercomeAreNoProblem(t *testing.T) {
	t.Parallel()
	console := webtest.Start(t)
	client := console.Broker.Dial()
	client.CreateTopic("orders", 1, "max.message.bytes", "1000")
	kafkatest.Do[*kmsg.ApiVersionsResponse](client, 3,
		&kmsg.ApiVersionsRequest{ClientSoftwareName: "apache-kafka-java", ClientSoftwareVersion: "4.1.0"})
	one, two := kafkatest.Batch(t, 0, recordOf(1)), kafkatest.Batch(t, 0, recordOf(600), recordOf(600))
	kafkatest.WantCode(t, "a batch to split", client.Produce("orders", 0, two).ErrorCode, kerr.MessageTooLarge)
	kafkatest.WantCode(t, "a new topic", client.Produce("later", 0, one).ErrorCode, kerr.UnknownTopicOrPartition)
	client.Produce("orders", 0, kafkatest.ProducerBatch(t, 0, 7, 0, 0, recordOf(1)))
	gap := kafkatest.ProducerBatch(t, 0, 7, 0, 5, recordOf(1))
	kafkatest.WantCode(t, "a gap", client.Produce("orders", 0, gap).ErrorCode, kerr.OutOfOrderSequenceNumber)
	if got := refusedWrites(console, ""); len(got) > 0 {
		t.Errorf("got %+v", got)
	}

	client.CreateTopic("closed", 1, "gregor.write.enabled", "false")
	kafkatest.WantCode(t, "a closed partition", client.Produce("closed", 0, one).ErrorCode, kerr.NotLeaderForPartition)
	console.Get("/api/v1/topics/closed/explain").Want(http.StatusOK, "a partition is closed", "partitions open closed")
	if got := refusalProblems(client); len(got) > 0 {
		t.Errorf("got %v", got)
	}
}

func TestRefusalsWithoutAResponse(t *testing.T) {
	t.Parallel()
	console := webtest.Start(t, "socket.request.max.bytes", "10000")
	client := console.Broker.Dial()
	client.CreateTopic("orders", 1, "gregor.write.enabled", "false")
	stranger := console.Broker.Dial()
	stranger.Conn.Write(append(binary.BigEndian.AppendUint32(nil, 1<<20), make([]byte, 20)...))
	stranger.Conn.Read(make([]byte, 1))
	for id, size := range map[string]int{"silent": 1, "uploader": 11000} {
		producer := console.Broker.Dial()
		producer.ID = id
		r := kafkatest.ProduceRequest("orders", 0, 0, kafkatest.Batch(t, 0, recordOf(size)))
		r.Version = 9
		producer.Send(r)
	}
	waittest.Until(t, func() error { return waittest.Equal(len(refusalProblems(client)), 2) })
	console.Get("/").Want(http.StatusOK, "silent", "a partition is closed", "uploader", "socket.request.max.bytes")
	if got := refusedWrites(console, ""); len(got) != 2 {
		t.Errorf("got %+v", got)
	}
}

func TestInstancesThatFenceEachOther(t *testing.T) {
	t.Parallel()
	clock := newClock()
	b := startOverview(t, broker.Config{Now: clock.now}, webtest.Settings("transaction.state.log.num.partitions", "1")...)
	console, client := webtest.For(b), b.Dial()
	client.ID = "twin"
	client.CreateTopic("orders", 1)
	running := begin(client, "outbox")
	for fencings := 1; fencings <= 3; fencings++ {
		old := running
		running = begin(client, "outbox")
		old.AddPartitions("orders", 0)
		old.Write(9, "orders", 0, "v")
		old.AddOffsets("billing")
		kafkatest.Retry(t, func() int16 { return old.CommitTxnOffset(3, "billing", "orders", 1) })
		kafkatest.WantCode(t, "the old instance", old.End(true), kerr.ProducerFenced)
		refused := fmt.Sprintf("Refused %d writes", 5*fencings)
		for _, page := range []string{"/transactions", "/transactions/outbox"} {
			console.Get(page).Want(http.StatusOK, refused, "twin", "its own transactional.id")
		}
		if got := refusalProblems(client); (len(got) == 1) != (fencings == 3) {
			t.Fatalf("after %d fencings: %v", fencings, got)
		}
	}

	other := begin(client, "outbox-2")
	for _, p := range []*kafkatest.TxnClient{running, other} {
		write(p, "orders", 0, "v")
		kafkatest.WantCode(t, "with an id of its own", p.End(true), nil)
	}
	clock.elapsed.Add(int64(refusal.Lasts))
	if got := refusalProblems(client); len(got) > 0 {
		t.Errorf("after the fix: %v", got)
	}

	init := kafkatest.InitProducerIDRequest(new("patient"), -1, -1)
	init.TransactionTimeoutMillis = int32(time.Hour.Milliseconds())
	kafkatest.Do[*kmsg.InitProducerIDResponse](client, 4, init)
	console.Get("/").Want(http.StatusOK, "patient", "transaction.max.timeout.ms")
}

func TestRefusalsOfAllLeaders(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3, webtest.Settings()...)
		client := c.Brokers[0].Dial()
		client.CreateTopic("orders", 3, "max.message.bytes", "1000")
		records := kafkatest.Batch(t, 0, recordOf(2000))
		for partition := range int32(3) {
			producer := c.Leader("orders", partition).Dial()
			waittest.For(t, func() bool {
				return producer.Produce("orders", partition, records).ErrorCode == kerr.MessageTooLarge.Code
			})
		}
		if got := refusalProblems(client); len(got) != 1 {
			t.Errorf("got %v, want one problem", got)
		}
		webtest.For(c.Brokers[0]).Get("/api/v1/topics/orders/explain").Want(http.StatusOK, "Refused 3 writes")
	})
}

func TestRefusalsNeedRights(t *testing.T) {
	t.Parallel()
	security := webtest.NewSecurity(t, "admin", "alice")
	console := security.For(brokertest.Start(t, t.TempDir(), settings(security.Settings...)...))
	admin, alice := console.Broker.DialAs("admin"), console.As("alice")
	admin.ID = "hr-export"
	admin.CreateTopic("salaries", 1, "max.message.bytes", "1000")
	admin.Produce("salaries", 0, kafkatest.Batch(t, 0, recordOf(2000)))
	for range 3 {
		old := begin(admin, "payroll")
		write(begin(admin, "payroll"), "salaries", 0, "v")
		old.Write(9, "salaries", 0, "v")
	}
	allow := func(kind kmsg.ACLResourceType, name string) {
		req := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:alice", Host: "*", Operation: kmsg.ACLOperationDescribe, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}}
		kafkatest.WantCode(t, "creating an ACL", kafkatest.Do[*kmsg.CreateACLsResponse](admin, 3, req).Results[0].ErrorCode, nil)
	}
	hidden := []string{"salaries", "hr-export", "payroll"}
	for i, grant := range []func(){
		func() { allow(kmsg.ACLResourceTypeTopic, "salaries") },
		func() { allow(kmsg.ACLResourceTypeCluster, "kafka-cluster") },
		func() { allow(kmsg.ACLResourceTypeTransactionalId, "payroll") },
	} {
		for _, page := range []string{"/", "/clients/refusals", "/api/v1/clients/refusals", "/transactions"} {
			alice.Get(page).Want(http.StatusOK).Without(hidden[i:]...)
		}
		grant()
		for _, page := range []string{"/", "/clients/refusals"} {
			alice.Get(page).Want(http.StatusOK, hidden[:i+1]...)
		}
	}

	console.Broker.DialAs("alice").Produce("salaries", 0, kafkatest.Batch(t, 0, recordOf(1)))
	alice.Get("/clients/refusals?q=denied").Want(http.StatusOK, "gregor security acl denied")
}
