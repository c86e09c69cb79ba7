package sasl

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/security/sasl/gssapi"
	"gregor/broker/internal/testkit/tickettest"
	"gregor/internal/login/jaas"
)

func TestKerberosSettings(t *testing.T) {
	service := tickettest.NewService(tickettest.Broker, 1)
	keytab := tickettest.Keytab(t, service)
	line := func(old, replacement string) string {
		return "listener.name.a.gssapi.sasl.jaas.config=" +
			strings.Replace(tickettest.Module(keytab, tickettest.Broker), old, replacement, 1)
	}
	conf := func(lines string) string { return krb5ConfKey + "=" + tickettest.Conf(t, lines) }
	for text, settings := range map[string][]string{
		"<nil>":                          {line("@"+tickettest.Realm, ""), conf("default_realm = " + tickettest.Realm)},
		"has no realm":                   {line("@"+tickettest.Realm, "")},
		"no key of kafka/_HOST@":         {line("localhost", "_HOST")},
		"cannot read the keytab":         {line(".keytab", ".missing")},
		"needs a keytab and a principal": {line("useKeyTab", "useTicketCache")},
		"write keyTab":                   {line(" keyTab", " keytab")},
		"remove one of the two":          {line(";", " serviceName=kafka;"), serviceNameKey + "=other"},
		"no key of the service other":    {line(tickettest.Broker, "*"), serviceNameKey + "=other"},
		"is other, but listener A":       {serviceNameKey + "=other"},
		"for the host elsewhere":         {"advertised.listeners=A://elsewhere:1"},
		"rule 2":                         {gssapi.RulesKey + "=DEFAULT,RULE"},
		"/nonexistent":                   {krb5ConfKey + "=/nonexistent"},
		"only covers the realm":          {conf("default_realm = OTHER.TEST")},
		"may differ by 10s":              {conf("clockskew = 10")},
		"permitted_enctypes":             {conf("permitted_enctypes = aes256-cts-hmac-sha384-192")},
	} {
		var out strings.Builder
		s := NewSet(slog.New(slog.NewTextHandler(&out, nil)), time.Now)
		err := prepare(t, s, append([]string{line("", ""), conf("")}, settings...)...)
		if err == nil {
			err = present(t, s.Listener("A"), service.Login("alice@"+tickettest.Realm, time.Now().Add(-time.Minute)))
		}
		want(t, fmt.Sprint(err, out.String()), text)
	}
}

func present(t *testing.T, l *Listener, login *tickettest.Login) error {
	exchange, _ := l.Begin(GSSAPI)
	_, _, err := exchange.Step(login.Token(t))
	return err
}

func TestReplayCacheIsSharedByListenersAndOutlivesAReload(t *testing.T) {
	service := tickettest.NewService(tickettest.Broker, 1)
	file := writeFile(t, filepath.Join(t.TempDir(), "jaas.conf"),
		"KafkaServer {"+jaas.PlainModule+" required user_a=b;"+tickettest.Module(tickettest.Keytab(t, service), "*")+"};")
	settings := []string{
		"listeners=A://127.0.0.1:1,B://127.0.0.1:2", "listener.security.protocol.map=A:SASL_PLAINTEXT,B:SASL_PLAINTEXT",
		enable + "PLAIN,GSSAPI", fileKey + "=" + file, krb5ConfKey + "=" + tickettest.Conf(t, ""),
	}
	s, login := newSet(t, settings...), service.Login("alice@"+tickettest.Realm, time.Now())
	want(t, fmt.Sprint(present(t, s.Listener("A"), login), prepare(t, s, settings...)), "<nil> <nil>")
	want(t, fmt.Sprint(present(t, s.Listener("B"), login)), "is a replay")
	want(t, loginAsBroker(t, s, GSSAPI), "name its principal")
}

func TestKerberosSettingsAreNotReadWithoutGSSAPI(t *testing.T) {
	file := writeFile(t, filepath.Join(t.TempDir(), "jaas.conf"),
		"KafkaServer {"+tickettest.Module("${missing}", "@")+jaas.PlainModule+" required user_alice=b;};")
	s := newSet(t, enable+"PLAIN", fileKey+"="+file, gssapi.RulesKey+"=RULE,,RULE", serviceNameKey+"=")
	want(t, login(t, s, password("alice", "b")), "alice")
}
