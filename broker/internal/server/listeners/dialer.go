package listeners

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/broker/internal/core/dialing"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/network"
	"gregor/broker/internal/core/peers"
	"gregor/internal/config"
	"gregor/internal/problem"
)

const interBrokerMechanismKey = "sasl.mechanism.inter.broker.protocol"

// Dialer returns a dialer for the inter-broker listener of other brokers. It uses the certificate and the login that
// this broker's own listener of that name has at the time.
func (s *Set) Dialer(clientID string) peers.Dialer {
	dialer := s.dialer(s.initial.InterBrokerListener, clientID, s.peerSecurity)
	dialer.Shared = &s.attempts
	return dialer
}

// DialerOn is Dialer for a node that has another inter-broker listener, as while a cluster moves to a new one. It is
// the same as Dialer if this broker has no listener of that name.
func (s *Set) DialerOn(name, address, clientID string) peers.Dialer {
	conf := s.settings()
	exists := slices.ContainsFunc(conf.Listeners, func(l config.Listener) bool { return l.Name == name })
	if !exists || name == s.initial.InterBrokerListener {
		return s.Dialer(clientID)
	}
	login := func() (sasl.Mechanism, error) { return s.anyLogin(name, address) }
	return s.dialer(name, clientID, s.newSecurity(name, conf.Protocol(name), login))
}

func (s *Set) dialer(name, clientID string, security *peers.Security) peers.Dialer {
	dial := func(ctx context.Context, protocol, address string) (net.Conn, error) {
		s.dialed.add(address)
		conn, err := network.DialPersistently(ctx, s.hosts, protocol, address)
		if l := s.tls.Listener(name); l != nil && err == nil {
			conn = l.Revocable(conn)
		}
		return conn, err
	}
	return peers.Dialer{Listener: name, ClientID: clientID, AsBroker: true, Security: security, DialContext: dial}
}

// SetClusterID makes the dialers check that they reach the nodes of this cluster; see [dialing.Pool.Expect].
func (s *Set) SetClusterID(id string) {
	s.attempts.SetMembership(&dialing.Membership{ClusterID: id, Logger: s.logger})
}

// StopDialing ends the attempts to connect to other brokers, and the lookups of their names.
func (s *Set) StopDialing() {
	s.attempts.Close()
	s.hosts.Close()
}

// Hosts returns the broker's network.
func (s *Set) Hosts() *network.Hosts { return s.hosts }

// Watch adds the checks of certificates, revocation lists and passwords. A broker in a cluster also keeps the addresses
// of the others current from then on, and adds a check of DNS.
func (s *Set) Watch(checks *health.Checks) {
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
	name := s.initial.InterBrokerListener
	security := s.newSecurity(name, s.initial.Protocol(name), s.peerLogin)
	if security != nil {
		security.Logger = s.logger
	}
	return security
}

func (s *Set) newSecurity(name string, protocol config.SecurityProtocol, login func() (sasl.Mechanism, error)) *peers.Security {
	if !protocol.TLS() && !protocol.SASL() {
		return nil
	}
	security := new(peers.Security)
	if protocol.TLS() {
		security.TLS = func(host string) (*tls.Config, error) { return s.peerTLS(name, host) }
	}
	if protocol.SASL() {
		security.SASL = login
	}
	return security
}

func (s *Set) peerTLS(name, host string) (*tls.Config, error) {
	l := s.TLS().Listener(name)
	if l == nil {
		return nil, s.errNoListener(name)
	}
	if c := l.ClientConfig(host); c != nil {
		return c, nil
	}
	return nil, fmt.Errorf("the TLS settings of listener %s cannot be used to connect to other brokers; gregor security "+
		"check says why if you give it --set %s=%[1]s", name, interBrokerListenerKey)
}

// anyLogin returns a login for a listener that is not the inter-broker one. sasl.mechanism.inter.broker.protocol may
// be meant for that one only, so another mechanism with a credential will do.
func (s *Set) anyLogin(name, address string) (login sasl.Mechanism, err error) {
	l := s.SASL().Listener(name)
	if l == nil {
		return nil, s.errNoListener(name)
	}
	for _, mechanism := range append([]string{s.mechanismOn(name)}, l.Mechanisms()...) {
		if login, err = l.Client(mechanism); err == nil {
			break
		}
	}
	if err == nil && (login.Name() == "PLAIN" || login.Name() == "OAUTHBEARER") && !s.mayRevealLogin(address) {
		return nil, fmt.Errorf("the %s login of listener %s is not sent to %s, because a listener without "+
			"authentication has named that address; use a host of this node's gregor.cluster", login.Name(), name, address)
	}
	return login, err
}

// mayRevealLogin reports whether an address may get a password or a token, which its owner could use elsewhere. Anyone
// can claim to be a node at an inter-broker listener without authentication, so only the settings count then.
func (s *Set) mayRevealLogin(address string) bool {
	host, _, _ := net.SplitHostPort(address) // a malformed address cannot be dialed
	isListed := slices.ContainsFunc(s.initial.Cluster.Nodes, func(node string) bool {
		listed, _, _ := net.SplitHostPort(node)
		return strings.EqualFold(listed, host)
	})
	return isListed || s.settings().Authenticates(s.initial.InterBrokerListener)
}

func (s *Set) peerLogin() (sasl.Mechanism, error) {
	l := s.SASL().Listener(s.initial.InterBrokerListener)
	if l == nil {
		return nil, s.errNoListener(s.initial.InterBrokerListener)
	}
	return l.Client(s.peerMechanism())
}

func (s *Set) peerMechanism() string { return s.mechanismOn(s.initial.InterBrokerListener) }

func (s *Set) mechanismOn(listener string) string {
	return strings.ToUpper(s.settings().Lookup(listener, "", interBrokerMechanismKey).Value)
}

func (s *Set) errNoListener(name string) error {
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
