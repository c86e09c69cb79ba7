package clitest

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"testing"
	"time"
)

// Identity is a certificate with its private key.
type Identity struct {
	Certificate *x509.Certificate
	Key         *ecdsa.PrivateKey

	CertificatePEM, KeyPEM string
}

// NewIdentity returns an identity for a host name. Without an issuer, it is a certificate authority.
func NewIdentity(t testing.TB, name string, issuer *Identity) *Identity {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	Check(t, err)
	id := &Identity{Key: key, Certificate: &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, NotAfter: time.Now().Add(time.Hour),
		IsCA: issuer == nil, BasicConstraintsValid: true,
	}}
	issuer = cmp.Or(issuer, id)
	der, err := x509.CreateCertificate(rand.Reader, id.Certificate, issuer.Certificate, key.Public(), issuer.Key)
	Check(t, err)
	id.Certificate, err = x509.ParseCertificate(der)
	Check(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	Check(t, err)
	id.CertificatePEM, id.KeyPEM = PEM("CERTIFICATE", der), PEM("PRIVATE KEY", keyDER)
	return id
}

// PEM encodes one block.
func PEM(label string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}))
}
