package tlsconfig

import (
	"path/filepath"
	"testing"
)

func TestSecretWithoutAuthorityVerifiesOnlyBrokers(t *testing.T) {
	f, dir := newFixture(t), t.TempDir()
	id := f.ca.Issue(t, "broker")
	f.write(filepath.Join(dir, "tls.key"), id.KeyPEM)
	f.write(filepath.Join(dir, "tls.crt"), id.CertificatePEM)
	settings := values{
		"ssl.keystore.location": dir, "ssl.truststore.location": dir, "zookeeper.connect": "unused.invalid:2181",
	}
	if warnings := f.start(settings).Warnings(); len(warnings) > 0 {
		t.Errorf("the brokers do not accept each other: %q", warnings)
	}

	settings[clientAuthKey] = "required"
	wantError(t, f.apply(settings), "needs a trust store")
	f.write(filepath.Join(dir, "ca.crt"), "")
	wantError(t, f.apply(settings), "needs a trust store")

	f.write(filepath.Join(dir, "ca.crt"), f.ca.CertificatePEM)
	f.start(settings)
	if _, name, err := f.handshake(f.ca.Client(f.ca.Issue(t, "Ann"))); name != "CN=Ann" {
		t.Errorf("with ca.crt, the client is %q: %v", name, err)
	}
}
