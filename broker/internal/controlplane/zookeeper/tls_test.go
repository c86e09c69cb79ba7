package zookeeper

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"gregor/internal/config"
	"gregor/internal/testkit/certtest"
)

func TestPEMFilesSavedOnWindows(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	cert, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
	path := filepath.Join(t.TempDir(), "store.pem")
	for _, e := range []encoding.Encoding{unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)} {
		saved, err := e.NewEncoder().Bytes(text)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, saved, 0o600); err != nil {
			t.Fatal(err)
		}
		conf, _, err := config.NewServer(config.Layer{Values: map[string]string{
			"zookeeper.connect": "localhost:2181", "zookeeper.ssl.client.enable": "true",
			"zookeeper.ssl.keystore.location": path, "zookeeper.ssl.truststore.location": path,
		}})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := loadTLS(conf); err != nil {
			t.Errorf("%v: %v", e, err)
		}
	}
}

func TestTrustStoreIgnoresUnmarkedCertificates(t *testing.T) {
	own, other := certtest.NewAuthority(t, "own"), certtest.NewAuthority(t, "other")
	conf, _, err := config.NewServer(config.Layer{Values: map[string]string{
		"zookeeper.connect": "localhost:2181", "zookeeper.ssl.client.enable": "true",
		"zookeeper.ssl.truststore.location": certtest.File(t, own.PKCS12(t, other.Certificate)),
	}})
	if err != nil {
		t.Fatal(err)
	}
	c, err := loadTLS(conf)
	if err != nil || !c.Config.RootCAs.Equal(own.Client(nil).RootCAs) || !strings.Contains(c.Warning, "CN=other") {
		t.Errorf("got %q, %v, want trust in CN=own only and a warning about CN=other", c.Warning, err)
	}
}

func TestChangedStoresAreUsedOnceTheyAreComplete(t *testing.T) {
	ca := certtest.NewAuthority(t, "ca")
	path := certtest.File(t, ca.Issue(t, "first").KeyStore())
	conf, _, err := config.NewServer(config.Layer{Values: map[string]string{
		"zookeeper.connect": "unused.invalid:2181", "zookeeper.ssl.client.enable": "true", "zookeeper.ssl.keystore.location": path,
	}})
	if err != nil {
		t.Fatal(err)
	}
	s, logger := new(Session), slog.New(slog.DiscardHandler)
	used, err := s.loadStores(conf, logger)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ store, want string }{
		{"half a store", "first"}, {ca.Issue(t, "the renewed certificate").KeyStore(), "the renewed certificate"},
	} {
		if err := os.WriteFile(path, []byte(step.store), 0o600); err != nil {
			t.Fatal(err)
		}
		err := s.reloadStores(conf, logger, func(c *tls.Config) { used = c })
		if got := used.Certificates[0].Leaf.Subject.CommonName; got != step.want || (err != nil) != (got == "first") {
			t.Errorf("got %s and %v, want %s", got, err, step.want)
		}
	}
}
