package securitycheck

import (
	"crypto/tls"
	"crypto/x509"
	"net"

	"gregor/broker/internal/security/sasl"
	"gregor/broker/internal/security/tlsconfig"
	"gregor/internal/config"
	"gregor/internal/login/tlssettings"
)

// target is a listener to connect to.
type target struct {
	name        string
	host        string // that clients are told
	interBroker bool
	logins      *sasl.Listener // nil without SASL

	// Nil without TLS.
	certificates   *tlsconfig.Listener
	server, client *tls.Config
}

func (c *checker) newTarget(address config.Listener) target {
	t := target{
		name: address.Name, host: c.toldHost(address),
		interBroker: c.conf.InCluster() && address.Name == c.conf.InterBrokerListener,
		logins:      c.logins.Listener(address.Name), certificates: c.stores.Listener(address.Name),
	}
	if t.certificates != nil {
		t.configureTLS()
	}
	return t
}

func (c *checker) toldHost(address config.Listener) string {
	for _, advertised := range c.conf.Advertised {
		if advertised.Name == address.Name {
			return advertised.Host
		}
	}
	if address.Host != "" && net.ParseIP(address.Host) == nil {
		return address.Host
	}
	if k := c.kerberosOf(address.Name); k != nil {
		for _, p := range k.Keys.Principals() {
			if len(p.Components) == 2 {
				return p.Components[1]
			}
		}
	}
	return "localhost"
}

// configureTLS makes a client that takes the server's certificate on trust: it comes from this process, the trust stores
// of applications are unknown, and its names and dates have been checked.
func (t *target) configureTLS() {
	current, _ := t.certificates.ServerConfig().GetConfigForClient(nil) // never fails
	t.server = current.Clone()
	allowed := t.server
	if t.interBroker {
		allowed = t.certificates.ClientConfig(t.host)
	}
	t.client = &tls.Config{
		MinVersion: allowed.MinVersion, MaxVersion: allowed.MaxVersion, CipherSuites: allowed.CipherSuites,
		InsecureSkipVerify: true,
	}
	if t.hasClientCertificate() {
		t.client.Certificates = t.server.Certificates
	} else {
		t.server.ClientAuth = tls.NoClientCert // so that the rest can still be tried
	}
}

// hasClientCertificate reports whether the listener's own certificate is meant to let a client in.
func (t *target) hasClientCertificate() bool {
	if t.server.ClientAuth == tls.NoClientCert {
		return false
	}
	chain := t.certificates.Chain()
	if _, err := tlssettings.VerifyChain(chain, t.server.ClientCAs, x509.ExtKeyUsageClientAuth); err != nil {
		return false
	}
	_, _, err := t.certificates.NameOf(chain[0])
	return err == nil || t.interBroker
}
