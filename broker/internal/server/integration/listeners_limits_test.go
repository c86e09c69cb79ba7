package integration_test

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/limits/quota"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
)

// New limits apply to the next connection.
func TestConnectionLimitsAtRunTime(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.MustAlter(kafkatest.BrokerResource, "", kafkatest.Set("max.connections.per.ip", "1"),
		kafkatest.Set("max.connection.creation.rate", "1000"))
	if n, err := kafkatest.Dial(t, b.Addr()).Conn.Read(make([]byte, 1)); err == nil {
		t.Errorf("a second connection gets %d bytes", n)
	}
	c.MustAlter(kafkatest.BrokerResource, "", kafkatest.Set("max.connections.per.ip", "0"),
		kafkatest.Set("max.connections.per.ip.overrides", "127.0.0.1:2,localhost:2"))
	second := kafkatest.Dial(t, b.Addr())
	if got := second.Brokers(); got != b.Addr() {
		t.Error(got)
	}
	if n, err := kafkatest.Dial(t, b.Addr()).Conn.Read(make([]byte, 1)); err == nil {
		t.Errorf("a third connection gets %d bytes", n)
	}
}

func TestConnectionRateFromEverySource(t *testing.T) {
	for _, key := range []string{"max.connection.creation.rate",
		"listener.name.plaintext.max.connection.creation.rate"} {
		check := func(source string, b *brokertest.Broker) {
			var wait time.Duration
			now := time.Now()
			for range 100 {
				wait = brokertest.Part[*quota.Manager](b).Accept("PLAINTEXT", now)
			}
			if wait == 0 {
				t.Errorf("%s=1 %s lets 100 connections in at once", key, source)
			}
			b.Stop()
		}
		dir := t.TempDir()
		check("in the file", brokertest.Start(t, dir, key, "1"))
		b := brokertest.Start(t, dir)
		b.MustReload(key, "1")
		check("after a reload", b)
		b = brokertest.Start(t, dir)
		b.Dial().MustAlter(kafkatest.BrokerResource, "0", kafkatest.Set(key, "1"))
		check("set dynamically", b)
		check("set dynamically before a restart", brokertest.Start(t, dir))
	}
}

// servedFrom opens a connection from a local address, leaves it open, and reports whether it is served.
func servedFrom(t testing.TB, from, to string, claimsToBeBroker bool) bool {
	t.Helper()
	dialer := peers.Dialer{
		AsBroker: claimsToBeBroker,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).DialContext(ctx, network, to)
		},
	}
	conn, err := dialer.Dial(t.Context(), []meta.Endpoint{{Protocol: "PLAINTEXT"}}, nil)
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		t.Skipf("this machine lacks the address %s", from)
	}
	if err != nil {
		return false
	}
	t.Cleanup(func() { conn.Close() })
	_, err = conn.Request(t.Context(), kmsg.NewPtrMetadataRequest())
	return err == nil
}

func TestLimitsOfAddressesSpareOnlyTheNodes(t *testing.T) {
	for name, listeners := range map[string]string{
		"one listener":  "PLAINTEXT://127.0.0.1:0",
		"two listeners": "PLAINTEXT://127.0.0.1:0,HOST://127.0.0.1:0",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// The cluster forms although the address of its nodes may have no connection.
			q := brokertest.StartCluster(t, 3, "listeners", listeners,
				"listener.security.protocol.map", "HOST:PLAINTEXT,PLAINTEXT:PLAINTEXT",
				"max.connections.per.ip", "0", "max.connections.per.ip.overrides", "127.0.0.3:1")
			for _, tc := range []struct {
				what, from     string
				claims, served bool
			}{
				{"a client beside a node", "127.0.0.1", false, false},
				{"a node", "127.0.0.1", true, true},
				{"a banned address", "127.0.0.2", false, false},
				{"a banned address that claims to be a broker", "127.0.0.2", true, false},
				{"a claim within the limit", "127.0.0.3", true, true},
				{"a claim above the limit", "127.0.0.3", true, false},
			} {
				if got := servedFrom(t, tc.from, q.Addrs[0], tc.claims); got != tc.served {
					t.Errorf("%s is served: %v", tc.what, got)
				}
			}
		})
	}
}

// connectAs opens one connection, and leaves it open.
func connectAs(t testing.TB, b *brokertest.Broker, clientID string, options ...kgo.Opt) error {
	client := brokertest.NewClient(t, append(options, kgo.SeedBrokers(b.Addr()), kgo.ClientID(clientID),
		kgo.ConnIdleTimeout(15*time.Minute), kgo.DisableClientMetrics())...)
	_, err := kmsg.NewPtrListGroupsRequest().RequestWith(t.Context(), client.SeedBrokers()[0])
	return err
}

func TestLimitsOfConnectionsAreReported(t *testing.T) {
	for _, key := range []string{"max.connections", "max.connections.per.ip", "listener.name.plaintext.max.connections"} {
		brokertest.Subtest(t, key, func(t testing.TB) {
			b := brokertest.Start(t, t.TempDir(), key, "5")
			for _, id := range []string{"leak-1", "leak-2", "leak-3", "other"} {
				b.AwaitUnstuck(problem.ManyConnections)
				brokertest.Must(t, connectAs(t, b, id))
			}
			b.AwaitStuck(problem.ManyConnections, key+` allows: client "leak" at `)
			brokertest.Must(t, connectAs(t, b, "leak-4"))
			b.AwaitStuck(problem.ConnectionLimit, "holds 4")
			b.MustReload(key, "50")
			b.AwaitUnstuck(problem.ConnectionLimit)
		})
	}
}

func TestOnlyAnOperatorsCommandExceedsMaxConnections(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), append(brokertest.WithUsers("admin", "alice"), "max.connections", "1",
			"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users", "User:admin")...)
		for i, test := range []struct {
			clientID, user string
			served         bool
		}{{"leak", "admin", true}, {"leak", "admin", false}, {"gregor-cli", "alice", false}, {"gregor-cli", "admin", true}} {
			login := plain.Auth{User: test.user, Pass: brokertest.Password(test.user)}.AsMechanism()
			if err := connectAs(t, b, test.clientID, kgo.SASL(login)); (err == nil) != test.served {
				t.Errorf("connection %d, %+v: %v", i, test, err)
			}
		}
	})
}

func TestNodeRejoinsAtMaxConnections(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.StartCluster(t, 3, "max.connections", "1")
		for _, b := range q.Running() {
			waittest.Until(t, func() error { return connectAs(t, b, "leak") })
		}
		q.Brokers[2].Stop()
		q.Start(2)
		admin := kadm.NewClient(brokertest.NewClient(t, kgo.SeedBrokers(q.Addrs[0]), kgo.ClientID("gregor-cli")))
		waittest.Until(t, func() error {
			_, err := admin.CreateTopic(t.Context(), 1, 3, nil, "t")
			return err
		})
		q.Brokers[0].AwaitStuck(problem.ConnectionLimit, `"leak"`)
	})
}
