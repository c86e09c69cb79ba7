package keystore

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"slices"
	"strings"
	"testing"
	"time"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"

	"gregor/internal/testkit/certtest"
)

func TestChainLeavesOutWhatARenewalHasReplaced(t *testing.T) {
	root := certtest.NewAuthority(t, "root")
	authority := func(c *x509.Certificate) { c.IsCA, c.BasicConstraintsValid = true, true }
	old, renewed := root.Issue(t, "issuing", authority), root.Issue(t, "issuing", authority)
	broker := renewed.Issue(t, "broker")
	withSameKey := func(id, issuer *certtest.Identity, lifetime time.Duration) *x509.Certificate {
		template := *id.Certificate
		template.NotAfter = time.Now().Add(lifetime)
		der, err := x509.CreateCertificate(rand.Reader, &template, issuer.Certificate, id.Key.Public(), issuer.Key)
		check(t, err)
		return &x509.Certificate{Raw: der}
	}
	javaStore := func(leftover *x509.Certificate) string {
		key, err := x509.MarshalPKCS8PrivateKey(broker.Key)
		check(t, err)
		java := jks.New()
		check(t, java.SetTrustedCertificateEntry("a", jks.TrustedCertificateEntry{Certificate: jksCertificate(leftover)}))
		check(t, java.SetPrivateKeyEntry("b", jks.PrivateKeyEntry{
			PrivateKey:       key,
			CertificateChain: []jks.Certificate{jksCertificate(broker.Certificate), jksCertificate(renewed.Certificate)},
		}, []byte(keyPassword)))
		var file strings.Builder
		check(t, java.Store(&file, []byte(keyPassword)))
		return file.String()
	}
	expired := certtest.PEM("CERTIFICATE", withSameKey(renewed, root, -time.Hour).Raw)
	for name, data := range map[string]string{
		"JKS with the old issuer":               javaStore(old.Certificate),
		"JKS with the issuer's old certificate": javaStore(withSameKey(renewed, root, time.Hour)),
		"JKS with the key's old certificate":    javaStore(withSameKey(broker, old, time.Hour)),
		"JKS with an expired root":              javaStore(withSameKey(root, root, -time.Hour)),
		"PKCS12":                                broker.PKCS12(t, old.Certificate, renewed.Certificate),
		"PEM":                                   broker.KeyStore() + old.CertificatePEM + expired + renewed.CertificatePEM,
	} {
		store, err := Parse([]byte(data), "")
		check(t, err)
		id, _, err := store.Identity(keyPassword)
		check(t, err)
		if !slices.EqualFunc(id.Certificate, [][]byte{broker.Certificate.Raw, renewed.Certificate.Raw}, bytes.Equal) {
			t.Errorf("%s: got a wrong chain of %d certificates", name, len(id.Certificate))
		}
	}
}
