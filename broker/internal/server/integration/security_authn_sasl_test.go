package integration_test

import (
	"encoding/binary"
	"errors"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/security/authn"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

// start returns a broker with the users alice and bob, and a function that moves its clock forward.
func start(t *testing.T, settings ...string) (*brokertest.Broker, func(time.Duration)) {
	t.Parallel()
	var ahead atomic.Int64
	began := time.Now()
	c := broker.Config{Now: func() time.Time { return began.Add(time.Duration(ahead.Load())) }}
	settings = append(brokertest.WithUsers("alice", "bob"), append(settings, "connection.failed.authentication.delay.ms", "1")...)
	return brokertest.New(t, c, t.TempDir(), settings...).MustStart(), func(d time.Duration) { ahead.Add(int64(d)) }
}

func wantClosed(c *kafkatest.Client) {
	c.T.Helper()
	if rest, err := io.ReadAll(c.Conn); len(rest) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		c.T.Errorf("got %x and %v, want the end of the connection", rest, err)
	}
}

func wantStats(b *brokertest.Broker, want authn.Stats) {
	b.T.Helper()
	if got := brokertest.Part[*listeners.Set](b).Stats()[0].Stats; got != want {
		b.T.Errorf("got %+v, want %+v", got, want)
	}
}

func rawToken(token string) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(token))), token...)
}

func TestLoginAtEachVersion(t *testing.T) {
	b, _ := start(t)
	for version := range int16(3) {
		c := b.Dial()
		kafkatest.Do[*kmsg.ApiVersionsResponse](c, 0, kmsg.NewPtrApiVersionsRequest())
		if got := c.Handshake(1, "PLAIN"); got.ErrorCode != 0 || strings.Join(got.SupportedMechanisms, ",") != "PLAIN" {
			t.Fatalf("got %+v", got)
		}
		req := &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00bob\x00bob-secret")}
		if got := kafkatest.Do[*kmsg.SASLAuthenticateResponse](c, version, req); got.ErrorCode != 0 || got.SessionLifetimeMillis != 0 {
			t.Fatalf("got %+v", got)
		}
		kafkatest.WantCode(t, "a second handshake", c.Handshake(1, "PLAIN").ErrorCode, kerr.IllegalSaslState)
		kafkatest.WantCode(t, "a further token", c.Authenticate("x").ErrorCode, kerr.IllegalSaslState)
		if got := c.Brokers(); got != b.Addr() {
			t.Errorf("the client is told %s, want %s", got, b.Addr())
		}
	}
	wantStats(b, authn.Stats{Logins: 3})
}

func TestRawTokens(t *testing.T) {
	b, _ := start(t)
	c := b.Dial()
	c.Handshake(0, "PLAIN")
	c.Conn.Write(rawToken("\x00bob\x00bob-secret"))
	response := make([]byte, 4)
	if _, err := io.ReadFull(c.Conn, response); err != nil || string(response) != string(rawToken("")) {
		t.Fatalf("got %x and %v, want an empty token", response, err)
	}
	c.CreateTopic("a", 1)

	c = b.Dial()
	c.Handshake(0, "PLAIN")
	c.Conn.Write(rawToken("\x00b\x00x"))
	wantClosed(c)
	wantStats(b, authn.Stats{Logins: 1, FailedLogins: 1})
}

func TestFailedLoginEndsTheConnection(t *testing.T) {
	b, _ := start(t)
	var messages []string
	for _, user := range []string{"alice", "nobody"} {
		c := b.Dial()
		got := c.TryLogin(user, "wrong")
		kafkatest.WantCode(t, user, got.ErrorCode, kerr.SaslAuthenticationFailed)
		messages = append(messages, kafkatest.Text(got.ErrorMessage))
		wantClosed(c)
	}
	if messages[0] != messages[1] {
		t.Errorf("the messages tell which user exists: %q", messages)
	}
	c := b.Dial()
	got := c.Handshake(1, "plain")
	kafkatest.WantCode(t, "another mechanism", got.ErrorCode, kerr.UnsupportedSaslMechanism)
	if len(got.SupportedMechanisms) != 1 {
		t.Errorf("got the mechanisms %v", got.SupportedMechanisms)
	}
	wantClosed(c)
	wantStats(b, authn.Stats{FailedLogins: 3})
}

