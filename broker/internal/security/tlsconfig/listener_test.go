package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"software.sslmate.com/src/go-pkcs12"

	"gregor/internal/login/tlssettings"
	"gregor/internal/testkit/certtest"
)

func TestClientCertificates(t *testing.T) {
	f := newFixture(t)
	ann, stranger := f.ca.Issue(t, "Ann"), certtest.NewAuthority(t, "ca").Issue(t, "Ann")
	const refused = ""
	for _, tc := range []struct {
		auth, rules string
		client      *certtest.Identity
		want        string
	}{
		{"none", "DEFAULT", ann, "ANONYMOUS"},
		{"requested", "DEFAULT", nil, "ANONYMOUS"},
		{"requested", "DEFAULT", ann, "CN=Ann"},
		{"requested", "DEFAULT", stranger, refused},
		{"required", "DEFAULT", nil, refused},
		{"required", "DEFAULT", stranger, refused},
		{"REQUIRED", "RULE:CN=(.*)/$1/L", ann, "ann"},
		{"required", "RULE:CN=(.*),O=Acme/$1/", ann, refused},
	} {
		f.start(values{clientAuthKey: tc.auth, rulesKey: tc.rules})
		if _, got, err := f.handshake(f.ca.Client(tc.client)); got != tc.want || (err != nil) != (got == refused) {
			t.Errorf("%s, %s: got %q, %v, want %q", tc.auth, tc.rules, got, err, tc.want)
		}
	}
}

func TestClientAuthNeedsThePrefixWithSASL(t *testing.T) {
	for key, want := range map[string]tls.ClientAuthType{
		clientAuthKey:                        tls.NoClientCert,
		"listener.name.ssl." + clientAuthKey: tls.RequireAndVerifyClientCert,
	} {
		l := newFixture(t).start(values{"listener.security.protocol.map": "SSL:SASL_SSL", key: "required"})
		if got := l.ClientAuth(); got != want || (len(l.Warnings()) > 0) != (want == tls.NoClientCert) {
			t.Errorf("%s: got %v, warnings %q, want %v", key, got, l.Warnings(), want)
		}
	}
}

func TestVersionsAndSuites(t *testing.T) {
	f := newFixture(t)
	const suite12 = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"
	for _, tc := range []struct {
		settings        values
		clientMax, want uint16 // 0: refused
	}{
		{nil, tls.VersionTLS13, tls.VersionTLS13},
		{nil, tls.VersionTLS12, tls.VersionTLS12},
		{nil, tls.VersionTLS11, 0},
		{values{tlssettings.ProtocolsKey: "TLSv1.3"}, tls.VersionTLS12, 0},
		{values{tlssettings.ProtocolsKey: "TLSv1.2,TLSv1.1,TLSv1"}, tls.VersionTLS10, tls.VersionTLS10},
		{values{tlssettings.ProtocolsKey: "TLSv1.3,TLSv1.1"}, tls.VersionTLS12, 0},
		{values{tlssettings.SuitesKey: suite12 + ", TLS_DHE_RSA_WITH_AES_256_GCM_SHA384"}, tls.VersionTLS13, tls.VersionTLS12},
	} {
		f.start(tc.settings)
		client := f.ca.Client(nil)
		client.MinVersion, client.MaxVersion = tls.VersionTLS10, tc.clientMax
		state, _, err := f.handshake(client)
		if (err != nil) != (tc.want == 0) || err == nil && state.Version != tc.want {
			t.Errorf("%v: got version %x, %v", tc, state.Version, err)
		}
		if got := tls.CipherSuiteName(state.CipherSuite); tc.settings[tlssettings.SuitesKey] != "" && got != suite12 {
			t.Errorf("%v: got %s", tc, got)
		}
	}
}

