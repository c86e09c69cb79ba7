package integration_test

import (
	"encoding/binary"
	"io"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/security/authn"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tickettest"
	"gregor/internal/testkit/certtest"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

const (
	inRealm = "@" + tickettest.Realm
	noLayer = "\x01\x00\x00\x00"
)

func withKerberos(t testing.TB) (tickettest.Service, []string) {
	service := tickettest.NewService(tickettest.Broker, 1)
	return service, []string{
		"sasl.enabled.mechanisms", "GSSAPI", "gregor.kerberos.config.file", tickettest.Conf(t, ""),
		"listener.name.sasl_plaintext.gssapi.sasl.jaas.config", tickettest.Module(tickettest.Keytab(t, service), tickettest.Broker),
	}
}

// kerberosLogin asks to be authorized as alice, whoever has the ticket.
func kerberosLogin(c *kafkatest.Client, l *tickettest.Login) *kmsg.SASLAuthenticateResponse {
	c.Handshake(1, "GSSAPI")
	got := c.Authenticate(string(l.Token(c.T)))
	if got.ErrorCode != 0 {
		return got
	}
	return c.Authenticate(string(l.Answer(c.T, got.SASLAuthBytes, noLayer+"alice")))
}

func exchangeRaw(c *kafkatest.Client, token []byte) []byte {
	c.Conn.Write(rawToken(string(token)))
	var size uint32
	if err := binary.Read(c.Conn, binary.BigEndian, &size); err != nil {
		c.T.Fatal(err)
	}
	response, _ := io.ReadAll(io.LimitReader(c.Conn, int64(size)))
	return response
}

func TestRawKerberosTokens(t *testing.T) {
	service, settings := withKerberos(t)
	b, _ := start(t, settings...)
	for _, handshake := range []bool{true, false} {
		for _, mutual := range []bool{true, false} {
			c, l := b.Dial(), service.Login("alice"+inRealm, time.Now())
			l.Mutual = mutual
			l.Proof.Cksum.Checksum = append(l.Proof.Cksum.Checksum, make([]byte, 70_000)...) // beyond the first buffer
			if handshake {
				c.Handshake(0, "GSSAPI")
			}
			offer := exchangeRaw(c, l.Token(t))
			if mutual {
				l.Verify(t, offer)
				offer = exchangeRaw(c, nil)
			}
			c.Conn.Write(rawToken(string(l.Answer(t, offer, noLayer))))
			c.Brokers() // fails if the last token has got a response
		}
	}
	c := b.Dial()
	exchangeRaw(c, service.Login("alice"+inRealm, time.Now()).Token(t))
	c.Conn.Write(rawToken(""))
	wantClosed(c)
	wantStats(b, authn.Stats{Logins: 4, FailedLogins: 1})
}

func TestRawKerberosTokensOverTLS(t *testing.T) {
	service, settings := withKerberos(t)
	ca := certtest.NewAuthority(t, "ca")
	b, _ := start(t, slices.Concat(settings, stores(t, ca), []string{"listener.security.protocol.map", "SASL_PLAINTEXT:SASL_SSL"})...)
	c, l := b.Dial().WithTLS(ca.Client(nil)), service.Login("alice"+inRealm, time.Now())
	c.Conn.Write(rawToken(string(l.Answer(t, exchangeRaw(c, l.Token(t)), noLayer))))
	c.Brokers()
	c.Conn.Write(rawToken(string(service.Login("bob"+inRealm, time.Now()).Token(t))))
	wantClosed(c)
}

func TestKerberosTokenWhereItIsNotEnabled(t *testing.T) {
	b, _ := start(t)
	c := b.Dial()
	c.Conn.Write(rawToken(string(tickettest.NewService(tickettest.Broker, 1).Login("alice"+inRealm, time.Now()).Token(t))))
	wantClosed(c)
}

func TestKerberosReauthentication(t *testing.T) {
	service, settings := withKerberos(t)
	b, advance := start(t, append(settings, "connections.max.reauth.ms", "10000")...)
	c := b.Dial()
	for range 2 {
		if got := kerberosLogin(c, service.Login("alice"+inRealm, time.Now())); got.SessionLifetimeMillis != 10000 {
			t.Fatalf("got %+v", got)
		}
		advance(9 * time.Second)
		c.Brokers()
	}
	got := kerberosLogin(c, service.Login("bob"+inRealm, time.Now()))
	kafkatest.WantCode(t, "another user's ticket", got.ErrorCode, kerr.SaslAuthenticationFailed)
	wantStats(b, authn.Stats{Logins: 1, Reauthentications: 1, FailedReauthentications: 1})
}

func TestKerberosReplayAfterARestart(t *testing.T) {
	service, settings := withKerberos(t)
	dir, recorded := t.TempDir(), service.Login("alice"+inRealm, time.Now().Add(time.Minute))
	for _, want := range []*kerr.Error{nil, kerr.SaslAuthenticationFailed} {
		b := brokertest.New(t, broker.Config{}, dir, append(brokertest.WithUsers("alice"), settings...)...).MustStart()
		kafkatest.WantCode(t, "the recorded login", kerberosLogin(b.Dial(), recorded).ErrorCode, want)
		slow, c := service.Login("alice"+inRealm, time.Now().Add(-time.Minute)), b.Dial()
		if want == nil { // the directory is new, and may replace one that had seen this login
			wantTurnedAway(c, slow)
		} else {
			kafkatest.WantCode(t, "a new login with a slow clock", kerberosLogin(c, slow).ErrorCode, nil)
		}
		b.Stop()
	}
}

func TestKerberosNeedsTLSWhileLoginsCannotBeSaved(t *testing.T) {
	service, settings := withKerberos(t)
	ca, disk := certtest.NewAuthority(t, "ca"), faultfs.New(vfs.OS())
	disk.Add(faultfs.Rule{Kind: faultfs.Sync, Path: "gregor-kerberos.replay", Err: syscall.EIO})
	dial := func(protocol string) *kafkatest.Client {
		return brokertest.New(t, broker.Config{FS: disk}, t.TempDir(), slices.Concat(brokertest.WithUsers("alice"), settings,
			stores(t, ca), []string{"listener.security.protocol.map", "SASL_PLAINTEXT:" + protocol})...).MustStart().Dial()
	}
	login := service.Login("alice"+inRealm, time.Now())
	kafkatest.WantCode(t, "over TLS", kerberosLogin(dial("SASL_SSL").WithTLS(ca.Client(nil)), login).ErrorCode, nil)
	c := dial("SASL_PLAINTEXT")
	wantTurnedAway(c, service.Login("alice"+inRealm, time.Now()))
}

// wantTurnedAway expects the end of the connection in place of a refusal, which clients would take as final.
func wantTurnedAway(c *kafkatest.Client, login *tickettest.Login) {
	c.T.Helper()
	c.Handshake(1, "GSSAPI")
	c.Send(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: login.Token(c.T)})
	wantClosed(c)
}
