package tlsconfig

import (
	"slices"
	"testing"

	"gregor/internal/login/tlssettings"
	"gregor/internal/testkit/certtest"
)

func TestDefaultTrustStoreVerifiesOnlyServers(t *testing.T) {
	f := newFixture(t)
	const key = tlssettings.DefaultTrustStore + ".location"
	given := values{key: f.trustStore}
	c, err := tlssettings.ClientOf(given)
	if err != nil || !c.Config.RootCAs.Equal(f.ca.Client(nil).RootCAs) {
		t.Errorf("a client does not use the default trust store: %v", err)
	}
	wantError(t, f.apply(values{key: f.trustStore, trustStore + ".location": "", clientAuthKey: "required"}), "needs a trust store")
}

func TestRejectedAuthorityLetsNoClientIn(t *testing.T) {
	f := newFixture(t)
	const rejectClientAuth = "\x30\x0c\xa0\x0a\x06\x08\x2b\x06\x01\x05\x05\x07\x03\x02"
	other := certtest.NewAuthority(t, "other")
	f.write(f.trustStore, f.ca.CertificatePEM+
		certtest.PEM("TRUSTED CERTIFICATE", slices.Concat(other.Certificate.Raw, []byte(rejectClientAuth))))
	f.start(values{clientAuthKey: "required"})
	if _, user, err := f.handshake(f.ca.Client(f.ca.Issue(t, "app"))); user != "CN=app" {
		t.Errorf("a trusted client is %q: %v", user, err)
	}
	if _, user, err := f.handshake(f.ca.Client(other.Issue(t, "stranger"))); err == nil {
		t.Errorf("%s got in", user)
	}
	if f.logged("reject them for clients") != 1 {
		t.Errorf("want one warning, got:\n%s", &f.log)
	}
}
