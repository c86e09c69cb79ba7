package integration_test

import (
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/security/authn"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/certtest"
	"gregor/internal/testkit/waittest"
)

// stores returns the settings for a certificate of ca, and for trusting its clients.
func stores(t testing.TB, ca *certtest.Identity, edits ...func(*x509.Certificate)) []string {
	return []string{
		"ssl.keystore.type", "PEM", "ssl.keystore.location", certtest.File(t, ca.Issue(t, "broker", edits...).KeyStore()),
		"ssl.truststore.type", "PEM", "ssl.truststore.location", certtest.File(t, ca.CertificatePEM),
	}
}

// principalOf returns the principal of a client, which the response to CreateDelegationToken has even if it fails.
func principalOf(c *kafkatest.Client) string {
	c.T.Helper()
	resp := kafkatest.Do[*kmsg.CreateDelegationTokenResponse](c, 3, kmsg.NewPtrCreateDelegationTokenRequest())
	return resp.TokenRequesterPrincipalType + ":" + resp.TokenRequesterPrincipalName
}

func TestCertificateNamesTheUser(t *testing.T) {
	t.Parallel()
	ca, log := certtest.NewAuthority(t, "ca"), new(kafkatest.LogBuffer)
	b := brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(log, nil))}, t.TempDir(),
		append(stores(t, ca), "listeners", "SSL://127.0.0.1:0", "ssl.client.auth", "requested",
			"ssl.principal.mapping.rules", "RULE:^CN=(a.*)$/$1/U")...).MustStart()
	if got := principalOf(b.Dial().WithTLS(ca.Client(ca.Issue(t, "alice")))); got != "User:ALICE" {
		t.Errorf("with a certificate: got %s", got)
	}
	anonymous := b.Dial().WithTLS(ca.Client(nil))
	if got := principalOf(anonymous); got != "User:ANONYMOUS" {
		t.Errorf("without a certificate: got %s", got)
	}
	if got := kafkatest.Text(anonymous.Authenticate("x").ErrorMessage); !strings.Contains(got, "security.protocol=SSL") {
		t.Errorf("a client with SASL is told %q", got)
	}
	wantClosed(b.Dial().WithTLS(ca.Client(ca.Issue(t, "no rule matches"))))
	wantClosed(b.Dial().WithTLS(ca.Client(certtest.NewAuthority(t, "ca").Issue(t, "alice"))))
	// The client has its alert before the broker counts the failure, and a broker that stops does not count it.
	waittest.For(t, func() bool { return brokertest.Part[*listeners.Set](b).Stats()[0].FailedLogins >= 2 })
	b.Stop()
	wantStats(b, authn.Stats{Logins: 2, FailedLogins: 2})
	for _, want := range []string{"msg=login principal=User:ALICE mechanism=SSL", `msg="login failed"`} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %s:\n%s", want, log)
		}
	}
}

func TestSASLNamesTheUserOverTLS(t *testing.T) {
	ca := certtest.NewAuthority(t, "ca")
	b, _ := start(t, append(stores(t, ca), "listener.security.protocol.map", "SASL_PLAINTEXT:SASL_SSL",
		"listener.name.sasl_plaintext.ssl.client.auth", "required")...)
	config := ca.Client(ca.Issue(t, "alice"))
	if got := principalOf(b.Dial().WithTLS(config).Login("bob", "bob-secret")); got != "User:bob" {
		t.Errorf("got %s", got)
	}
	c := b.Dial().WithTLS(config)
	c.Send(kmsg.NewPtrMetadataRequest())
	wantClosed(c)
}

// The socket for ::1 that comes with 127.0.0.1 has the same protection.
func TestIPv6LoopbackIsProtected(t *testing.T) {
	b, _ := start(t)
	_, port, _ := net.SplitHostPort(b.Addr())
	probe, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skip("no IPv6: ", err)
	}
	probe.Close()
	c := kafkatest.Dial(t, "[::1]:"+port)
	c.Send(kmsg.NewPtrMetadataRequest())
	if rest, _ := io.ReadAll(c.Conn); len(rest) > 0 {
		t.Error("Metadata was served without a login")
	}
}

func TestTLSClientIsToldANameOfTheCertificate(t *testing.T) {
	t.Parallel()
	ca := certtest.NewAuthority(t, "ca")
	onlyNames := func(c *x509.Certificate) { c.DNSNames, c.IPAddresses = []string{"localhost", "broker.example"}, nil }
	b := brokertest.Start(t, t.TempDir(), append(stores(t, ca, onlyNames), "listeners", "SSL://127.0.0.1:0")...)
	for asked, want := range map[string]string{"broker.example": "broker.example:", "": "localhost:"} {
		config := ca.Client(nil)
		config.ServerName, config.InsecureSkipVerify = asked, asked == ""
		if got := b.Dial().WithTLS(config).Brokers(); !strings.HasPrefix(got, want) {
			t.Errorf("a client that asks for %q is told %s, want %s", asked, got, want)
		}
	}
}
