package link

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/broker/config"
	"gregor/broker/internal/security/tlsconfig"
	"gregor/broker/peers"
	"gregor/internal/kerberos/initiator"
	"gregor/internal/kerberos/krb5conf"
	"gregor/internal/mirrorapi"
	"gregor/internal/oauthclient"
	"gregor/internal/tlsverify"
)

// newSecurity refuses a setting that the protocol would not apply.
func newSecurity(s mirrorapi.Source) (*peers.Security, error) {
	protocol := cmp.Or(s.Protocol, "PLAINTEXT")
	if !slices.Contains([]string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}, protocol) {
		return nil, fmt.Errorf("security.protocol=%.50q must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", protocol)
	}
	security := new(peers.Security)
	if strings.HasSuffix(protocol, "SSL") {
		c, err := newTLS(s.TLS)
		if err != nil {
			return nil, err
		}
		security.TLS = func(host string) (*tls.Config, error) { return tlsverify.ForHost(c, host), nil }
	} else if len(s.TLS) > 0 {
		return nil, fmt.Errorf("the ssl settings have no effect with security.protocol=%s; use SSL or SASL_SSL", protocol)
	}
	if strings.HasPrefix(protocol, "SASL") {
		mechanism, err := newMechanism(s)
		if err != nil {
			return nil, err
		}
		security.SASL = func() (sasl.Mechanism, error) { return mechanism, nil }
	} else if s.Mechanism != "" || s.Password != "" || s.OAuth != nil || s.AWS != nil || s.Kerberos != nil {
		return nil, fmt.Errorf("the login has no effect with security.protocol=%s; use SASL_SSL", protocol)
	}
	return security, nil
}

func newTLS(settings map[string]string) (*tls.Config, error) {
	for key := range settings {
		if !slices.Contains(mirrorapi.TLSKeys(), key) {
			return nil, fmt.Errorf("a link cannot have %.100q; brokers open no files for it, so give stores as inline PEM", key)
		}
	}
	c, err := tlsconfig.ClientOf(settings)
	if wrong, ok := errors.AsType[*config.ValueError](err); ok {
		return nil, fmt.Errorf("%s: %s", wrong.Key, wrong.Problem) // without the value, which may be a key
	}
	return c, err
}

func newMechanism(s mirrorapi.Source) (sasl.Mechanism, error) {
	switch s.Mechanism {
	case mirrorapi.OAuthBearer:
		return newBearer(cmp.Or(s.OAuth, new(mirrorapi.OAuth)))
	case mirrorapi.GSSAPI:
		return newKerberos(cmp.Or(s.Kerberos, new(mirrorapi.Kerberos)))
	case mirrorapi.MSKIAM:
		if s.AWS == nil || s.AWS.AccessKey == "" || s.AWS.SecretKey == "" {
			return nil, errors.New("AWS_MSK_IAM needs an access key and its secret key; a broker does not use its own role")
		}
		return aws.Auth{
			AccessKey: s.AWS.AccessKey, SecretKey: s.AWS.SecretKey, SessionToken: s.AWS.SessionToken, UserAgent: "gregor",
		}.AsManagedStreamingIAMMechanism(), nil
	case mirrorapi.Plain, mirrorapi.SCRAM256, mirrorapi.SCRAM512:
	default:
		return nil, fmt.Errorf("sasl.mechanism=%.50q must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, "+
			"GSSAPI or AWS_MSK_IAM", s.Mechanism)
	}
	switch auth := (scram.Auth{User: s.User, Pass: s.Password, IsToken: s.TokenAuth}); {
	case s.User == "" || s.Password == "":
		return nil, fmt.Errorf("%s needs a username and a password in sasl.jaas.config", s.Mechanism)
	case s.Mechanism == mirrorapi.SCRAM256:
		return auth.AsSha256Mechanism(), nil
	case s.Mechanism == mirrorapi.SCRAM512:
		return auth.AsSha512Mechanism(), nil
	}
	return plain.Auth{User: s.User, Pass: s.Password}.AsMechanism(), nil
}

func newKerberos(k *mirrorapi.Kerberos) (sasl.Mechanism, error) {
	return initiator.NewInline(initiator.Inline{
		Principal: k.Principal, Keytab: k.Keytab, ServiceName: k.ServiceName, Config: krb5conf.Summary(k.Config),
	})
}

func newBearer(o *mirrorapi.OAuth) (sasl.Mechanism, error) {
	token := func(context.Context) (string, error) {
		return oauthclient.UnsecuredToken(o.UnsecuredClaims, time.Now(), time.Hour)
	}
	if o.URL != "" || len(o.UnsecuredClaims) == 0 {
		endpoint, err := tokenEndpoint(o)
		if err != nil {
			return nil, err
		}
		token = (&oauthclient.Source{
			Endpoint: endpoint, ClientID: o.ClientID, ClientSecret: o.ClientSecret, Scope: o.Scope, Now: time.Now,
		}).Token
	}
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		text, err := token(ctx)
		return oauth.Auth{Token: text, Extensions: o.Extensions}, err
	}), nil
}

func tokenEndpoint(o *mirrorapi.OAuth) (none oauthclient.Endpoint, err error) {
	const key = "sasl.oauthbearer.token.endpoint.url"
	u, err := url.Parse(o.URL)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http":
		return none, errors.New(key + " must be an https or http URL; brokers open no files for a link")
	case o.ClientID == "" || o.ClientSecret == "":
		return none, errors.New("OAUTHBEARER needs a clientId and a clientSecret")
	case u.Scheme == "http" && len(o.TLS) > 0:
		return none, errors.New("the ssl options of the login have no effect unless " + key + " begins with https://")
	}
	trust, err := newTLS(o.TLS)
	if err != nil {
		return none, err
	}
	return oauthclient.NewEndpoint(o.URL, tlsverify.ForHost(trust, u.Hostname()))
}
