package keystore

import (
	"crypto/x509"
	"errors"
	"slices"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"gregor/internal/testkit/certtest"
)

func encoders() map[string]*pkcs12.Encoder {
	return map[string]*pkcs12.Encoder{
		"RC2": pkcs12.LegacyRC2, "3DES": pkcs12.LegacyDES, "AES": pkcs12.Modern2023, "PBMAC1": pkcs12.Modern2026,
	}
}

func TestPKCS12Algorithms(t *testing.T) {
	ca := certtest.NewAuthority(t, "ca")
	id := ca.Issue(t, "broker")
	for name, encoder := range encoders() {
		for _, password := range []string{"", storePassword, strings.Repeat("longer than a block ", 7)} {
			keys, err := encoder.WithIterations(3).Encode(id.Key, id.Certificate, nil, password)
			check(t, err)
			if got, err := open(string(keys), password, keyPassword); err != nil || !id.Key.Equal(got.PrivateKey) {
				t.Errorf("%s with password %q: the key is not read: %v", name, password, err)
			}
			roots, err := encoder.WithIterations(3).EncodeTrustStore([]*x509.Certificate{ca.Certificate}, password)
			check(t, err)
			if trusted, message := trustedBy(roots, password); trusted != "CN=ca" || message != "" {
				t.Errorf("%s with password %q trusts %q: %s", name, password, trusted, message)
			}
			if _, err := Parse(roots, password+"x"); !errors.Is(err, ErrStorePassword) {
				t.Errorf("%s with a wrong password: got %v", name, err)
			}
		}
	}
}

func TestPKCS12WithoutProtectionIgnoresThePassword(t *testing.T) {
	ca := certtest.NewAuthority(t, "ca")
	data, err := pkcs12.Passwordless.Encode(ca.Key, ca.Certificate, nil, "")
	check(t, err)
	for _, password := range []string{"", storePassword} {
		if _, err := open(string(data), password, password); err != nil {
			t.Errorf("with password %q: %v", password, err)
		}
	}
}

func TestDamagedPKCS12NeverTrustsSomethingElse(t *testing.T) {
	ca := certtest.NewAuthority(t, "ca")
	data, err := pkcs12.Modern.WithIterations(1).EncodeTrustStore([]*x509.Certificate{ca.Certificate}, storePassword)
	check(t, err)
	for i := range data {
		damaged := slices.Clone(data)
		damaged[i] ^= 1
		store, err := Parse(damaged, storePassword)
		if err == nil && (len(store.trusted) != 1 || !store.trusted[0].Equal(ca.Certificate)) {
			t.Errorf("with byte %d changed, the store trusts %s", i, subjects(store.trusted))
		}
	}
}

// FuzzParsePKCS12 sets no password, so that the MAC does not keep mutations from the rest of the reader.
func FuzzParsePKCS12(f *testing.F) {
	ca := certtest.NewAuthority(f, "ca")
	id := ca.Issue(f, "broker")
	for _, encoder := range encoders() {
		data, err := encoder.WithIterations(1).Encode(id.Key, id.Certificate, nil, "")
		check(f, err)
		f.Add(data)
	}
	f.Add(assemble(f, "cert,id=x,name=a cert,trusted | key,id=x secret plainkey",
		slices.Repeat([]*x509.Certificate{id.Certificate, ca.Certificate}, 3)...))
	f.Fuzz(func(t *testing.T, data []byte) {
		store, err := Parse(data, "")
		if err != nil {
			return
		}
		if roots, _, err := store.Trust(Clients); err == nil && roots.Equal(x509.NewCertPool()) {
			t.Error("a store that trusts nothing is accepted")
		}
		if id, _, err := store.Identity(""); err == nil && !certifies(id.Leaf, id.PrivateKey) {
			t.Error("the certificate does not match the key")
		}
	})
}
