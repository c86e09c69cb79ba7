package security

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	saslplain "github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/compat/internal/poll"
)

const (
	plain    = "PLAIN"
	scram256 = "SCRAM-SHA-256"
	scram512 = "SCRAM-SHA-512"
	bearer   = "OAUTHBEARER"
	gssapi   = "GSSAPI"

	plainModule  = "org.apache.kafka.common.security.plain.PlainLoginModule required"
	scramModule  = "org.apache.kafka.common.security.scram.ScramLoginModule required"
	bearerModule = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required"

	adminPassword = "admin-Rk2wP9dNs4"
	wrongPassword = "wrong-Tb5xM3qVe8"
	tokenKey      = "tokens-Wc8gL4zUa6"
	encoderSecret = "encoder-Fy3nK7hDr2"
)

// login says how a client reaches a listener. The scripts in testdata read it as JSON.
type login struct {
	ca       authority
	kerberos credentials // with GSSAPI

	Addr        string
	Protocol    string // security.protocol
	Certificate string // the name of the client's certificate, if it has one
	Mechanism   string
	User        string
	Password    string // with OAUTHBEARER the client secret, or the scope of an unsigned token
	Delegated   bool   // User and Password are the id and HMAC of a delegation token
	TokenURL    string // where a signed token comes from; empty for an unsigned one
	Token       string // what TokenURL returns, for clients that leave fetching it to the application
}

func (l login) usesTLS() bool { return strings.HasSuffix(l.Protocol, "SSL") }

// as returns a login with a password at the same listener.
func (l login) as(mechanism, user, password string) login {
	return login{ca: l.ca, Addr: l.Addr, Protocol: l.Protocol, Mechanism: mechanism, User: user, Password: password}
}

// withToken returns a login with a delegation token at the same listener.
func (l login) withToken(token kadm.DelegationToken) login {
	l = l.as(scram256, token.TokenID, base64.StdEncoding.EncodeToString(token.HMAC))
	l.Delegated = true
	return l
}

// at returns the same login at another address.
func (l login) at(addr string) login {
	l.Addr = addr
	return l
}

// newClient returns a franz-go client, which the caller closes.
func (l login) newClient(more ...kgo.Opt) (*kgo.Client, error) {
	opts := []kgo.Opt{
		kgo.SeedBrokers(l.Addr), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DialTimeout(patience),
		kgo.MetadataMinAge(50 * time.Millisecond), kgo.RequestTimeoutOverhead(patience / 2), kgo.DisableClientMetrics(),
	}
	if l.usesTLS() {
		config, err := l.ca.clientTLS(l.Certificate)
		if err != nil {
			return nil, err
		}
		opts = append(opts, kgo.DialTLSConfig(config))
	}
	salted := scram.Auth{User: l.User, Pass: l.Password, IsToken: l.Delegated}
	switch l.Mechanism {
	case plain:
		opts = append(opts, kgo.SASL(saslplain.Auth{User: l.User, Pass: l.Password}.AsMechanism()))
	case scram256:
		opts = append(opts, kgo.SASL(salted.AsSha256Mechanism()))
	case scram512:
		opts = append(opts, kgo.SASL(salted.AsSha512Mechanism()))
	case gssapi:
		mechanism, err := l.kerberos.mechanism(l.User)
		if err != nil {
			return nil, err
		}
		opts = append(opts, kgo.SASL(mechanism))
	case bearer:
		opts = append(opts, kgo.SASL(oauth.Auth{Token: l.Token}.AsMechanism()))
	}
	return kgo.NewClient(append(opts, more...)...)
}

// client returns a franz-go client that closes with the test.
func (l login) client(t *testing.T, more ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := l.newClient(more...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

func (l login) admin(t *testing.T) *kadm.Client {
	t.Helper()
	admin := kadm.NewClient(l.client(t))
	admin.SetTimeoutMillis(int32(patience.Milliseconds()))
	return admin
}

// request logs in anew, and sends a request to exactly this address. franz-go would choose a broker itself.
func (l login) request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	client, err := l.newClient()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return client.SeedBrokers()[0].Request(ctx, req)
}

// describe returns the error of the login, or else that in the topic's metadata.
func (l login) describe(ctx context.Context, topic string) error {
	resp, err := l.request(ctx, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}})
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.(*kmsg.MetadataResponse).Topics[0].ErrorCode)
}

