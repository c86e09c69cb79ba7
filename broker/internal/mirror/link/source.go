package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/network"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/security/certexpiry"
	"gregor/internal/login/clientauth"
	"gregor/internal/login/lockout"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/protocol/mirrorapi"
)

const (
	// dialTimeout limits a connection with its handshake and login.
	dialTimeout = 10 * time.Second
	maxServers  = 100
)

// Source connects to the cluster that a link copies. It is safe for concurrent use, and must not be modified.
type Source struct {
	Link      string
	ClusterID string   // that the source must report
	Servers   []string // HOST:PORT
	Rate      int64    // bytes a second for this broker; 0 is no limit
	// User is whom the source's quotas take the link for. It is empty if only the source can tell.
	User string
	// Outdated is closed when the link has changed. Its user then closes its connections and calls Sources.Get again.
	Outdated <-chan struct{}

	sealed      string
	dialer      peers.Dialer
	stores      []certexpiry.Stores // for the source and its identity provider
	brokerKeys  clientauth.AWSKeys
	guard       *lockout.Guard
	hideSecrets atomic.Pointer[strings.Replacer]
}

// NewSource checks the settings of a source. It makes no connection, and its errors contain no secret.
// brokerKeys is nil unless the operator lends keys to links.
func NewSource(l Link, settings mirrorapi.Source, brokerKeys clientauth.AWSKeys, guard *lockout.Guard) (*Source, error) {
	if n := len(settings.Servers); n == 0 || n > maxServers {
		return nil, fmt.Errorf("the source has %d bootstrap.servers; give 1 to %d", n, maxServers)
	}
	for _, server := range settings.Servers {
		if _, err := endpointOf(server); err != nil {
			return nil, err
		}
	}
	if len(settings.ClientID) > 255 {
		return nil, fmt.Errorf("client.id has %d bytes; give at most 255", len(settings.ClientID))
	}
	s := &Source{
		Link: l.Name, ClusterID: l.ClusterID, Servers: settings.Servers, Rate: l.Rate, sealed: l.Source,
		brokerKeys: brokerKeys, guard: guard, User: userOf(settings),
	}
	s.hideSecrets.Store(secretHider(settings))
	security, err := s.newSecurity(settings)
	if err != nil {
		return nil, err
	}
	s.dialer = peers.Dialer{ClientID: cmp.Or(settings.ClientID, "gregor-mirror-"+l.Name), Security: security}
	return s, nil
}

func userOf(settings mirrorapi.Source) string {
	switch {
	case settings.TokenAuth:
		return ""
	case settings.Mechanism == "" && settings.TLS["ssl.keystore.key"] == "":
		return "ANONYMOUS"
	}
	return settings.User
}

// ClientID returns the client id of the link at the source.
func (s *Source) ClientID() string { return s.dialer.ClientID }

// SetNetwork makes s connect through n, and not through the operating system. It must precede Dial.
func (s *Source) SetNetwork(n network.Network) { s.dialer.DialContext = n.DialContext }

// CertificateProblems reports the certificates of the link that have expired or soon will.
func (s *Source) CertificateProblems() []problem.Problem {
	return certexpiry.Problems(problem.Subject{}, time.Now(), s.stores...)
}

// Serves reports whether s is still right for a link.
func (s *Source) Serves(l Link) bool {
	return s.sealed == l.Source && s.Rate == l.Rate && s.ClusterID == l.ClusterID
}

// Dial connects to one of the source's brokers and logs in. The caller must compare ClusterID with the broker's.
func (s *Source) Dial(ctx context.Context, address string) (*peers.Conn, error) {
	endpoint, err := endpointOf(address)
	if err != nil {
		return nil, err
	}
	endpoint.Protocol = s.dialer.Security.Protocol()
	endpoint.Listener = endpoint.Protocol
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := s.dialer.Dial(ctx, []meta.Endpoint{endpoint}, nil)
	if err != nil {
		return nil, s.explain(endpoint, err)
	}
	return conn, nil
}

func endpointOf(address string) (meta.Endpoint, error) {
	if strings.Contains(address, "@") {
		return meta.Endpoint{}, errors.New("the address of a broker has an @; give HOST:PORT, and the login in sasl.jaas.config")
	}
	host, portText, err := net.SplitHostPort(address)
	port, portErr := strconv.ParseUint(portText, 10, 16)
	if err != nil || portErr != nil || host == "" || len(host) > 255 || port == 0 {
		return meta.Endpoint{}, fmt.Errorf("%.300q is not the address of a broker; give HOST:PORT", address)
	}
	return meta.Endpoint{Host: host, Port: int32(port)}, nil
}
