package webtest

import (
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/testkit/certtest"
)

// Security is the TLS, the users and the authorizer of one broker or a cluster.
type Security struct {
	// Settings are those of brokertest.WithUsers, an authorizer, and a console with TLS.
	Settings []string

	authority *certtest.Identity
	users     []string
}

// NewSecurity returns the Security for these users, of whom the first is a super user.
func NewSecurity(t testing.TB, users ...string) *Security {
	ca := certtest.NewAuthority(t, "console")
	return &Security{authority: ca, users: users, Settings: append(brokertest.WithUsers(users...),
		"gregor.http.listener", "https://127.0.0.1:0",
		"listener.name.http.ssl.keystore.location", certtest.File(t, ca.Issue(t, "broker").KeyStore()),
		"authorizer.class.name", config.StandardAuthorizer,
		"super.users", "User:"+users[0],
	)}
}

// For gives the users SCRAM credentials on a broker that was started with s.Settings. It returns a client that has not
// logged in.
func (s *Security) For(b *brokertest.Broker) *Client {
	b.T.Helper()
	admin := b.DialAs(s.users[0])
	for _, user := range s.users {
		SetPassword(b, admin, user, brokertest.Password(user))
	}
	c := For(b)
	c.URL = "https://" + b.HTTPAddr()
	c.HTTP.Transport.(*http.Transport).TLSClientConfig = s.authority.Client(nil)
	return c
}

// SetPassword gives a user a SCRAM credential, through the connection of an administrator of b.
func SetPassword(b *brokertest.Broker, admin *kafkatest.Client, user, password string) {
	b.T.Helper()
	u := kafkatest.ScramUpsertion(user, int8(scram.SHA256), scram.MinIterations)
	u.Salt = scram.NewSalt()
	u.SaltedPassword, _ = pbkdf2.Key(sha256.New, password, u.Salt, scram.MinIterations, sha256.Size) // valid sizes
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	req.Upsertions = append(req.Upsertions, u)
	result := kafkatest.Do[*kmsg.AlterUserSCRAMCredentialsResponse](admin, 0, req).Results[0]
	if result.ErrorCode != 0 {
		b.T.Fatalf("setting the password of %s: error %d", user, result.ErrorCode)
	}
}

// StartSecure starts a broker with NewSecurity and returns a client that has not logged in. Kafka clients connect with
// Broker.DialAs.
func StartSecure(t testing.TB, users ...string) *Client {
	t.Helper()
	s := NewSecurity(t, users...)
	return s.For(brokertest.Start(t, t.TempDir(), s.Settings...))
}

// As returns a client that sends a user's password with each request.
func (c *Client) As(user string) *Client { return c.WithPassword(user, brokertest.Password(user)) }

// WithPassword is like As with any password.
func (c *Client) WithPassword(user, password string) *Client {
	return c.With("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user+":"+password)))
}
