package keystore

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"
	"testing"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"gregor/internal/testkit/certtest"
)

const storePassword, keyPassword = "störe-secret", "key-secret"

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// stores returns one identity and its authority in every format.
func stores(t testing.TB) map[string]string {
	must := func(data []byte, err error) []byte {
		check(t, err)
		return data
	}
	ca, other := certtest.NewAuthority(t, "ca"), certtest.NewAuthority(t, "other")
	id := ca.Issue(t, "client")
	chain := other.CertificatePEM + ca.CertificatePEM + id.CertificatePEM

	java := jks.New()
	var javaFile strings.Builder
	check(t, java.SetTrustedCertificateEntry("ca", jks.TrustedCertificateEntry{
		Certificate: jks.Certificate{Type: "X.509", Content: ca.Certificate.Raw},
	}))
	check(t, java.SetPrivateKeyEntry("client", jks.PrivateKeyEntry{
		PrivateKey:       must(x509.MarshalPKCS8PrivateKey(id.Key)),
		CertificateChain: []jks.Certificate{{Type: "X.509", Content: id.Certificate.Raw}},
	}, []byte(keyPassword)))
	check(t, java.Store(&javaFile, []byte("st\xf6re-secret")))
	encrypted := must(pkcs8.MarshalPrivateKey(id.Key, []byte(keyPassword), nil))
	authorities := []*x509.Certificate{ca.Certificate}
	return map[string]string{
		"PEM":       chain + id.KeyPEM,
		"one line":  strings.ReplaceAll(id.KeyPEM+chain, "\n", " "),
		"escaped":   strings.ReplaceAll(id.KeyPEM+chain, "\n", `\n`),
		"UTF-16":    "\xff\xfe" + strings.Join(strings.Split(id.KeyPEM+chain, ""), "\x00") + "\x00",
		"C string":  chain + id.KeyPEM + "\x00",
		"SEC 1":     chain + certtest.PEM("EC PRIVATE KEY", must(x509.MarshalECPrivateKey(id.Key))),
		"encrypted": chain + certtest.PEM("ENCRYPTED PRIVATE KEY", encrypted),
		"JKS":       javaFile.String(),
		"PKCS12":    string(must(pkcs12.Modern.Encode(id.Key, id.Certificate, authorities, storePassword))),
	}
}

func open(data, storePassword, keyPassword string) (tls.Certificate, error) {
	store, err := Parse([]byte(data), storePassword)
	if err != nil {
		return tls.Certificate{}, err
	}
	id, _, err := store.Identity(keyPassword)
	return id, err
}

func TestFormats(t *testing.T) {
	for format, data := range stores(t) {
		id, err := open(data, storePassword, keyPassword)
		if err != nil || id.Leaf.Subject.CommonName != "client" || len(id.Certificate) != 2 {
			t.Errorf("%s: got %d certificates, %v, want the client's and its authority's",
				format, len(id.Certificate), err)
		}
		if _, err := open(data[:len(data)-10], storePassword, keyPassword); err == nil {
			t.Errorf("%s: a truncated store is accepted", format)
		}
	}
}

func TestPasswords(t *testing.T) {
	all := stores(t)
	for _, tc := range []struct {
		format, store, key string
		want               error
	}{
		{"JKS", "", keyPassword, nil},
		{"JKS", "wrong", keyPassword, ErrStorePassword},
		{"JKS", storePassword, "wrong", ErrKeyPassword},
		{"PKCS12", "", "", ErrStorePassword},
		{"encrypted", "", "wrong", ErrKeyPassword},
		{"encrypted", "", "", ErrKeyPassword},
	} {
		if _, err := open(all[tc.format], tc.store, tc.key); !errors.Is(err, tc.want) {
			t.Errorf("%v: got %v", tc, err)
		}
	}
}

func TestErrorsNameTheFix(t *testing.T) {
	a, b := certtest.NewAuthority(t, "a"), certtest.NewAuthority(t, "b")
	for want, data := range map[string]string{
		"-srcalias":              a.CertificatePEM + a.KeyPEM + b.KeyPEM,
		"no private key":         a.CertificatePEM,
		"no certificate found":   a.KeyPEM,
		"no certificate matches": a.CertificatePEM + b.KeyPEM,
		"-keyalg RSA":            a.CertificatePEM + certtest.PEM("DSA PRIVATE KEY", []byte("key")),
		"-inform DER":            string(a.Certificate.Raw),
		"-deststoretype PKCS12":  jceksMagic,
	} {
		if _, err := open(data, storePassword, keyPassword); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func FuzzParsePEM(f *testing.F) {
	f.Add([]byte(stores(f)["PEM"]))
	f.Fuzz(func(t *testing.T, data []byte) {
		store, err := parsePEM(data)
		if err != nil {
			return
		}
		if id, _, err := store.Identity(""); err == nil && !certifies(id.Leaf, id.PrivateKey) {
			t.Error("the certificate does not match the key")
		}
	})
}

func TestACutJKSFileIsNoWrongPassword(t *testing.T) {
	whole := []byte(stores(t)["JKS"])
	for size := len(jksMagic); size < len(whole); size++ {
		for _, password := range []string{"", storePassword} {
			if _, err := Parse(whole[:size], password); err == nil || errors.Is(err, ErrStorePassword) {
				t.Fatalf("%d of %d bytes, password %q: got %v", size, len(whole), password, err)
			}
		}
	}
}
