package clientconfig

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"software.sslmate.com/src/go-pkcs12"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/internal/login/tlssettings"
)

// firstMessage returns what a client with this file sends to log in, or the error.
func firstMessage(t *testing.T, settings, javaOptions string) string {
	c, err := readWithOptions(clitest.WriteFile(t, settings), javaOptions)
	if err != nil {
		return err.Error()
	}
	_, first, err := c.SASL.Authenticate(t.Context(), "broker")
	if err != nil {
		return err.Error()
	}
	return string(first)
}

func TestDefaultsAskForNothing(t *testing.T) {
	const defaults = "ssl.endpoint.identification.algorithm=HTTPS\nssl.protocol=TLSv1.3\nssl.truststore.type=JKS\n" +
		"ssl.enabled.protocols=TLSv1.2, TLSv1.3\nsasl.mechanism=GSSAPI\nsasl.kerberos.service.name=kafka\n" +
		"sasl.login.read.timeout.ms=1\nssl.keymanager.algorithm=SunX509\n"
	for _, settings := range []string{"", withTLS + "security.inter.broker.protocol=SSL\nssl.provider=SunJSSE"} {
		if _, err := readWithOptions(clitest.WriteFile(t, defaults+settings), ""); err != nil {
			t.Errorf("%q: %v", settings, err)
		}
	}
	for _, settings := range []string{
		"ssl.enabled.protocols=TLSv1.3", "ssl.truststore.type=PEM", "sasl.mechanism=PLAIN", "ssl.client.auth=required",
		endpointKey + "=file:/token", withTLS + "ssl.provider=BCFIPS", withTLS + "sasl.mechanism=OAUTHBEARER",
	} {
		if _, err := readWithOptions(clitest.WriteFile(t, defaults+settings), ""); err == nil {
			t.Errorf("%q was ignored", settings)
		}
	}
}

func TestJAASFile(t *testing.T) {
	const server = "KafkaServer { a.PlainLoginModule required username=broker password=SECRET; };\r\n"
	const client = "KafkaClient {\r\n a.Krb5LoginModule optional;\r\n a.PlainLoginModule required username=app password=b; };"
	for _, tc := range []struct{ file, settings, want string }{
		{"\ufeff// logins\r\n" + server + client, "", "\x00app\x00b"},
		{client, login + "username=own password=c;", "\x00own\x00c"},
		{server, "", "(from KAFKA_OPTS): there is no section KafkaClient"},
		{server + "KafkaClient { a.PlainLoginModule required };", "", "line 2"},
	} {
		options := "-Xmx1g -Djava.security.auth.login.config=" + clitest.WriteFile(t, tc.file)
		if got := firstMessage(t, withPlain+tc.settings, options); !strings.Contains(got, tc.want) || strings.Contains(got, "SECR") {
			t.Errorf("%q: got %q, want %q", tc.file, got, tc.want)
		}
	}
	if got := firstMessage(t, withPlain, ""); !strings.Contains(got, "has no login") {
		t.Errorf("without any login: %q", got)
	}
}

func TestConfigProviders(t *testing.T) {
	settings := withPlain + "config.providers=file\n" +
		"config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n" +
		login + `username=app password="${file:` + clitest.WriteFile(t, "password=SECRET") + `:password}";`
	if got := firstMessage(t, settings, ""); got != "\x00app\x00SECRET" {
		t.Errorf("got %q", got)
	}
	limited := settings + "\nconfig.providers.file.param.allowed.paths=" + t.TempDir()
	if got := firstMessage(t, limited, ""); !strings.Contains(got, "is outside") {
		t.Errorf("with allowed.paths: got %q", got)
	}
	c, err := readWithOptions(clitest.WriteFile(t, settings), "")
	clitest.Check(t, err)
	if copied := string(c.Copy([]string{"a:1"})); strings.Contains(copied, "SECRET") ||
		firstMessage(t, copied, "") != "\x00app\x00SECRET" {
		t.Errorf("a copy must keep the reference:\n%s", copied)
	}
}

func TestHostInCommonName(t *testing.T) {
	ca, stranger := clitest.NewIdentity(t, "ca", nil), clitest.NewIdentity(t, "ca", nil)
	issue := func(issuer *clitest.Identity, names ...string) *clitest.Identity {
		template := &x509.Certificate{
			Subject: pkix.Name{CommonName: "broker"}, DNSNames: names, NotAfter: time.Now().Add(time.Hour),
		}
		der, err := x509.CreateCertificate(rand.Reader, template, issuer.Certificate, ca.Key.Public(), issuer.Key)
		clitest.Check(t, err)
		return &clitest.Identity{Certificate: &x509.Certificate{Raw: der}, Key: ca.Key}
	}
	own := clitest.NewIdentity(t, "client", ca)
	c, err := readWithOptions(clitest.WriteFile(t, withTLS+"ssl.keystore.location="+clitest.WriteFile(t, own.KeyPEM+own.CertificatePEM)),
		"-Djavax.net.ssl.trustStore="+clitest.WriteFile(t, ca.CertificatePEM))
	clitest.Check(t, err)
	for _, tc := range []struct {
		host   string
		broker *clitest.Identity
		want   string
	}{
		{"broker", issue(ca), "TLS 1.3"},
		{"alias", issue(ca), "not alias"},
		{"127.0.0.1", issue(ca), "IP SANs"},
		{"broker", issue(ca, "other"), "not broker"},
		{"broker", issue(stranger), "unknown authority"},
	} {
		if got := handshake(t, tlssettings.ForHost(c.TLS, tc.host), tc.broker); !strings.Contains(got, tc.want) {
			t.Errorf("%s: got %q, want %q", tc.host, got, tc.want)
		}
	}
}

func TestForUserLeavesOutOwnSecrets(t *testing.T) {
	t.Chdir(t.TempDir())
	ca := clitest.NewIdentity(t, "ca", nil)
	keys, err := pkcs12.Modern.Encode(ca.Key, ca.Certificate, nil, "SECRET")
	clitest.Check(t, err)
	trust, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{ca.Certificate}, "SECRET")
	clitest.Check(t, err)
	for name, content := range map[string][]byte{"keys.p12": keys, "trust.p12": trust, "ca.pem": []byte(ca.CertificatePEM)} {
		clitest.Check(t, os.WriteFile(name, content, 0o600))
	}
	const own = "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n" + login + "username=admin password=SECRET;\n" +
		"ssl.keystore.location=keys.p12\nssl.keystore.password=SECRET\nssl.truststore.location="
	dir, _ := filepath.Abs(".")
	for store, want := range map[string]string{
		"ca.pem": "ssl.truststore.location=" + dir + "/ca.pem\nssl.truststore.type=PEM\n",
		"trust.p12\nssl.truststore.password=SECRET": "also opens your own key",
	} {
		c, err := readWithOptions(clitest.WriteFile(t, own+store), "")
		clitest.Check(t, err)
		content, warning := c.ForUser(Login{[]string{"a:1"}, "SASL_SSL", "SCRAM-SHA-512", "app", "b"})
		got := fmt.Sprintf("%s%s", content, warning)
		if !strings.Contains(got, want) || strings.Contains(got, "SECRET") || strings.Contains(got, "keystore") {
			t.Errorf("%s: want %q and nothing of the own login:\n%s", store, want, got)
		}
	}
}
