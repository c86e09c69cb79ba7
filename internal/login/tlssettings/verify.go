package tlssettings

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
)

// Brokers and commands that connect to a broker verify its certificate as Java does.

// VerifyServer replaces the verification of crypto/tls, which can neither skip the host name nor look for it where
// Java does. The chain is always verified, and the host unless it is empty. c must have a VerifyConnection, which
// is kept.
func VerifyServer(c *tls.Config, host string) {
	roots, checkProtocols := c.RootCAs, c.VerifyConnection
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(state tls.ConnectionState) error {
		chains, err := VerifyChain(state.PeerCertificates, roots, x509.ExtKeyUsageServerAuth)
		if err == nil && host != "" {
			err = VerifyHost(slices.Concat(chains...), host)
		}
		if err != nil {
			err = &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		state.VerifiedChains = chains
		return cmp.Or(err, checkProtocols(state))
	}
}

// VerifyChain verifies that a chain leads to one of the roots, or to an authority of the system if roots is nil.
func VerifyChain(chain []*x509.Certificate, roots *x509.CertPool, use x509.ExtKeyUsage) ([][]*x509.Certificate, error) {
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{use}}
	for _, certificate := range chain[1:] {
		options.Intermediates.AddCert(certificate)
	}
	return chain[0].Verify(options)
}

// VerifyHost checks that the first certificate of a chain names the host. Like Java, it takes the common name of a
// certificate without DNS names, as many brokers have. It does not if an issuer is limited to certain names, because
// crypto/x509 has not checked the common name against that limit.
func VerifyHost(chain []*x509.Certificate, host string) error {
	leaf := chain[0]
	err := leaf.VerifyHostname(host)
	constrained := func(c *x509.Certificate) bool { return len(c.PermittedDNSDomains)+len(c.ExcludedDNSDomains) > 0 }
	if err == nil || len(leaf.DNSNames) > 0 || net.ParseIP(host) != nil || slices.ContainsFunc(chain, constrained) {
		return err
	}
	return (&x509.Certificate{DNSNames: []string{leaf.Subject.CommonName}}).VerifyHostname(host)
}

// ForHost returns a copy of a client's configuration for one server.
func ForHost(c *tls.Config, host string) *tls.Config {
	c = c.Clone()
	c.ServerName = host
	if !c.InsecureSkipVerify { // otherwise the check of the host is turned off, and Server has been called for the chain
		VerifyServer(c, host)
	}
	return c
}
