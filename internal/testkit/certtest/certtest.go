package certtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"software.sslmate.com/src/go-pkcs12"
)

const year = 365 * 24 * time.Hour

// Identity is a certificate with its private key.
type Identity struct {
	Certificate *x509.Certificate
	Key         *ecdsa.PrivateKey

	CertificatePEM, KeyPEM string
}

// NewAuthority returns a certificate authority with the subject CN=name.
func NewAuthority(t testing.TB, name string) *Identity {
	t.Helper()
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(10 * year),
		IsCA: true, BasicConstraintsValid: true,
	}
	return create(t, template, nil)
}

// Issue returns an identity with the subject CN=name that is valid for a year, for clients and for servers on localhost
// and 127.0.0.1. The edits can change that before it is signed.
func (ca *Identity) Issue(t testing.TB, name string, edits ...func(*x509.Certificate)) *Identity {
	t.Helper()
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(year),
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	for _, edit := range edits {
		edit(template)
	}
	return create(t, template, ca)
}

func create(t testing.TB, template *x509.Certificate, issuer *Identity) *Identity {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	if issuer == nil {
		issuer = &Identity{Certificate: template, Key: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Certificate, key.Public(), issuer.Key)
	check(t, err)
	certificate, err := x509.ParseCertificate(der)
	check(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	check(t, err)
	return &Identity{certificate, key, PEM("CERTIFICATE", der), PEM("PRIVATE KEY", keyDER)}
}

// Revoke returns a revocation list in PEM, whose next update is due in a day.
func (ca *Identity) Revoke(t testing.TB, revoked ...*Identity) string {
	t.Helper()
	now := time.Now()
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: now, NextUpdate: now.Add(24 * time.Hour)}
	for _, id := range revoked {
		list.RevokedCertificateEntries = append(list.RevokedCertificateEntries,
			x509.RevocationListEntry{SerialNumber: id.Certificate.SerialNumber, RevocationTime: now})
	}
	issuer := *ca.Certificate
	issuer.KeyUsage = x509.KeyUsageCRLSign
	der, err := x509.CreateRevocationList(rand.Reader, list, &issuer, ca.Key)
	check(t, err)
	return PEM("X509 CRL", der)
}

// KeyStore returns the key and the certificate as the content of a PEM key store.
func (id *Identity) KeyStore() string { return id.KeyPEM + id.CertificatePEM }

// PKCS12 returns a key store with an empty password that has further certificates, none of them marked as trusted.
func (id *Identity) PKCS12(t testing.TB, more ...*x509.Certificate) string {
	t.Helper()
	data, err := pkcs12.Modern.Encode(id.Key, id.Certificate, more, "")
	check(t, err)
	return string(data)
}

// Client returns the configuration of a client that trusts ca and presents id, which may be nil.
func (ca *Identity) Client(id *Identity) *tls.Config {
	c := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost"}
	c.RootCAs.AddCert(ca.Certificate)
	if id != nil {
		c.Certificates = []tls.Certificate{{Certificate: [][]byte{id.Certificate.Raw}, PrivateKey: id.Key}}
	}
	return c
}

// PEM encodes one block.
func PEM(label string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}))
}

// File writes a store to a new temporary file and returns its path.
func File(t testing.TB, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "store.pem")
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
