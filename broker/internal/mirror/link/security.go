package link

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/broker/config"
	"gregor/broker/peers"
	"gregor/internal/clientauth"
	"gregor/internal/kerberos/initiator"
	"gregor/internal/kerberos/krb5conf"
	"gregor/internal/mirrorapi"
	"gregor/internal/oauthclient"
	"gregor/internal/tlssettings"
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
	c, err := tlssettings.ClientOf(settings)
	if wrong, ok := errors.AsType[*config.ValueError](err); ok {
		return nil, fmt.Errorf("%s: %s", wrong.Key, wrong.Problem) // without the value, which may be a key
	}
	return c.Config, err
}

func newMechanism(s mirrorapi.Source) (_ sasl.Mechanism, err error) {
	login := clientauth.Login{Mechanism: s.Mechanism, User: s.User, Password: s.Password, TokenAuth: s.TokenAuth}
	switch s.Mechanism {
	case clientauth.GSSAPI:
		return newKerberos(cmp.Or(s.Kerberos, new(mirrorapi.Kerberos)))
	case clientauth.MSKIAM:
		login.AWS = clientauth.AWS(*cmp.Or(s.AWS, new(mirrorapi.AWS)))
	case clientauth.OAuthBearer:
		if login.OAuth, err = newOAuth(cmp.Or(s.OAuth, new(mirrorapi.OAuth))); err != nil {
			return nil, err
		}
	}
	return login.SASL()
}

func newKerberos(k *mirrorapi.Kerberos) (sasl.Mechanism, error) {
	return initiator.NewInline(initiator.Inline{
		Principal: k.Principal, Keytab: k.Keytab, ServiceName: k.ServiceName, Config: krb5conf.Summary(k.Config),
	})
}

func newOAuth(o *mirrorapi.OAuth) (clientauth.OAuth, error) {
	if o.URL == "" {
		return clientauth.OAuth{
			UnsecuredClaims: o.UnsecuredClaims, UnsecuredLifetime: time.Hour, Now: time.Now, Extensions: o.Extensions,
		}, nil
	}
	endpoint, err := tokenEndpoint(o)
	provider := &oauthclient.Source{
		Endpoint: endpoint, ClientID: o.ClientID, ClientSecret: o.ClientSecret, Scope: o.Scope, Now: time.Now,
	}
	return clientauth.OAuth{Provider: provider, Extensions: o.Extensions}, err
}

func tokenEndpoint(o *mirrorapi.OAuth) (none oauthclient.Endpoint, err error) {
	const key = clientauth.EndpointKey
	u, err := url.Parse(o.URL)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http":
		return none, errors.New(key + " must be an https or http URL; brokers open no files for a link")
	case u.Scheme == "http" && len(o.TLS) > 0:
		return none, errors.New("the ssl options of the login have no effect unless " + key + " begins with https://")
	}
	trust, err := newTLS(o.TLS)
	if err != nil {
		return none, err
	}
	return oauthclient.NewEndpoint(o.URL, tlsverify.ForHost(trust, u.Hostname()))
}
