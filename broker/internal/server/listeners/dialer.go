package listeners

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/network"
	"gregor/broker/peers"
	"gregor/internal/problem"
)

const interBrokerMechanismKey = "sasl.mechanism.inter.broker.protocol"

// Dialer returns a dialer for the inter-broker listener of other brokers. It uses the certificate and the login that
// this broker's own listener of that name has at the time.
func (s *Set) Dialer(clientID string) peers.Dialer {
	return peers.Dialer{
		Listener: s.initial.InterBrokerListener, ClientID: clientID, Security: s.peerSecurity,
		DialContext: s.dialPeer,
	}
}

func (s *Set) dialPeer(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := s.hosts.DialContext(ctx, network, address)
	if l := s.tls.Listener(s.initial.InterBrokerListener); l != nil && err == nil {
		conn = l.Revocable(conn)
	}
	return conn, err
}

// Hosts returns the broker's network.
func (s *Set) Hosts() *network.Hosts { return s.hosts }

// Attach puts the broker on the network of ctx, and returns the context for the rest of its start. A broker in a
// cluster keeps the addresses of the others current from then on, and adds a check of DNS. Every broker adds a check of its
// certificates and revocation lists.
func (s *Set) Attach(ctx context.Context, checks *health.Checks) context.Context {
	ctx = s.hosts.Attach(ctx)
	checks.Add(s.certificateProblems)
	checks.Add(s.revocationProblems)
	checks.Add(s.passwordProblems)
	if s.initial.InCluster() {
		s.hosts.Follow(s.peerHosts)
		checks.Add(func() []problem.Problem {
			if live := s.cluster.Snapshot(); live != nil {
				return s.hosts.Outage().Problems(live.Self)
			}
			return nil
		})
	}
	return ctx
}

// peerHosts returns the hosts at which the other live brokers are dialed.
func (s *Set) peerHosts() (hosts []string) {
	live, dialer := s.cluster.Snapshot(), s.Dialer("")
	for i := 0; live != nil && i < len(live.Brokers); i++ {
		if e, err := dialer.Endpoint(live.Brokers[i].Node.Endpoints); err == nil && live.Brokers[i].ID != live.Self {
			hosts = append(hosts, e.Host)
		}
	}
	return hosts
}

// newPeerSecurity returns nil for PLAINTEXT.
func (s *Set) newPeerSecurity() *peers.Security {
	protocol := s.initial.Protocol(s.initial.InterBrokerListener)
	if !protocol.TLS() && !protocol.SASL() {
		return nil
	}
	security := &peers.Security{Logger: s.logger}
	if protocol.TLS() {
		security.TLS = s.peerTLS
	}
	if protocol.SASL() {
		security.SASL = s.peerLogin
	}
	return security
}

func (s *Set) peerTLS(host string) (*tls.Config, error) {
	if l := s.TLS().Listener(s.initial.InterBrokerListener); l != nil {
		if c := l.ClientConfig(host); c != nil {
			return c, nil
		}
	}
	return nil, s.errNoPeerListener()
}

func (s *Set) peerLogin() (sasl.Mechanism, error) {
	l := s.SASL().Listener(s.initial.InterBrokerListener)
	if l == nil {
		return nil, s.errNoPeerListener()
	}
	return l.Client(s.peerMechanism())
}

func (s *Set) peerMechanism() string {
	return strings.ToUpper(s.settings().Lookup(s.initial.InterBrokerListener, "", interBrokerMechanismKey).Value)
}

func (s *Set) errNoPeerListener() error {
	name := s.initial.InterBrokerListener
	return fmt.Errorf("this broker has no listener %s with %s to take its credentials from; add it to listeners",
		name, s.initial.Protocol(name))
}

// InterBroker returns the name and the address of the inter-broker listener. A broker without peers need not have one,
// and then its first listener is returned. It must not be called before Open.
func (s *Set) InterBroker() (name string, addr net.Addr) {
	bound := *s.bound.Load()
	l, ok := named(bound, s.initial.InterBrokerListener)
	if !ok {
		l = bound[0]
	}
	return l.Name, l.addr
}
