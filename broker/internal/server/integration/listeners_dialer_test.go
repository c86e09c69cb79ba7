package integration_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/login/jaas"
	"gregor/internal/meta"
	"gregor/internal/testkit/certtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// securedCluster has a PLAINTEXT listener for the test, and the listener INTERNAL between its brokers.
type securedCluster struct {
	*brokertest.Cluster
	ca  *certtest.Identity
	log kafkatest.LogBuffer
}

const scramLoginKey = "listener.name.internal.scram-sha-256.sasl.jaas.config"

func scramLogin(password string) string {
	return fmt.Sprintf("%s required username=broker password=%q;", jaas.SCRAMModule, password)
}

// newSecuredCluster returns brokers that arrive at each other as User:broker, by certificate or by SCRAM.
func newSecuredCluster(t testing.TB, n int, protocol string, settings ...string) *securedCluster {
	c := &securedCluster{ca: certtest.NewAuthority(t, "ca")}
	c.Cluster = brokertest.NewCluster(t, n, slices.Concat([]string{
		"listeners", "PLAINTEXT://127.0.0.1:0,INTERNAL://127.0.0.1:0",
		"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,INTERNAL:" + protocol,
		interBrokerListenerKey, "INTERNAL",
		"ssl.keystore.location", certtest.File(t, c.ca.Issue(t, "broker").KeyStore()),
		"ssl.truststore.location", certtest.File(t, c.ca.CertificatePEM),
		"listener.name.internal.ssl.client.auth", "required",
		"ssl.principal.mapping.rules", "RULE:CN=(.*)/$1/",
		"sasl.enabled.mechanisms", "SCRAM-SHA-256",
		"sasl.mechanism.inter.broker.protocol", "SCRAM-SHA-256",
		scramLoginKey, scramLogin("right"),
		"authorizer.class.name", "kafka.security.authorizer.AclAuthorizer",
		"super.users", "User:broker;User:ANONYMOUS",
	}, settings)...).OnZooKeeper()
	credential, err := scram.SHA256.Derive("right", scram.NewSalt(), scram.MinIterations)
	brokertest.Must(t, err)
	node := fmt.Appendf(nil, `{"version":1,"config":{"SCRAM-SHA-256":%q}}`, credential.Encode())
	for _, op := range []meta.Op{
		meta.CreateOp("/config", nil, meta.Persistent), meta.CreateOp("/config/users", nil, meta.Persistent),
		meta.CreateOp("/config/users/broker", node, meta.Persistent),
	} {
		brokertest.Must(t, c.ZooKeeper.Multi(t.Context(), op))
	}
	return c
}

func (c *securedCluster) config() broker.Config {
	return broker.Config{Logger: slog.New(slog.NewTextHandler(&c.log, nil))}
}

func (c *securedCluster) startAll() {
	for id := range c.Brokers {
		c.StartWith(int32(id), c.config())
	}
	c.CreateTopic("a", []int32{1, 2, 0}, "min.insync.replicas", "2")
}

// produce returns once all replicas in sync have a record.
func (c *securedCluster) produce(isr ...int32) {
	c.T.Helper()
	leader := c.WaitForISR("a", 0, isr...)
	records := kafkatest.Batch(c.T, batch.None, kafkatest.Record{})
	resp := kafkatest.Do[*kmsg.ProduceResponse](leader.Dial(), 9, kafkatest.ProduceRequest("a", 0, -1, records))
	kafkatest.WantCode(c.T, "Produce", resp.Topics[0].Partitions[0].ErrorCode, nil)
}

const authenticationError = "cannot authenticate with another broker"

func internalStats(b *brokertest.Broker) listeners.Stats { return listenersOf(b).Stats()[1] }

func TestReplicationBetweenSecuredBrokers(t *testing.T) {
	for _, protocol := range []string{"SSL", "SASL_SSL", "SASL_PLAINTEXT"} {
		brokertest.Subtest(t, protocol, func(t testing.TB) {
			c := newSecuredCluster(t, 3, protocol)
			c.startAll()
			c.produce(0, 1, 2)
			c.Brokers[1].Stop() // a controlled shutdown
			c.produce(0, 2)
			c.StartWith(1, c.config())
			c.produce(0, 1, 2)
			c.Brokers[0].Kill() // the controller
			c.produce(1, 2)
			if log := c.log.String(); strings.Contains(log, authenticationError) || strings.Contains(log, "CLUSTER_ACTION") {
				t.Error(log)
			}
		})
	}
}

func TestBrokersRenewTheirSessions(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := newSecuredCluster(t, 3, "SASL_SSL", "connections.max.reauth.ms", "1500")
		c.startAll()
		// Only the followers' connections are renewed in place. A slow machine may make them reconnect first.
		waittest.For(t, func() bool { return internalStats(c.Brokers[1]).Reauthentications >= 2 })
		c.produce(0, 1, 2)
	})
}

