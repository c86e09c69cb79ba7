package command_test

import (
	"context"
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/explain"
	"gregor/internal/config"
	"gregor/internal/protocol"
	"gregor/wire"
)

func beginTransaction(t *testing.T, b *embedtest.Broker, id string) {
	producer := b.Client(kgo.TransactionalID(id), kgo.ClientID("shop"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	clitest.Check(t, producer.BeginTransaction())
	clitest.Check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
}

func TestExplainTxn(t *testing.T) {
	b := embedtest.StartBroker(t)
	b.CreateTopic("orders", 1)
	explain := b.Command(explain.Command)
	explain.Prints("No transaction holds back read_committed consumers.\n", "txn")

	beginTransaction(t, b, "payments")
	explain.Prints(`Transaction "payments" of client "shop" at 127.0.0.1:`, "txn")
	explain.Prints("\norders 0 0 1 open ", "txn")
	explain.Prints(" 0 payments\n\nTo abort a transaction:\n gregor cluster txn abort payments -b "+explain.Flags[1]+"\n",
		"txn", "payments")
	explain.Fails("did you mean payments?", "txn", "payment")
	explain.Fails("is empty", "txn", "")
	checkJSON(t, explain.Output("txn", "--format", "json"))
}

func TestExplainNamesAreEscaped(t *testing.T) {
	b := embedtest.StartBroker(t)
	b.CreateTopic("orders", 1)
	beginTransaction(t, b, "a\x1b[2J\u202e\n'b")
	for _, format := range []string{"text", "json"} {
		out := b.Command(explain.Command).Output("txn", "--format", format)
		if strings.ContainsAny(out, "\x1b\u202e") || strings.Contains(out, "\n'b") || !strings.Contains(out, "[2J") {
			t.Errorf("as %s: %q", format, out)
		}
	}
}

func TestExplainTopic(t *testing.T) {
	b := embedtest.StartBroker(t)
	b.CreateTopic("orders", 3)
	beginTransaction(t, b, "payments")
	explain := b.Command(explain.Command)
	explain.Prints("PARTITION LEADER SIZE SEGMENTS OUTLOOK\n0 0 68B 1 The oldest", "topic", "orders")
	explain.Prints("1 There are no records.\n2 0 0B 1 As in partition 1.\n", "topic", "orders")
	b.CreateTopic("idle", 3)
	if out := explain.Output("topic", "idle"); strings.Count(out, "There are no records.") != 1 {
		t.Errorf("the rows repeat the summary:\n%s", out)
	}
	explain.Prints("gregor cluster txn abort payments -b "+explain.Flags[1], "topic", "orders")
	explain.Prints("BASE-OFFSET SIZE WHY\n0 ", "topic", "orders", "--partition", "0")
	explain.Fails("did you mean orders?", "topic", "order")
	explain.Fails("partition 3", "topic", "orders", "-p", "3")
	explain.Fails("-1", "topic", "orders", "-p", "-1")
	checkJSON(t, explain.Output("topic", "orders", "--format", "json"))
}

func TestExplainGroup(t *testing.T) {
	b := embedtest.StartBroker(t)
	b.CreateTopic("orders", 1)
	b.Produce(&kgo.Record{Topic: "orders"})
	consumer := b.Client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.ClientID("biller"),
		kgo.FetchMaxWait(50*time.Millisecond))
	clitest.Check(t, consumer.CommitRecords(t.Context(), consumer.PollFetches(t.Context()).Records()...))

	explain := b.Command(explain.Command)
	explain.Prints("127.0.0.1 healthy 1 0 ", "group", "billing")
	explain.Prints("\nbiller ", "group", "billing")
	explain.Prints("TIME REBALANCE\n", "group", "billing")
	explain.Fails("did you mean billing?", "group", "biling")
	checkJSON(t, explain.Output("group", "billing", "--format", "json"))
}

type handler func(context.Context, *wire.Request) wire.Reply

func (h handler) Handle(ctx context.Context, req *wire.Request) wire.Reply { return h(ctx, req) }

// newQuestion lets a server decode the one request that kmsg does not know.
func newQuestion(key, _ int16) kmsg.Request {
	if key == protocol.QuestionKey {
		return new(protocol.QuestionRequest)
	}
	return nil
}

// serve returns the command, directed at a server with the given handler.
func runServe(t *testing.T, h handler) clitest.Command {
	s, err := wire.New(wire.Config{
		Handler: h, NewBody: newQuestion, Supports: func(int16) (int16, int16, bool) { return 0, 99, true },
	})
	clitest.Check(t, err)
	addr, err := s.Listen("PLAINTEXT", "127.0.0.1:0", nil)
	clitest.Check(t, err)
	s.Serve()
	t.Cleanup(func() { clitest.Check(t, s.Shutdown(context.Background())) })
	return clitest.Command{T: t, Build: explain.Command, Flags: []string{"-b", addr.String()}}
}

func TestExplainApacheKafka(t *testing.T) {
	b := embedtest.StartBroker(t)
	// kafka hides the private request. Its metadata names a gregor only during a migration.
	kafka := func(migrating bool) handler {
		return func(ctx context.Context, req *wire.Request) wire.Reply {
			switch r := req.Body.(type) {
			case *kmsg.ApiVersionsRequest:
				r.ClientSoftwareName = "other"
			case *kmsg.MetadataRequest:
				if !migrating {
					self := kmsg.MetadataResponseBroker{Host: "127.0.0.1", Port: int32(req.Conn.Local.(*net.TCPAddr).Port)}
					return wire.Reply{Body: wire.Message(&kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{self}})}
				}
			}
			return b.Handle(ctx, req)
		}
	}
	runServe(t, kafka(false)).Fails("runs Apache Kafka or an older gregor", "txn")
	runServe(t, kafka(true)).Prints("No transaction", "txn")
}

