package security

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"time"
)

// This is the small certificate authority of `gregor security init`. Keys are ECDSA P-256. A key is always kept in one
// PEM text with its certificate, so that a file never holds one without the other.

const (
	authorityYears = 10
	brokerYears    = 1
	// clockSkew lets a machine whose clock is behind accept a new certificate.
	clockSkew = time.Hour
)

// Identity is a certificate with its private key.
type Identity struct {
	Certificate *x509.Certificate
	key         any
}

// IdentityOf returns the identity of a key store that has been read.
func IdentityOf(pair tls.Certificate) Identity { return Identity{pair.Leaf, pair.PrivateKey} }

// newAuthority returns an authority that can sign the certificates of brokers, and no further authorities.
func newAuthority(now time.Time) (Identity, error) {
	return sign(nil, &x509.Certificate{
		// Some trust stores look authorities up by name, so two must not share one.
		Subject:   pkix.Name{CommonName: "gregor CA " + rand.Text()[:8]},
		NotBefore: now.Add(-clockSkew), NotAfter: now.AddDate(authorityYears, 0, 0),
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		IsCA:     true, BasicConstraintsValid: true, MaxPathLenZero: true,
	})
}

// Issue returns a new key and certificate for a broker with these host names and IP addresses. It also serves as a
// client certificate, for other brokers that ask for one.
func (authority Identity) Issue(name string, hosts []string, now time.Time) (Identity, error) {
	end := authority.Certificate.NotAfter
	if !authority.Certificate.IsCA {
		return Identity{}, errors.New("the certificate is not that of an authority")
	}
	if now.After(end) {
		return Identity{}, fmt.Errorf("the authority expired on %s; replace it with gregor security renew DIR --authority",
			end.Format(time.DateOnly))
	}
	if wanted := now.AddDate(brokerYears, 0, 0); wanted.Before(end) {
		end = wanted
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: name},
		NotBefore: now.Add(-clockSkew), NotAfter: end,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true,
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return sign(&authority, template)
}

// sign makes a key and its certificate, which is self-signed if issuer is nil.
func sign(issuer *Identity, template *x509.Certificate) (Identity, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Identity{}, err
	}
	if issuer == nil {
		issuer = &Identity{template, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Certificate, key.Public(), issuer.key)
	if err != nil {
		return Identity{}, err
	}
	certificate, err := x509.ParseCertificate(der)
	return Identity{certificate, key}, err
}

// Hosts returns the names and addresses that the certificate is valid for.
func (id Identity) Hosts() []string {
	hosts := append([]string{}, id.Certificate.DNSNames...)
	for _, ip := range id.Certificate.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

// CertificatePEM returns the certificate alone.
func (id Identity) CertificatePEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: id.Certificate.Raw})
}

// PEM returns the private key and the certificate.
func (id Identity) PEM() ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(id.key)
	return append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), id.CertificatePEM()...), err
}
