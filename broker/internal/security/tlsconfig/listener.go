package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/filewatch"
	"gregor/internal/login/tlssettings"
)

// anonymous is the name of a client without a certificate.
const anonymous = "ANONYMOUS"

// Listener is the TLS of one listener. It stays the same while its settings and files change.
type Listener struct {
	connections connections

	current  atomic.Pointer[state]
	server   *tls.Config
	reloads  atomic.Int64
	failures atomic.Int64
	// listError is why the file of revocation lists is not in effect, or nil.
	listError atomic.Pointer[error]

	// Guarded by Set.mu.
	rejected filewatch.Versions // the files whose failure was logged last
	warned   time.Time
}

func newListener(st *state) *Listener {
	l := &Listener{}
	l.current.Store(st)
	l.server = &tls.Config{
		SessionTicketsDisabled: true,
		GetConfigForClient:     func(*tls.ClientHelloInfo) (*tls.Config, error) { return l.current.Load().server, nil },
	}
	return l
}

// ServerConfig returns a configuration that gives each handshake the stores in effect. It must not be modified.
func (l *Listener) ServerConfig() *tls.Config { return l.server }

// ClientConfig returns the configuration for one connection to another broker. It may be nil unless l is the
// inter-broker listener of a broker in a cluster.
func (l *Listener) ClientConfig(host string) *tls.Config {
	st := l.current.Load()
	if st.client == nil {
		return nil
	}
	c := st.client.Clone()
	c.ServerName = host
	if !st.checkHost {
		host = ""
	}
	tlssettings.VerifyServer(c, host)
	return c
}

// Principal returns the name of the user on a connection whose handshake has ended: ANONYMOUS if it has no certificate.
// If no mapping rule matches, the connection must be closed.
func (l *Listener) Principal(conn tls.ConnectionState) (name string, err error) {
	if len(conn.VerifiedChains) == 0 {
		return anonymous, nil
	}
	name, _, err = l.NameOf(conn.VerifiedChains[0][0])
	return name, err
}

// NameOf returns the name that the owner of a certificate would have, and the rule that gives it. It does not verify
// the certificate.
func (l *Listener) NameOf(certificate *x509.Certificate) (name, rule string, err error) {
	subject, err := subjectName(certificate)
	if err != nil {
		return "", "", err
	}
	return l.current.Load().rules.Apply(subject)
}

// ClientAuth returns whether the listener asks for client certificates.
func (l *Listener) ClientAuth() tls.ClientAuthType { return l.current.Load().server.ClientAuth }

// Chain returns the listener's certificate and its issuers. It must not be modified.
func (l *Listener) Chain() []*x509.Certificate { return l.current.Load().chain }

// Warnings returns what is probably wrong with the settings and stores in effect, each with its fix.
func (l *Listener) Warnings() []string {
	st := l.current.Load()
	return append(st.expiryWarnings(time.Now()), st.warnings...)
}

// Defects returns those of the Warnings for which clients refuse the certificate.
func (l *Listener) Defects() []string {
	st := l.current.Load()
	defects := st.validityWarnings(time.Now(), 0)
	if st.wrongHost != "" {
		defects = append(defects, st.wrongHost)
	}
	return defects
}

// CheckNotExpired keeps a broker out of its cluster if the others could not connect to it. It could still connect to
// them or to ZooKeeper, and be elected. l is the inter-broker listener, and nil without TLS.
func (l *Listener) CheckNotExpired() error {
	if l == nil || time.Now().Before(l.Chain()[0].NotAfter) {
		return nil
	}
	return fmt.Errorf("the certificate of the inter-broker listener %s expired at %s, so other brokers would refuse "+
		"this one; renew it in the listener's key store, with gregor security renew if gregor security init made it",
		l.current.Load().listener, utc(l.Chain()[0].NotAfter))
}

// Hosts returns the names and addresses that the certificate is valid for.
func (l *Listener) Hosts() []string { return hostNames(l.Chain()[0]) }

// Advertised returns the host that clients are told, and whether the certificate has it. The host is empty if it
// depends on the connection.
func (l *Listener) Advertised() (host string, certified bool) {
	st := l.current.Load()
	return st.host, st.wrongHost == ""
}
