package zookeeper

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"gregor/broker/config"
	"gregor/internal/certtest"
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
