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

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/security/certexpiry"
	"gregor/internal/config"
	"gregor/internal/login/clientauth"
	"gregor/internal/login/kerberos/initiator"
	"gregor/internal/login/kerberos/krb5conf"
	"gregor/internal/login/lockout"
	"gregor/internal/login/oauthclient"
	"gregor/internal/login/tlssettings"
	"gregor/internal/protocol/mirrorapi"
)

// newSecurity refuses a setting that the protocol would not apply.
func (s *Source) newSecurity(settings mirrorapi.Source) (*peers.Security, error) {
	protocol := cmp.Or(settings.Protocol, "PLAINTEXT")
	if !slices.Contains([]string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}, protocol) {
		return nil, fmt.Errorf("security.protocol=%.50q must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", protocol)
	}
	security := new(peers.Security)
	if strings.HasSuffix(protocol, "SSL") {
		c, err := s.newTLS(settings.TLS)
		if err != nil {
			return nil, err
		}
		security.TLS = func(host string) (*tls.Config, error) { return tlssettings.ForHost(c, host), nil }
	} else if len(settings.TLS) > 0 {
		return nil, fmt.Errorf("the ssl settings have no effect with security.protocol=%s; use SSL or SASL_SSL", protocol)
	}
	if strings.HasPrefix(protocol, "SASL") {
		mechanism, err := s.newMechanism(settings)
		if err != nil {
			return nil, err
		}
		guarded := clientauth.Guarded{Mechanism: mechanism, Guard: s.guard}
		security.SASL = func() (sasl.Mechanism, error) { return guarded, nil }
	} else if settings.Mechanism != "" || settings.Password != "" ||
		settings.OAuth != nil || settings.AWS != nil || settings.BrokerAWS || settings.Kerberos != nil {
		return nil, fmt.Errorf("the login has no effect with security.protocol=%s; use SASL_SSL", protocol)
	}
	return security, nil
}

func (s *Source) newTLS(settings map[string]string) (*tls.Config, error) {
	for key := range settings {
		if !slices.Contains(mirrorapi.TLSKeys(), key) {
			return nil, fmt.Errorf("a link cannot have %.100q; brokers open no files for it, so give stores as inline PEM", key)
		}
	}
	c, err := tlssettings.ClientOf(settings)
	if wrong, ok := errors.AsType[*config.ValueError](err); ok {
		return nil, fmt.Errorf("%s: %s", wrong.Key, wrong.Problem) // without the value, which may be a key
	}
	if err != nil {
		return nil, err
	}
	s.stores = append(s.stores, certexpiry.WatchClient(c, "the mirror link "+s.Link, "the source's ", UpdateSource(s.Link)))
	return c.Config, nil
}

func (s *Source) newMechanism(settings mirrorapi.Source) (_ sasl.Mechanism, err error) {
	login := clientauth.Login{
		Mechanism: settings.Mechanism, User: settings.User, Password: settings.Password, TokenAuth: settings.TokenAuth,
	}
	switch settings.Mechanism {
	case clientauth.GSSAPI:
		return newKerberos(cmp.Or(settings.Kerberos, new(mirrorapi.Kerberos)), s.guard)
	case clientauth.MSKIAM:
		if settings.BrokerAWS {
			return s.newBrokerIAM()
		}
		login.AWS = clientauth.AWS(*cmp.Or(settings.AWS, new(mirrorapi.AWS)))
	case clientauth.OAuthBearer:
		if login.OAuth, err = s.newOAuth(cmp.Or(settings.OAuth, new(mirrorapi.OAuth))); err != nil {
			return nil, err
		}
	}
	return login.SASL()
}

func (s *Source) newBrokerIAM() (sasl.Mechanism, error) {
	key := config.MirrorAWSCredentials.Name()
	if s.brokerKeys == nil {
		return nil, errors.New("this broker lends no AWS keys to links; start every broker with " + key +
			", or remove awsBrokerCredentials from the source's file")
	}
	login := clientauth.Login{Mechanism: clientauth.MSKIAM, AWSKeys: func() (clientauth.AWS, error) {
		keys, err := s.brokerKeys()
		if err != nil {
			return keys, fmt.Errorf("%s: %w", key, err)
		}
		s.hideSecrets.Store(secretHider(mirrorapi.Source{AWS: new(mirrorapi.AWS(keys))}))
		return keys, nil
	}}
	return login.SASL()
}

func newKerberos(k *mirrorapi.Kerberos, guard *lockout.Guard) (sasl.Mechanism, error) {
	return initiator.NewInline(initiator.Inline{
		Principal: k.Principal, Keytab: k.Keytab, ServiceName: k.ServiceName, Config: krb5conf.Summary(k.Config),
	}, guard)
}

func (s *Source) newOAuth(o *mirrorapi.OAuth) (clientauth.OAuth, error) {
	if o.URL == "" {
		return clientauth.OAuth{
			UnsecuredClaims: o.UnsecuredClaims, UnsecuredLifetime: time.Hour, Now: time.Now, Extensions: o.Extensions,
		}, nil
	}
	endpoint, err := s.tokenEndpoint(o)
	provider := &oauthclient.Source{
		Endpoint: endpoint, ClientID: o.ClientID, ClientSecret: o.ClientSecret, Scope: o.Scope, Now: time.Now,
	}
	return clientauth.OAuth{Provider: provider, Extensions: o.Extensions}, err
}

func (s *Source) tokenEndpoint(o *mirrorapi.OAuth) (none oauthclient.Endpoint, err error) {
	const key = clientauth.EndpointKey
	u, err := url.Parse(o.URL)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http":
		return none, errors.New(key + " must be an https or http URL; brokers open no files for a link")
	case u.Scheme == "http" && len(o.TLS) > 0:
		return none, errors.New("the ssl options of the login have no effect unless " + key + " begins with https://")
	}
	trust, err := s.newTLS(o.TLS)
	if err != nil {
		return none, err
	}
	return oauthclient.NewEndpoint(o.URL, tlssettings.ForHost(trust, u.Hostname()))
}
