package integration_test

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/meta"
	"gregor/broker/peers"
	"gregor/broker/quota"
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
	conn, err := dialer.Dial(t.Context(), []meta.Endpoint{{Protocol: "PLAINTEXT"}})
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
