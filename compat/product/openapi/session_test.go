package openapi

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

// session is a broker from "gregor security init", with the checked HTTP client of its administrator, and a Kafka
// client of the same user.
type session struct {
	client
	checker           *checker
	anonymous, nobody client // without a login, and without rights
	registry          client // of the administrator, and not checked

	broker *harness.Broker
	data   string // its directory
	// adminFile is the client.properties of the super user.
	adminFile string

	dial  func(...kgo.Opt) *kgo.Client
	kafka *kgo.Client
	admin *kadm.Client
}

func start(t *testing.T) (s session) {
	dir, console := filepath.Join(t.TempDir(), "secure"), harness.FreeAddr(t)
	_, port, err := net.SplitHostPort(harness.FreeAddr(t))
	must(t, err)
	s.data = filepath.Join(t.TempDir(), "data")
	args := []string{"security", "init", dir, "--port", port, "--data-dir", s.data}
	if code, output := harness.RunArgs(t, harness.Binary(t), args, patience); code != 0 {
		t.Fatalf("gregor %q: %s", args, output)
	}
	registry := "https://" + harness.FreeAddr(t)
	s.broker = harness.Start(t, harness.Config{
		File: filepath.Join(dir, "server.properties"), Flags: []string{"--http", "https://" + console, "--registry", registry},
		Set: []string{
			"group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=4",
			"transaction.state.log.num.partitions=1",
		},
	})
	s.adminFile = filepath.Join(dir, "admin.properties")
	read := func(name string) string {
		content, err := os.ReadFile(filepath.Join(dir, name))
		must(t, err)
		return strings.TrimSpace(string(content))
	}
	trust, password := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost"}, read("admin.password")
	trust.RootCAs.AppendCertsFromPEM([]byte(read("ca.pem")))
	s.registry = newClient(t, registry, trust).as("admin", password).with("Content-Type", "application/json")

	s.dial = func(more ...kgo.Opt) *kgo.Client {
		login := scram.Auth{User: "admin", Pass: password}.AsSha512Mechanism()
		return s.broker.Client(t, append(more, kgo.DialTLSConfig(trust), kgo.SASL(login))...)
	}
	s.kafka = s.dial(kgo.ProducerBatchCompression(kgo.NoCompression()))
	s.admin = kadm.NewClient(s.kafka)
	added, err := s.admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{
		{User: "nobody", Password: "secret", Mechanism: kadm.ScramSha256, Iterations: 4096},
	})
	must(t, err)
	must(t, added.Error())

	s.anonymous = newClient(t, "https://"+console, trust)
	s.checker = check(&s.anonymous)
	s.client, s.nobody = s.anonymous.as("admin", password), s.anonymous.as("nobody", "secret")
	return s
}

func (s session) do(method, path, body string, status int) response {
	s.t.Helper()
	return s.send(method, api+path, body).want(status)
}

func (s session) get(path string, status int) response {
	s.t.Helper()
	return s.do("GET", path, "", status)
}

// await gets a path until the response contains a text.
func (s session) await(path, text string) {
	s.t.Helper()
	poll.True(s.t, text+" in "+path, func() bool { return strings.Contains(s.get(path, 200).body, text) })
}

func (s session) createTopic(name string, config map[string]*string) {
	s.t.Helper()
	_, err := s.admin.CreateTopic(s.t.Context(), 1, 1, config, name)
	must(s.t, err)
}

// addOfflinePartition restarts the broker with a partition that it cannot serve, so that it has something to warn of.
func (s session) addOfflinePartition() {
	s.createTopic("broken", nil)
	s.broker.Stop(s.t)
	otherTopic := "version: 0\ntopic_id: AQIDBAUGBwgJCgsMDQ4PEA"
	must(s.t, os.WriteFile(filepath.Join(s.data, "broken-0", "partition.metadata"), []byte(otherTopic), 0o600))
	s.broker.Up(s.t)
	s.get("/stats", 200).want(200, "offline_partitions")
}

// produce writes each value to partition 0 in a batch of its own.
func (s session) produce(topic string, values ...string) {
	s.t.Helper()
	for _, value := range values {
		record := &kgo.Record{Topic: topic, Key: []byte("k"), Value: []byte(value)}
		must(s.t, s.kafka.ProduceSync(s.t.Context(), record).FirstErr())
	}
}

// joinRequest returns the request of a new member that subscribes to the topic orders, with the id that it is given.
func (s session) joinRequest(group string) *kmsg.JoinGroupRequest {
	s.t.Helper()
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.ProtocolType = group, "consumer"
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 300_000, 300_000
	subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"orders"}}
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}}
	resp, err := join.RequestWith(s.t.Context(), s.kafka)
	must(s.t, err)
	if resp.ErrorCode != kerr.MemberIDRequired.Code {
		s.t.Fatalf("the first join got %v", kerr.ErrorForCode(resp.ErrorCode))
	}
	join.MemberID = resp.MemberID
	return join
}

// joinAlone makes a group stable with one member, which has partitions 0 and 1 of the topic orders.
func (s session) joinAlone(group string) {
	s.t.Helper()
	joined, err := s.joinRequest(group).RequestWith(s.t.Context(), s.kafka)
	must(s.t, err)
	must(s.t, kerr.ErrorForCode(joined.ErrorCode))
	assignment := kmsg.ConsumerMemberAssignment{
		Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: []int32{0, 1}}},
	}
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Group, sync.Generation, sync.MemberID = group, joined.Generation, joined.MemberID
	sync.ProtocolType, sync.Protocol = joined.ProtocolType, joined.Protocol
	sync.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{
		{MemberID: joined.MemberID, MemberAssignment: assignment.AppendTo(nil)},
	}
	synced, err := sync.RequestWith(s.t.Context(), s.kafka)
	must(s.t, err)
	must(s.t, kerr.ErrorForCode(synced.ErrorCode))
}
