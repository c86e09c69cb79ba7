package kubernetes

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"testing"
	"time"
)

// identity is a certificate with its key, also as PEM.
type identity struct {
	certificate       *x509.Certificate
	key               *ecdsa.PrivateKey
	certText, keyText string
}

// issue makes a certificate for the hosts, or an authority if ca is nil.
func issue(t *testing.T, ca *identity, name string, hosts ...string) *identity {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	// The API server has these, the last of them as a Service.
	addresses := []net.IP{net.IPv4(127, 0, 0, 1), net.ParseIP(bridge), net.IPv4(10, 96, 0, 1)}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: hosts, IPAddresses: addresses,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
		IsCA: ca == nil, BasicConstraintsValid: true,
	}
	if ca == nil {
		ca = &identity{certificate: template, key: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, ca.certificate, key.Public(), ca.key)
	must(t, err)
	certificate, err := x509.ParseCertificate(der)
	must(t, err)
	keyDER, err := x509.MarshalECPrivateKey(key)
	must(t, err)
	return &identity{
		certificate: certificate, key: key,
		certText: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
		keyText:  string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: keyDER})),
	}
}

// trust returns the settings of a client that trusts only this authority.
func (id *identity) trust(host string) *tls.Config {
	roots := x509.NewCertPool()
	roots.AddCert(id.certificate)
	return &tls.Config{RootCAs: roots, ServerName: host}
}
