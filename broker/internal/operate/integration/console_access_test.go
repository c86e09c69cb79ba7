package integration_test

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/config"
	"gregor/internal/testkit/certtest"
)

const brokers = "/api/v1/brokers"

func TestNoLoginOnLoopback(t *testing.T) {
	c := webtest.Start(t)
	c.Get(brokers).Want(200)
	c.Get("/login").Want(303)
	c.Get("/brokers").Want(200).Without("Log out")
	c.Broker.Stop()
	if resp, err := c.HTTP.Get(c.URL); err == nil {
		resp.Body.Close()
		t.Error("the console answers after the shutdown")
	}
}

func TestLoginWithoutTLSIsRefused(t *testing.T) {
	for reason, settings := range map[string][]string{
		"other machines can reach": {"gregor.http.listener", ":9308"},
		"has an authorizer":        {"authorizer.class.name", config.StandardAuthorizer},
		"listener SASL_PLAINTEXT":  brokertest.WithUsers("admin"),
		"listener SSL":             {"listeners", "SSL://127.0.0.1:0", "ssl.client.auth", "requested"},
	} {
		values := map[string]string{}
		for all := webtest.Settings(settings...); len(all) > 0; all = all[2:] {
			values[all[0]] = all[1]
		}
		_, err := broker.New(broker.Config{Settings: values})
		wantError(t, err, reason, "set gregor.http.listener=https://")
	}
}

func TestStartErrorsNameTheFix(t *testing.T) {
	taken := webtest.Start(t).Broker.HTTPAddr()
	for address, fix := range map[string]string{
		taken: "choose another port", "https://127.0.0.1:0": "gregor security init",
	} {
		err := brokertest.New(t, broker.Config{}, t.TempDir(), "gregor.http.listener", address).Start(t.Context())
		wantError(t, err, fix)
	}
}

func TestAuthenticationAddedAtRunTime(t *testing.T) {
	ca := certtest.NewAuthority(t, "ca")
	for scheme, status := range map[string]int{"http": 403, "https": 401} {
		settings := []string{
			"gregor.http.listener", scheme + "://127.0.0.1:0", "broker.id", "0",
			"sasl.enabled.mechanisms", "SCRAM-SHA-256",
			"ssl.keystore.location", certtest.File(t, ca.Issue(t, "broker").KeyStore()),
		}
		dir := t.TempDir()
		b := brokertest.Start(t, dir, settings...)
		c := webtest.NewClient(t, scheme+"://"+b.HTTPAddr())
		c.HTTP.Transport.(*http.Transport).TLSClientConfig = ca.Client(nil)
		c.Get(brokers).Want(200)

		t.Log(b.Dial().IncrementalAlter(kmsg.ConfigResourceTypeBroker, "0", false,
			kafkatest.Set("listeners", "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://localhost:0")))
		c.Get(brokers).Want(status)
		if scheme == "http" {
			c.Form("/login", "user", "admin", "password", "secret").Follow().Want(403, "gregor.http.listener=https://")
			b.Stop()
			wantError(t, brokertest.New(t, broker.Config{}, dir, settings...).Start(t.Context()), "users must log in")
		}
	}
}

func TestRenewedCertificate(t *testing.T) {
	ca := certtest.NewAuthority(t, "ca")
	store := certtest.File(t, ca.Issue(t, "old").KeyStore())
	settings := []string{
		"gregor.http.listener", "https://127.0.0.1:0", "ssl.keystore.location", store,
		"ssl.client.auth", "required", // for Kafka listeners only
	}
	b := brokertest.Start(t, t.TempDir(), settings...)
	brokertest.Must(t, os.WriteFile(store, []byte(ca.Issue(t, "renewed").KeyStore()), 0o600))
	b.MustReload(settings...)
	conn, err := tls.Dial("tcp", b.HTTPAddr(), ca.Client(nil))
	brokertest.Must(t, err)
	defer conn.Close()
	if name := conn.ConnectionState().PeerCertificates[0].Subject.CommonName; name != "renewed" {
		t.Errorf("the certificate is %q", name)
	}
}

func TestSecurityCheckDescribesTheConsole(t *testing.T) {
	for address, want := range map[string]string{
		"9308":  "not encrypted, no authentication; only this machine can connect",
		":9308": "set gregor.http.listener=https://:9308",
	} {
		tools := broker.MetadataTools{Layers: []config.Layer{
			{Values: map[string]string{"log.dirs": t.TempDir(), "gregor.http.listener": address}},
		}}
		report := tools.CheckSecurity(t.Context())
		if got := fmt.Sprint(report.Listeners[1], report.Errors); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", address, got, want)
		}
	}
}

func TestLoginForm(t *testing.T) {
	c := webtest.StartSecure(t, "admin", "alice")
	c.Get("/static/style.css").Want(200)
	c.Get("/brokers?x=1").Follow().Want(200, `name="next" value="/brokers?x=1"`)
	c.Form("/login", "user", "<alice>", "password", "wrong").Want(401, "is wrong", "&lt;alice&gt;")

	logIn := func(next string) *webtest.Response {
		return c.Form("/login", "user", "alice", "password", brokertest.Password("alice"), "next", next).Want(303)
	}
	if to := logIn("//example.invalid").Header.Get("Location"); to != "/" {
		t.Errorf("redirected to %q", to)
	}
	resp := logIn("/brokers")
	resp.Follow().Want(403, "User:alice needs", "Log out")
	cookie := resp.Header.Get("Set-Cookie")
	if !strings.HasPrefix(cookie, "__Host-") || !strings.HasSuffix(cookie, "HttpOnly; Secure; SameSite=Lax") {
		t.Errorf("cookie %q", cookie)
	}

	c.Form("/logout").Follow().Want(200, "logged out")
	kept, _, _ := strings.Cut(cookie, ";")
	c.With("Cookie", kept).Get(brokers).Want(401)

	logIn("/")
	webtest.SetPassword(c.Broker, c.Broker.DialAs("admin"), "alice", "new")
	c.Get(brokers).Want(401)
}

func TestBasicAuthentication(t *testing.T) {
	c := webtest.StartSecure(t, "admin", "alice")
	challenge := c.Get(brokers).Want(401, "curl -u").Header.Get("WWW-Authenticate")
	if !strings.HasPrefix(challenge, "Basic") {
		t.Errorf("challenge %q", challenge)
	}
	c.As("admin").Get("/api/v1/clients").Want(200)
	c.As("alice").Get("/api/v1/clients").Want(403, "User:alice")
	c.WithPassword("admin", "wrong").Get(brokers).Want(401)

	webtest.SetPassword(c.Broker, c.Broker.DialAs("admin"), "admin", "new")
	c.As("admin").Get(brokers).Want(401)
	c.WithPassword("admin", "new").Get(brokers).Want(200)
}

func wantError(t testing.TB, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("error %v, want one with %q", err, text)
		}
	}
}
