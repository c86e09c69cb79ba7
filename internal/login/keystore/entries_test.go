package keystore

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"

	"gregor/internal/testkit/certtest"
)

// withSerial returns a copy of a certificate whose serial number starts with another byte. Its signature is wrong then,
// which does not matter for a root.
func withSerial(c *x509.Certificate, first ...byte) []byte {
	const versionAndTag = "\xa0\x03\x02\x01\x02\x02"
	der := bytes.Clone(c.Raw)
	copy(der[bytes.Index(der, []byte(versionAndTag))+len(versionAndTag)+1:], first)
	return der
}

// verifies reports whether a store accepts a chain, and returns its warning or error.
func verifies(data string, peer Peer, chain ...*certtest.Identity) (ok bool, message string) {
	store, err := Parse([]byte(data), "")
	if err != nil {
		return false, err.Error()
	}
	roots, warning, err := store.Trust(peer)
	if err != nil {
		return false, err.Error()
	}
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	for _, issuer := range chain[1:] {
		options.Intermediates.AddCert(issuer.Certificate)
	}
	_, err = chain[0].Certificate.Verify(options)
	return err == nil, warning
}

func TestNegativeSerialNumberNeedsNoGODEBUG(t *testing.T) {
	t.Setenv("GODEBUG", "x509negativeserial=0")
	ca := certtest.NewAuthority(t, "old")
	der := withSerial(ca.Certificate, 0x80)
	c, err := ParseCertificate(der)
	check(t, err)
	if c.SerialNumber.Sign() >= 0 || !bytes.Equal(c.Raw, der) || !bytes.Contains(der, c.RawTBSCertificate) {
		t.Errorf("the certificate is not as it was stored; its serial number is %v", c.SerialNumber)
	}
	if ok, message := verifies(certtest.PEM("CERTIFICATE", der), Clients, ca.Issue(t, "app")); !ok || message != "" {
		t.Errorf("got %v, %s", ok, message)
	}
}

func TestTrustedCertificateBlocks(t *testing.T) {
	ca := certtest.NewAuthority(t, "ca")
	sub := ca.Issue(t, "sub", func(c *x509.Certificate) { c.IsCA, c.BasicConstraintsValid = true, true })
	app := sub.Issue(t, "app")
	type purposes = []asn1.ObjectIdentifier
	server, client := purposes{{1, 3, 6, 1, 5, 5, 7, 3, 1}}, purposes{{1, 3, 6, 1, 5, 5, 7, 3, 2}}
	everything := purposes{{2, 5, 29, 37, 0}}
	block := func(id *certtest.Identity, trusted, rejected purposes) string {
		settings, err := asn1.Marshal(struct {
			Trusted  purposes `asn1:"optional"`
			Rejected purposes `asn1:"optional,tag:0"`
			Alias    string   `asn1:"utf8"`
		}{trusted, rejected, "alias"})
		check(t, err)
		return certtest.PEM(trustedLabel, slices.Concat(id.Certificate.Raw, settings))
	}
	for name, c := range map[string]struct {
		data             string
		servers, clients bool
	}{
		"no settings":           {certtest.PEM(trustedLabel, ca.Certificate.Raw), true, true},
		"only an alias":         {block(ca, nil, nil), true, true},
		"trusted for all":       {block(ca, everything, nil), true, true},
		"trusted for servers":   {block(ca, server, nil), true, false},
		"rejected for servers":  {block(ca, everything, server), false, true},
		"rejected for all":      {block(ca, client, everything), false, false},
		"rejected and plain":    {ca.CertificatePEM + block(ca, nil, client), true, false},
		"rejected intermediate": {block(sub, nil, client) + ca.CertificatePEM, true, false},
		"rejected end entity":   {block(app, nil, client) + ca.CertificatePEM, true, false},
		"damaged settings":      {certtest.PEM(trustedLabel, slices.Concat(sub.Certificate.Raw, []byte{0x30, 9})) + ca.CertificatePEM, false, false},
		"damaged block":         {strings.Replace(block(sub, nil, client), "MI", "!", 1) + ca.CertificatePEM, false, false},
	} {
		for peer, want := range map[Peer]bool{Servers: c.servers, Clients: c.clients} {
			if got, message := verifies(c.data, peer, app, sub); got != want || (message == "") != want {
				t.Errorf("%s: for %s got %v with the message %q, want %v", name, peer, got, message, want)
			}
		}
	}
}

