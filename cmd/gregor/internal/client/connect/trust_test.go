package connect

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"software.sslmate.com/src/go-pkcs12"

	"gregor/cmd/gregor/internal/clitest"
)

func TestRefusedBrokerExplainsIgnoredCertificates(t *testing.T) {
	server := httptest.NewTLSServer(nil) // the handshake is as far as the client gets
	defer server.Close()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.Public(), key)
	clitest.Check(t, err)
	own, err := x509.ParseCertificate(der)
	clitest.Check(t, err)
	store, err := pkcs12.Modern.Encode(key, own, []*x509.Certificate{server.Certificate()}, "")
	clitest.Check(t, err)

	file := clitest.WriteFile(t, "security.protocol=SSL\nssl.truststore.location="+clitest.WriteFile(t, string(store)))
	o := Options{Servers: []string{server.Listener.Addr().String()}, ConfigFile: file, Timeout: time.Minute}
	_, err = o.Client(t.Context())
	for _, want := range []string{"not marked as trusted", "keytool -importcert"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