func TestRefusedSettings(t *testing.T) {
	f := newFixture(t)
	id := f.ca.Issue(t, "broker")
	p12, err := pkcs12.Modern.Encode(id.Key, id.Certificate, nil, "right")
	wantError(t, err, "")
	p12File := certtest.File(t, string(p12))
	const location, ownPassword = "ssl.keystore.location", "listener.name.ssl.ssl.keystore.password"
	for _, tc := range []struct {
		settings values
		want     string
	}{
		{values{location: p12File, ownPassword: "right", "ssl.key.password": "ignored by keytool"}, ""},
		{values{location: "", "ssl.keystore.key": id.KeyPEM, "ssl.keystore.certificate.chain": id.CertificatePEM}, ""},
		{values{location: p12File, ownPassword: "SECRET"}, ownPassword + "=[hidden] (file): cannot open " + p12File},
		{values{location: ""}, "listener SSL uses SSL and needs a key store"},
		{values{location: t.TempDir()}, "is a directory"},
		{values{location: f.trustStore}, f.trustStore + " (file): no private key found"},
		{values{location: "-----BEGIN SECRET"}, "belongs in ssl.keystore.key"},
		{values{"ssl.keystore.key": "SECRET"}, "cannot be combined with ssl.keystore.key"},
		{values{"ssl.keystore.type": "PKCS11"}, "must be JKS, PKCS12 or PEM"},
		{values{clientAuthKey: "true"}, "must be none, requested or required"},
		{values{clientAuthKey: "requested", "ssl.truststore.location": ""}, "needs a trust store"},
		{values{rulesKey: "RULE:a"}, rulesKey + "=RULE:a (file): rule 1"},
		{values{tlssettings.ProtocolsKey: "SSLv3"}, "must include"},
		{values{tlssettings.SuitesKey: "TLS_DHE_RSA_WITH_AES_256_GCM_SHA384"}, "none is supported"},
		{values{tlssettings.SuitesKey: "TLS_AES_256_GCM_SHA384"}, "cannot turn off TLS_AES_128_GCM_SHA256"},
		{values{"ssl.provider": "BCFIPS"}, "cannot load Java security providers"},
		{values{"ssl.trustmanager.algorithm": "Spiffe"}, "cannot load Java security providers"},
	} {
		err := f.apply(tc.settings)
		if wantError(t, err, tc.want); err != nil && strings.Contains(err.Error(), "SECRET") {
			t.Errorf("the error has a secret: %v", err)
		}
	}
}

func TestWarnings(t *testing.T) {
	f := newFixture(t)
	store := func(edit func(*x509.Certificate)) string {
		return certtest.File(t, f.ca.Issue(t, "broker", edit).KeyStore())
	}
	const location = "ssl.keystore.location"
	for want, settings := range map[string]values{
		`connect to "b.example", but the certificate is for ["localhost" "127.0.0.1"]`: {
			"advertised.listeners": "SSL://b.example:1",
		},
		"set advertised.listeners": {
			"listeners": "SSL://:0", location: store(func(c *x509.Certificate) { c.IPAddresses = nil }),
		},
		"expired at":     {location: store(func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-day) })},
		"no longer safe": {tlssettings.ProtocolsKey: "TLSv1.2,TLSv1.1"},
		"clientAuth": {
			"zookeeper.connect": "unused.invalid:2181", clientAuthKey: "required",
			location: store(func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} }),
		},
	} {
		g := newFixture(t)
		g.keyStore, g.trustStore = f.keyStore, f.trustStore
		if got := g.start(settings).Warnings(); len(got) != 1 || !strings.Contains(got[0], want) || g.logged("WARN") != 1 {
			t.Errorf("got %q, want one logged warning with %q", got, want)
		}
	}
	if got := f.start(nil).Warnings(); len(got) > 0 {
		t.Errorf("got %q, want none", got)
	}
}

func TestBrokerChecksTheOtherBroker(t *testing.T) {
	ca := certtest.NewAuthority(t, "ca")
	named := ca.Issue(t, "b.example")
	onlyCommonName := ca.Issue(t, "b.example", func(c *x509.Certificate) { c.DNSNames = nil })
	stranger := certtest.NewAuthority(t, "ca").Issue(t, "b.example")
	for _, tc := range []struct {
		id                    *certtest.Identity
		host, algorithm, want string
	}{
		{named, "localhost", "https", ""},
		{named, "127.0.0.1", "https", ""},
		{named, "127.0.0.2", "https", "not 127.0.0.2"},
		{named, "b.example", "https", "not b.example"},
		{named, "b.example", "", ""},
		{onlyCommonName, "b.example", "https", ""},
		{onlyCommonName, "c.example", "https", "not c.example"},
		{stranger, "localhost", "https", "unknown authority"},
		{stranger, "localhost", "", "unknown authority"},
	} {
		f := newFixture(t)
		f.write(f.keyStore, tc.id.KeyStore())
		f.write(f.trustStore, ca.CertificatePEM)
		l := f.start(values{
			"zookeeper.connect": "unused.invalid:2181", clientAuthKey: "required", tlssettings.HostCheckKey: tc.algorithm,
		})
		_, user, err := f.handshake(l.ClientConfig(tc.host))
		if wantError(t, err, tc.want); err == nil && user != "CN=b.example" {
			t.Errorf("the broker arrives as %q", user)
		}
	}
}