func TestUnusableEntriesAreSkipped(t *testing.T) {
	ca, other := certtest.NewAuthority(t, "ca"), certtest.NewAuthority(t, "other")
	unreadable := &x509.Certificate{Raw: withSerial(other.Certificate, 0, 0)}
	var javaFile strings.Builder
	java := jks.New()
	check(t, java.SetTrustedCertificateEntry("ca", jks.TrustedCertificateEntry{Certificate: jksCertificate(ca.Certificate)}))
	check(t, java.SetPrivateKeyEntry("old", jks.PrivateKeyEntry{
		PrivateKey: []byte("key"), CertificateChain: []jks.Certificate{jksCertificate(unreadable), jksCertificate(other.Certificate)},
	}, []byte(keyPassword)))
	check(t, java.Store(&javaFile, jksPassword(storePassword)))
	for data, want := range map[string]string{
		certtest.PEM("CERTIFICATE", unreadable.Raw) + ca.CertificatePEM:                "PEM block 1",
		ca.CertificatePEM + strings.Replace(other.CertificatePEM, "MI", "!", 1):        "PEM block 2",
		other.CertificatePEM[:100] + ca.CertificatePEM:                                 "PEM block 1",
		ca.CertificatePEM + certtest.PEM("X509 CRL", []byte("list")):                   "revocation list",
		ca.CertificatePEM + strings.Replace(other.KeyPEM, "\n", "\nProc-Type: 4\n", 1): "",
		strings.Replace(ca.CertificatePEM, "\n", "\r\nComment: ours\r\n", 1):           "",
		certtest.PEM("X509 CERTIFICATE", ca.Certificate.Raw):                           "",
		strings.Replace(ca.CertificatePEM, "BEGIN ", "BEGIN  TRUSTED ", 1):             "",
		javaFile.String(): `entry "old"`,
		// In Java the key's certificate is the first, so the second must not take its place.
		string(assemble(t, "cert,id=x cert,name=a key,id=x,name=a cert,trusted",
			unreadable, other.Certificate, ca.Certificate, ca.Certificate)): "item 1",
	} {
		if trusted, message := trustedBy([]byte(data), storePassword); trusted != "CN=ca" ||
			!strings.Contains(message, want) || (message == "") != (want == "") {
			t.Errorf("got trust in %q and the message %q, want CN=ca and %q", trusted, message, want)
		}
	}
	if _, message := trustedBy([]byte(certtest.PEM("CERTIFICATE", unreadable.Raw)), ""); !strings.Contains(message, "serial") {
		t.Errorf("a store without a usable entry gives %q", message)
	}
}

func jksCertificate(c *x509.Certificate) jks.Certificate {
	return jks.Certificate{Type: "X.509", Content: c.Raw}
}

func TestSeveralKeys(t *testing.T) {
	ca := certtest.NewAuthority(t, "ca")
	ends := func(days int) func(*x509.Certificate) {
		return func(c *x509.Certificate) { c.NotAfter = time.Now().AddDate(0, 0, days) }
	}
	broker := ca.Issue(t, "broker")
	mismatched := &certtest.Identity{Certificate: ca.Certificate, Key: ca.Issue(t, "lost").Key}
	for name, c := range map[string]struct {
		other *certtest.Identity
		want  string
	}{
		"expired":             {ca.Issue(t, "old", ends(-1)), `all private keys but that of "CN=broker"`},
		"self-signed":         {ca, `all private keys but that of "CN=broker"`},
		"before its renewal":  {ca.Issue(t, "broker", ends(5)), `all private keys but that of "CN=broker"`},
		"without certificate": {mismatched, "private key 1 (no certificate matches"},
		"of another user":     {ca.Issue(t, "admin"), "-srcalias"},
	} {
		java := jks.New()
		for i, id := range []*certtest.Identity{c.other, broker} {
			key, err := x509.MarshalPKCS8PrivateKey(id.Key)
			check(t, err)
			check(t, java.SetPrivateKeyEntry(fmt.Sprint(i), jks.PrivateKeyEntry{
				PrivateKey: key, CertificateChain: []jks.Certificate{jksCertificate(id.Certificate)},
			}, []byte(keyPassword)))
		}
		var file bytes.Buffer
		check(t, java.Store(&file, []byte(keyPassword)))
		store, err := Parse(file.Bytes(), keyPassword)
		check(t, err)
		id, warning, err := store.Identity(keyPassword)
		if !strings.Contains(fmt.Sprint(warning, err), c.want) || err == nil && !broker.Key.Equal(id.PrivateKey) {
			t.Errorf("with a key that is %s: got %q, %v", name, warning, err)
		}
	}
}

func TestKeyLabelDoesNotMatter(t *testing.T) {
	ca := certtest.NewAuthority(t, "ca")
	for _, label := range []string{"RSA PRIVATE KEY", "EC PRIVATE KEY", "ENCRYPTED PRIVATE KEY"} {
		if _, err := open(ca.CertificatePEM+strings.ReplaceAll(ca.KeyPEM, "PRIVATE KEY", label), "", ""); err != nil {
			t.Errorf("%s: %v", label, err)
		}
	}
}
