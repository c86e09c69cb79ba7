package liveness

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/peers"
	"gregor/internal/meta"
	"gregor/internal/testkit/certtest"
)

// bufferedPipe lets a client send its alert while the server is still writing.
func bufferedPipe() (client, server net.Conn) {
	client, a := net.Pipe()
	b, server := net.Pipe()
	relay := func(to, from net.Conn) {
		io.Copy(to, from)
		to.Close()
	}
	go relay(a, b)
	go relay(b, a)
	return client, server
}

func TestExpiredCertificate(t *testing.T) {
	const soon, later = 10 * time.Second, time.Hour
	for name, c := range map[string]struct {
		own, third time.Duration
		want       State
	}{
		"alone":                {later, later, Silent},
		"with this broker's":   {soon, later, Healthy},
		"just before the rest": {3 * soon, 3 * soon, Healthy},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, ca, began := new(fixture), certtest.NewAuthority(t, "ca"), time.Now()
				var servers sync.Map
				issue := func(address string, lifetime time.Duration) {
					servers.Store(address, ca.Client(ca.Issue(t, address, func(c *x509.Certificate) { c.NotAfter = began.Add(lifetime) })))
				}
				issue("b:2", soon)
				issue("b:3", c.third)
				live := &cluster.Snapshot{Self: 1}
				for id := int32(1); id <= 3; id++ {
					node := meta.BrokerNode{Endpoints: []meta.Endpoint{{Protocol: "SSL", Host: "b", Port: id}}}
					live.Brokers = append(live.Brokers, cluster.Broker{ID: id, Node: node})
				}
				f.cache.Set(live)
				m := New(Config{
					Cluster: &f.cache, Timeout: timeout, Needed: func() bool { return true }, Logger: slog.New(slog.DiscardHandler),
					Security:          &peers.Security{TLS: func(string) (*tls.Config, error) { return ca.Client(nil), nil }},
					CertificateExpiry: func() time.Time { return began.Add(c.own) },
					Dial: func(_ context.Context, _, address string) (net.Conn, error) {
						client, server := bufferedPipe()
						conf, _ := servers.Load(address)
						go f.serve(tls.Server(server, conf.(*tls.Config)))
						return client, nil
					},
				})
				m.Start()
				defer m.Stop()
				<-time.After(2 * soon)
				if got := m.State(2); got != c.want || m.Expired(2) != (got == Silent) || m.State(3) != Healthy {
					t.Errorf("the expired broker is %v and the third %v", got, m.State(3))
				}
				issue("b:2", later)
				<-time.After(2 * loginBackoff)
				if got := m.State(2); got != Healthy {
					t.Errorf("after the renewal the broker is %v", got)
				}
			})
		})
	}
}