func TestExplainSilentBrokersAreNamed(t *testing.T) {
	b := embedtest.StartBroker(t)
	explain := runServe(t, func(ctx context.Context, req *wire.Request) wire.Reply {
		if req.Key != protocol.QuestionKey {
			return b.Handle(ctx, req)
		}
		answer := `{"summary":["Nothing."],"silent_brokers":[{"broker":3,"reason":"the request timed out"}]}`
		return wire.Reply{Body: wire.Message(&protocol.QuestionResponse{Body: []byte(answer)})}
	})
	if out, warnings, err := explain.Run("txn"); err != nil || out != "Nothing.\n" ||
		!strings.Contains(warnings, "broker 3 did not answer") {
		t.Errorf("got %q, %q, %v", out, warnings, err)
	}
}

func TestExplainLoginAndRights(t *testing.T) {
	const login = `org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="secret"`
	b := embedtest.StartBroker(t, "listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=PLAIN",
		"sasl.mechanism.inter.broker.protocol=PLAIN", "authorizer.class.name="+config.StandardAuthorizer,
		"listener.name.sasl_plaintext.plain.sasl.jaas.config="+login+` user_alice="secret" user_admin="other";`,
		"super.users=User:admin")
	file := filepath.Join(t.TempDir(), "client.properties")
	properties := "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=" + login + ";\n"
	clitest.Check(t, os.WriteFile(file, []byte(properties), 0o600))
	explain := b.Command(explain.Command)
	explain.Prints("No transaction", "txn", "-F", file)
	explain.Fails("User:alice needs DESCRIBE on transactional id payments", "txn", "payments", "-F", file)
	explain.Fails("User:alice needs DESCRIBE on group billing", "group", "billing", "-F", file)
	explain.Fails("User:alice needs DESCRIBE on topic orders", "topic", "orders", "-F", file)
}

func checkJSON(t *testing.T, output string) {
	t.Helper()
	var answer struct{ Summary []string }
	if err := json.Unmarshal([]byte(output), &answer); err != nil || len(answer.Summary) == 0 {
		t.Errorf("no summary in %s: %v", output, err)
	}
}