func TestFailedAuthenticationNamesTheFix(t *testing.T) {
	for name, tc := range map[string]struct {
		protocol, key string
		value         func(*securedCluster) string
		want          string
	}{
		"password": {"SASL_SSL", scramLoginKey, func(*securedCluster) string { return scramLogin("SECRET") },
			"gregor security user create (on ZooKeeper, before the brokers start)"},
		"their authority": {"SSL", "ssl.truststore.location", func(c *securedCluster) string {
			return certtest.File(c.T, certtest.NewAuthority(c.T, "other").CertificatePEM)
		}, "from an authority in this broker's ssl.truststore.location"},
		"our key usage": {"SSL", "ssl.keystore.location", func(c *securedCluster) string {
			return certtest.File(c.T, c.ca.Issue(c.T, "broker", func(cert *x509.Certificate) {
				cert.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
			}).KeyStore())
		}, "must allow clientAuth"},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := newSecuredCluster(t, 2, tc.protocol, "controlled.shutdown.enable", "false")
			c.StartWith(0, c.config(), tc.key, tc.value(c)) // the controller
			c.Launch(1, broker.Config{})
			waittest.For(t, func() bool {
				return internalStats(c.Brokers[1]).FailedLogins >= 2 && strings.Contains(c.log.String(), authenticationError)
			})
			lines := slices.DeleteFunc(strings.Split(c.log.String(), "\n"), func(line string) bool {
				return !strings.Contains(line, authenticationError)
			})
			if !strings.Contains(lines[0], tc.want) || strings.Contains(c.log.String(), "SECRET") {
				t.Errorf("want %q and no secret in:\n%s", tc.want, c.log.String())
			}
		})
	}
}

func TestNothingIsSentToARevokedBroker(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := newSecuredCluster(t, 2, "SSL", "controlled.shutdown.enable", "false")
		stolen, lists := c.ca.Issue(t, "broker"), certtest.File(t, c.ca.Revoke(t))
		c.StartWith(0, c.config(), "gregor.ssl.crl.location", lists)
		c.StartWith(1, c.config(), "ssl.keystore.location", certtest.File(t, stolen.KeyStore()),
			"gregor.ssl.crl.location", certtest.File(t, c.ca.Revoke(t)))
		data, _, err := c.ZooKeeper.Get(t.Context(), "/brokers/ids/1")
		brokertest.Must(t, err)
		node, err := meta.DecodeBroker(data)
		brokertest.Must(t, err)
		dialer := listenersOf(c.Brokers[0]).Dialer("test")
		conn, err := dialer.Dial(t.Context(), node.Endpoints, nil)
		brokertest.Must(t, err)
		defer conn.Close()

		brokertest.Must(t, os.WriteFile(lists, []byte(c.ca.Revoke(t, stolen)), 0o600))
		brokertest.Must(t, listenersOf(c.Brokers[0]).TLS().Reload())
		if _, err := conn.Request(t.Context(), kmsg.NewPtrMetadataRequest()); !strings.Contains(fmt.Sprint(err), "revoked") {
			t.Errorf("a request on the open connection gives %v", err)
		}
	})
}

func TestBrokerWithoutLoginDoesNotJoin(t *testing.T) {
	session := brokertest.NewZooKeeper(t).Session()
	settings := append(brokertest.WithUsers("broker"), "sasl.mechanism.inter.broker.protocol", "GSSAPI")
	err := brokertest.NewMember(t, session, broker.Config{}, t.TempDir(), settings...).Start(t.Context())
	if err == nil || !strings.Contains(err.Error(), "set sasl.mechanism.inter.broker.protocol") {
		t.Errorf("got %v", err)
	}
}

func TestKeyStoreChangesWhileRunning(t *testing.T) {
	ca := certtest.NewAuthority(t, "ca")
	path := certtest.File(t, ca.Issue(t, "broker").KeyStore())
	settings := []string{"listeners", "SSL://127.0.0.1:0", "ssl.keystore.location", path}
	b := brokertest.Start(t, t.TempDir(), settings...)
	client := b.Dial().WithTLS(ca.Client(nil))
	wantServed := func(id *certtest.Identity) {
		t.Helper()
		conn, err := tls.Dial("tcp", b.Addr(), ca.Client(nil))
		brokertest.Must(t, err)
		defer conn.Close()
		if !conn.ConnectionState().PeerCertificates[0].Equal(id.Certificate) {
			t.Error("a new connection gets another certificate")
		}
	}
	self := strconv.Itoa(int(b.NodeID()))
	set := func(store string) string {
		change := kafkatest.Set("listener.name.ssl.ssl.keystore.location", certtest.File(t, store))
		return client.IncrementalAlter(kafkatest.BrokerResource, self, false, change)
	}

	renewed := ca.Issue(t, "broker")
	brokertest.Must(t, os.Rename(certtest.File(t, renewed.KeyStore()), path))
	b.MustReload(settings...)
	wantServed(renewed)

	if got := set(renewed.CertificatePEM); !strings.Contains(got, "no private key found") {
		t.Errorf("a store without a key: %s", got)
	}
	wantServed(renewed)

	altered := ca.Issue(t, "broker")
	set(altered.KeyStore())
	wantServed(altered)
}
