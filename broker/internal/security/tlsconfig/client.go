package tlsconfig

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"strings"
)

const hostCheckKey = "ssl.endpoint.identification.algorithm"

// Client reads the stores of a client and returns its configuration. The caller sets ServerName. Without a trust store,
// it trusts the certificate authorities of the system. The warning names certificates in the store that are not
// trusted.
func Client(get Lookup) (c *tls.Config, warning string, err error) {
	roots, warning, err := get.roots()
	if err != nil {
		return nil, "", err
	}
	identity, err := get.identity()
	if err != nil {
		return nil, "", err
	}
	c, checkHost, err := get.client(roots, identity)
	if err == nil && !checkHost {
		verifyServer(c, "")
	}
	return c, warning, err
}

func (get Lookup) client(roots *x509.CertPool, identity *tls.Certificate) (c *tls.Config, checkHost bool, err error) {
	algorithm := get(hostCheckKey)
	if checkHost = algorithm.Value != ""; checkHost && !strings.EqualFold(algorithm.Value, "https") {
		return nil, false, algorithm.Errorf("must be https, or empty to accept any host name in a trusted certificate")
	}
	allowed, err := get.clientProtocols()
	if err != nil {
		return nil, false, err
	}
	c = allowed.config("broker")
	c.RootCAs = roots
	if identity != nil {
		c.Certificates = []tls.Certificate{*identity}
	}
	return c, checkHost, nil
}

// verifyServer replaces the verification of crypto/tls, which can neither skip the host name nor look for it where
// Java does. The chain is always verified, and the host unless it is empty.
func verifyServer(c *tls.Config, host string) {
	roots, checkProtocols := c.RootCAs, c.VerifyConnection
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(state tls.ConnectionState) error {
		chains, err := verifyChain(state.PeerCertificates, roots, x509.ExtKeyUsageServerAuth)
		if err == nil && host != "" {
			err = verifyHost(slices.Concat(chains...), host)
		}
		if err != nil {
			err = &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		return cmp.Or(err, checkProtocols(state))
	}
}

func verifyChain(chain []*x509.Certificate, roots *x509.CertPool, use x509.ExtKeyUsage) ([][]*x509.Certificate, error) {
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{use}}
	for _, certificate := range chain[1:] {
		options.Intermediates.AddCert(certificate)
	}
	return chain[0].Verify(options)
}

// verifyHost checks that the first certificate of a chain names the host. Like Java, it takes the common name of a
// certificate without DNS names, as many brokers have. It does not if an issuer is limited to certain names, because
// crypto/x509 has not checked the common name against that limit.
func verifyHost(chain []*x509.Certificate, host string) error {
	leaf := chain[0]
	err := leaf.VerifyHostname(host)
	constrained := func(c *x509.Certificate) bool { return len(c.PermittedDNSDomains)+len(c.ExcludedDNSDomains) > 0 }
	if err == nil || len(leaf.DNSNames) > 0 || net.ParseIP(host) != nil || slices.ContainsFunc(chain, constrained) {
		return err
	}
	return (&x509.Certificate{DNSNames: []string{leaf.Subject.CommonName}}).VerifyHostname(host)
}