func TestNoOtherRequestBeforeTheLogin(t *testing.T) {
	b, _ := start(t)
	for key := range int16(kmsg.MaxKey + 1) {
		req := kmsg.RequestForKey(key)
		if req == nil {
			continue
		}
		if key != kmsg.ApiVersions.Int16() && key != kmsg.SASLHandshake.Int16() {
			c := b.Dial()
			c.Send(req)
			wantClosed(c)
		}
		if key != kmsg.SASLAuthenticate.Int16() {
			c := b.Dial()
			c.Handshake(1, "PLAIN")
			c.Send(req)
			wantClosed(c)
		}
	}
}

func TestLoginFrameLimit(t *testing.T) {
	b, _ := start(t, "listener.name.sasl_plaintext.sasl.server.max.receive.size", "100")
	b.DialAs("alice").CreateTopic(strings.Repeat("a", 200), 1)
	c := b.Dial()
	c.Send(&kmsg.SASLHandshakeRequest{Mechanism: strings.Repeat("a", 100)})
	wantClosed(c)
}

func TestReauthentication(t *testing.T) {
	b, advance := start(t, "connections.max.reauth.ms", "1000",
		"listener.name.sasl_plaintext.plain.connections.max.reauth.ms", "60000")
	c := b.Dial()
	for range 3 { // the last one comes after the end of the session
		if got := c.TryLogin("alice", "alice-secret"); got.ErrorCode != 0 || got.SessionLifetimeMillis != 60000 {
			t.Fatalf("got %+v", got)
		}
		advance(time.Minute - time.Millisecond)
		c.Brokers()
		advance(time.Millisecond)
	}
	c.Login("alice", "alice-secret")
	kafkatest.WantCode(t, "twice in a second", c.Handshake(1, "PLAIN").ErrorCode, kerr.IllegalSaslState)
	advance(time.Minute)
	c.Send(kmsg.NewPtrMetadataRequest())
	wantClosed(c)
	wantStats(b, authn.Stats{Logins: 1, Reauthentications: 3, Expired: 1})
}

func TestReauthenticationKeepsUserAndMechanism(t *testing.T) {
	b, _ := start(t, "connections.max.reauth.ms", "9223372036854775807", "sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256",
		"listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required;")
	for _, tc := range []struct{ mechanism, token, want string }{
		{"PLAIN", "\x00bob\x00bob-secret", "from User:alice to User:bob"},
		{"PLAIN", "\x00alice\x00wrong", "Invalid username or password"},
		{"SCRAM-SHA-256", "n,,n=alice,r=abc", "from PLAIN to SCRAM-SHA-256"},
	} {
		c := b.DialAs("alice")
		c.Handshake(1, tc.mechanism)
		got := c.Authenticate(tc.token)
		if got.ErrorCode != kerr.SaslAuthenticationFailed.Code || !strings.Contains(kafkatest.Text(got.ErrorMessage), tc.want) {
			t.Errorf("got %d %s, want %q", got.ErrorCode, kafkatest.Text(got.ErrorMessage), tc.want)
		}
		wantClosed(c)
	}
	wantStats(b, authn.Stats{Logins: 3, FailedReauthentications: 3})
}

// An exchange has the passwords of the time of its handshake, which may have been withdrawn since.
func TestStalledReauthenticationGainsNoTime(t *testing.T) {
	b, advance := start(t, "connections.max.reauth.ms", "60000")
	c := b.DialAs("alice")
	c.Handshake(1, "PLAIN")
	advance(time.Hour)
	if got := c.Authenticate("\x00alice\x00alice-secret"); got.SessionLifetimeMillis != 1 {
		t.Fatalf("got %+v, want a session that has ended", got)
	}
	c.Login("alice", "alice-secret").Brokers()
}