// expect waits until describe has that result, since Kafka and other brokers learn of a change a little later.
func (l login) expect(t *testing.T, topic string, want error) {
	t.Helper()
	poll.For(t, fmt.Sprintf("%s at %s to get %v for %s", l.User, l.Addr, want, topic), func(ctx context.Context) error {
		if err := l.describe(ctx, topic); !errors.Is(err, want) {
			return fmt.Errorf("got %v", err)
		}
		return nil
	})
}

// createToken creates a delegation token. Its owner shows what the broker calls this client.
func (l login) createToken(t *testing.T) kadm.DelegationToken {
	t.Helper()
	token, err := l.admin(t).CreateDelegationToken(bounded(t), kadm.CreateDelegationToken{})
	must(t, err)
	return token
}

// properties returns the settings of a Java client that trusts the authority's truststore.jks.
func (l login) properties() []string {
	lines := []string{"bootstrap.servers=" + l.Addr, "security.protocol=" + l.Protocol}
	if l.usesTLS() {
		lines = append(lines, "ssl.truststore.location="+l.ca.path("truststore.jks"), "ssl.truststore.password="+trustPassword)
	}
	if l.Certificate != "" {
		lines = append(lines, "ssl.keystore.location="+l.ca.path(l.Certificate+".p12"), "ssl.keystore.type=PKCS12",
			"ssl.keystore.password="+storePassword)
	}
	module := fmt.Sprintf("%s username=%q password=%q", scramModule, l.User, l.Password)
	switch {
	case l.Mechanism == "":
		return lines
	case l.Mechanism == plain:
		module = fmt.Sprintf("%s username=%q password=%q", plainModule, l.User, l.Password)
	case l.Mechanism == gssapi:
		module = l.kerberos.module(l.User)
		lines = append(lines, "sasl.kerberos.service.name=kafka")
	case l.Delegated:
		module += ` tokenauth="true"`
	case l.TokenURL != "":
		module = fmt.Sprintf("%s clientId=%q clientSecret=%q", bearerModule, l.User, l.Password)
		lines = append(lines, "sasl.oauthbearer.token.endpoint.url="+l.TokenURL,
			"sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler")
	case l.Mechanism == bearer:
		module = fmt.Sprintf("%s unsecuredLoginStringClaim_sub=%q unsecuredLoginStringClaim_scope=%q", bearerModule, l.User, l.Password)
	}
	return append(lines, "sasl.mechanism="+l.Mechanism, "sasl.jaas.config="+module+";")
}

func createTopics(t *testing.T, admin *kadm.Client, topics ...string) {
	t.Helper()
	created, err := admin.CreateTopics(bounded(t), 1, 1, nil, topics...)
	must(t, errors.Join(err, created.Error()))
}

func createACLs(t *testing.T, admin *kadm.Client, acls *kadm.ACLBuilder) {
	t.Helper()
	results, err := admin.CreateACLs(bounded(t), acls)
	must(t, err)
	for _, result := range results {
		must(t, result.Err)
	}
}

// allowPrefix lets a user read and write the topics, and use the groups, whose names start with the user's.
func allowPrefix(t *testing.T, admin *kadm.Client, user string) {
	t.Helper()
	createACLs(t, admin, kadm.NewACLs().Allow("User:"+user).Topics(user).Groups(user).
		ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead, kadm.OpWrite))
}

func setCredential(t *testing.T, admin *kadm.Client, credential kadm.UpsertSCRAM) {
	t.Helper()
	credential.Iterations = 4096
	altered, err := admin.AlterUserSCRAMs(bounded(t), nil, []kadm.UpsertSCRAM{credential})
	must(t, errors.Join(err, altered.Error()))
}

func setBrokerConfig(t *testing.T, admin *kadm.Client, broker int32, key, value string) {
	t.Helper()
	results, err := admin.AlterBrokerConfigs(bounded(t), []kadm.AlterConfig{{Name: key, Value: &value}}, broker)
	must(t, err)
	if result := results[0]; result.Err != nil {
		t.Fatalf("set %s: %v: %s", key, result.Err, result.ErrMessage)
	}
}
