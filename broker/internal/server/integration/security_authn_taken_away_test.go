package integration_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/broker"
	credentials "gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/security/sasl/tokens"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/admin"
	"gregor/internal/config"
	"gregor/internal/protocol/scramsalt"
	"gregor/internal/testkit/waittest"
	"gregor/wire"
)

// wantEnded waits for the end of a connection on which nothing more is sent.
func wantEnded(c *kafkatest.Client) {
	c.T.Helper()
	began := time.Now()
	wantClosed(c)
	if waited := time.Since(began); waited > 5*time.Second {
		c.T.Errorf("the connection has lasted %v", waited)
	}
}

func upsert(by *kafkatest.Client, user, password string, salt []byte) {
	by.T.Helper()
	salted, err := scramsalt.Apply(2, password, salt, 4096)
	brokertest.Must(by.T, err)
	r := &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: user, Mechanism: 2, Iterations: 4096, Salt: salt, SaltedPassword: salted},
	}}
	kafkatest.WantCode(by.T, "upsert", kafkatest.Do[*kmsg.AlterUserSCRAMCredentialsResponse](by, 0, r).Results[0].ErrorCode, nil)
}

func deleteUser(by *kafkatest.Client, user string) {
	by.T.Helper()
	r := &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []admin.Credential{{Name: user, Mechanism: 2}}}
	kafkatest.WantCode(by.T, "delete", kafkatest.Do[*kmsg.AlterUserSCRAMCredentialsResponse](by, 0, r).Results[0].ErrorCode, nil)
}

func awaitLogin(b *brokertest.Broker, auth scram.Auth) (c *kafkatest.Client) {
	b.T.Helper()
	waittest.For(b.T, func() bool {
		c = tryLogin(b, auth)
		return c != nil
	})
	return c
}

func TestSessionEndsWithItsSCRAMLogin(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.StartCluster(t, 3, withSCRAM("delegation.token.secret.key", "key")...)
		by, other := cluster.Running()[0].DialAs("admin"), cluster.Running()[1]
		salt := scramsalt.New()
		upsert(by, "app", "first", salt)
		first := awaitLogin(other, scram.Auth{User: "app", Pass: "first"})

		salt = scramsalt.New()
		upsert(by, "app", "by Kafka's tool", salt)
		second := awaitLogin(other, scram.Auth{User: "app", Pass: "by Kafka's tool"})
		upsert(by, "app", "by Kafka's tool", scramsalt.For(salt, true))
		first.Brokers()
		second.Brokers()
		token := createToken(second, "")
		byToken := awaitLogin(cluster.Running()[2], authOf(token))

		upsert(by, "app", "third", scramsalt.For(salt, false))
		wantEnded(first)
		wantEnded(second)
		third := awaitLogin(other, scram.Auth{User: "app", Pass: "third"})
		byToken.Brokers()

		bobs := createToken(other.DialAs("bob"), "")
		deleteUser(third, "app") // which still gets the response
		third.Send(kmsg.NewPtrMetadataRequest())
		wantClosed(third)
		wantEnded(byToken)
		for _, b := range cluster.Running() {
			if tryLogin(b, authOf(token)) != nil {
				t.Errorf("the token of a deleted user logs in at broker %d", b.NodeID())
			}
		}
		waittest.For(t, func() bool { return !other.Exists(tokens.Path(token.TokenID)) })
		awaitLogin(other, authOf(bobs))
		by.Brokers()
	})
}

func TestWaitingFetchEndsWithItsLogin(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), withSCRAM()...)
		by := b.DialAs("admin")
		by.CreateTopic("t", 1)
		upsert(by, "app", "secret", scramsalt.New())
		c := tryLogin(b, scram.Auth{User: "app", Pass: "secret"})
		c.Send(&kmsg.FetchRequest{
			Version: 4, ReplicaID: -1, MaxWaitMillis: 600_000, MinBytes: 1, MaxBytes: 1 << 20,
			Topics: []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1 << 20}}}},
		})
		deleteUser(by, "app")
		wantEnded(c)
	})
}

func TestSessionEndsWithItsPlainLoginButNodesStayConnected(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		settings := brokertest.WithUsers("node", "same", "changed", "removed")
		cluster := brokertest.StartCluster(t, 3, settings...)
		b := cluster.Brokers[0]
		connections := func() (ids []uint64) {
			for _, c := range brokertest.Part[*wire.Server](b).Connections() {
				ids = append(ids, c.ID)
			}
			return ids
		}
		ofNodes := connections()
		same, ended := b.DialAs("same"), []*kafkatest.Client{b.DialAs("changed"), b.DialAs("removed"), b.DialAs("node")}
		kafkatest.Do[*kmsg.WriteTxnMarkersResponse](ended[0], 1, kmsg.NewPtrWriteTxnMarkersRequest()) // as a broker would
		line := strings.NewReplacer("changed-secret", "other", `"user_node"="node-secret"`, `"user_node"="other"`).
			Replace(brokertest.PlainUsers("node", "same", "changed"))
		b.MustReload(append(settings, usersKey, line, "listeners", "SASL_PLAINTEXT://"+cluster.Addrs[0], "node.id", "0",
			"gregor.cluster", strings.Join(cluster.Addrs, ","), "gregor.cluster.session.timeout.ms", "60000")...)
		for _, c := range ended {
			wantEnded(c)
		}
		same.Brokers()
		left := connections()
		if len(ofNodes) == 0 || slices.ContainsFunc(ofNodes, func(id uint64) bool { return !slices.Contains(left, id) }) {
			t.Errorf("the nodes had the connections %v, and %v are left", ofNodes, left)
		}
	})
}

func TestOfflineChangesTakeLoginsAway(t *testing.T) {
	ctx, dir := t.Context(), t.TempDir()
	tools := broker.MetadataTools{Layers: []config.Layer{{Values: map[string]string{"log.dirs": dir}}}}
	brokertest.Must(t, tools.SetUser(ctx, "app", "secret"))
	b := brokertest.Start(t, dir, withSCRAM("delegation.token.secret.key", "key")...)
	token := createToken(tryLogin(b, scram.Auth{User: "app", Pass: "secret"}), "")
	b.Stop()
	_, err := tools.DeleteUser(ctx, "app")
	brokertest.Must(t, err)
	if tryLogin(brokertest.Start(t, dir, withSCRAM("delegation.token.secret.key", "key")...), authOf(token)) != nil {
		t.Error("the token of a deleted user logs in")
	}
}

func TestPasswordReplacedInZooKeeperEndsSessions(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.NewCluster(t, 2, withSCRAM()...).OnZooKeeper().StartAll()
		tool := credentials.Offline{Tree: cluster.ZooKeeper, Shared: true}
		brokertest.Must(t, tool.Set(t.Context(), "app", "first", credentials.Mechanisms()))
		c := awaitLogin(cluster.Brokers[1], scram.Auth{User: "app", Pass: "first"})
		brokertest.Must(t, tool.Set(t.Context(), "app", "second", credentials.Mechanisms()))
		wantEnded(c)
	})
}
