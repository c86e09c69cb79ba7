package sasl

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/broker/internal/security/sasl/oauth"
	"gregor/internal/config"
	"gregor/internal/login/clientauth"
	"gregor/internal/login/jaas"
	"gregor/internal/login/oauthclient"
)

const (
	bearerPrefix = "sasl.oauthbearer."
	keysURLKey   = bearerPrefix + "jwks.endpoint.url"
	unsecuredKey = "gregor.sasl.oauthbearer.allow.unsecured"
)

// keySource is everything that an oauth.Keys depends on.
type keySource struct {
	url      string
	trust    trustOptions
	schedule oauth.Schedule
}

// bearer checks signatures as soon as any setting speaks of them. Kafka would take unsecured tokens from a listener
// that has keys but lacks the callback handler.
func (b *builder) bearer(s *site) (m mechanism, err error) {
	start := bearerExchange{ctx: b.set.ctx}
	m.signed = s.setting(keysURLKey).Value != "" || kafkaClass(s.setting(serverHandlerKey)) == signedValidator ||
		s.setting(validatorKey).Given()
	switch running := b.set.Listener(s.address.Name); {
	case m.signed:
		start.validator, err = b.signed(s)
	case running != nil && running.mechanisms[bearerName].signed:
		err = s.setting(keysURLKey).Errorf("listener %s would stop checking the signatures of tokens; "+
			"to remove protection, change the broker's file and restart it", s.address.Name)
	default:
		var u oauth.Unsecured
		u, err = b.unsecured(s)
		start.validator, start.scope = u, strings.Join(u.Scopes, " ")
	}
	if err != nil {
		return m, err
	}
	m.begin = func() Exchange { return new(start) }
	m.knows = func(string) bool { return true }
	m.client, m.noClient = b.bearerClient(s)
	return m, nil
}

func (b *builder) signed(s *site) (v oauth.Signed, err error) {
	if s.setting(keysURLKey).Value == "" {
		return v, s.setting(keysURLKey).Errorf("listener %s checks signed tokens; set this key to the address of "+
			"the identity provider's keys", s.address.Name)
	}
	for _, claim := range []string{"audience", "issuer"} {
		expected, waiver := s.setting(bearerPrefix+"expected."+claim), bearerPrefix+"allow.unverified."+claim
		if len(expected.List()) == 0 && !s.setting(waiver).Bool() {
			return v, expected.Errorf("listener %s would accept tokens of any %s; set this key, or set %s=true",
				s.address.Name, claim, waiver)
		}
	}
	v.Audiences = s.setting(bearerPrefix + "expected.audience").List()
	v.Issuer = s.setting(bearerPrefix + "expected.issuer").Value
	v.Rules = oauth.Rules{
		NameClaim: cmp.Or(s.setting(bearerPrefix+"sub.claim.name").Value, "sub"),
		Skew:      time.Duration(s.setting(bearerPrefix+"clock.skew.seconds").Int()) * time.Second,
		Now:       b.set.now,
	}
	v.Keys, err = b.keys(s)
	return v, err
}

func (b *builder) keys(s *site) (*oauth.Keys, error) {
	address := s.setting(keysURLKey)
	trust, err := trustOptionsOf(s, address)
	if err != nil {
		return nil, err
	}
	source := keySource{address.Value, trust, oauth.Schedule{
		Refresh:    s.setting(bearerPrefix + "jwks.endpoint.refresh.ms").Duration(),
		Backoff:    s.setting(bearerPrefix + "jwks.endpoint.retry.backoff.ms").Duration(),
		MaxBackoff: s.setting(bearerPrefix + "jwks.endpoint.retry.backoff.max.ms").Duration(),
	}}
	if trust.location != "" {
		b.next.files.Add(trust.location)
	}
	keys := b.next.keys[source]
	// A changed trust store must prove itself with a fetch.
	if running := b.set.current.Load(); keys == nil && running.files.Same(b.next.files, trust.location) {
		keys = running.keys[source]
	}
	if keys == nil {
		endpoint, err := b.endpointOf(s, address)
		if err != nil {
			return nil, err
		}
		if b.set.offline && !strings.HasPrefix(strings.ToLower(address.Value), "file:") {
			return nil, nil
		}
		if keys, err = oauth.FetchKeys(b.set.ctx, endpoint, source.schedule, b.set.now, b.set.logger); err != nil {
			return nil, address.Errorf("cannot fetch the identity provider's keys: %v%s", err, trust.fix(err))
		}
	}
	b.next.keys[source] = keys
	return keys, nil
}

func (b *builder) endpointOf(s *site, address config.Setting) (oauthclient.Endpoint, error) {
	options, err := trustOptionsOf(s, address)
	if err != nil {
		return oauthclient.Endpoint{}, err
	}
	if options.location != "" {
		b.next.files.Add(options.location)
	}
	trust, warning, err := options.load()
	if err != nil {
		return oauthclient.Endpoint{}, options.source(s).Errorf("%v", err)
	}
	if warning != "" {
		b.warn(options.source(s).Key, warning)
	}
	endpoint, err := oauthclient.NewEndpoint(address.Value, trust)
	if err != nil {
		return endpoint, address.Errorf("%v", err)
	}
	return endpoint, nil
}

func (b *builder) unsecured(s *site) (v oauth.Unsecured, err error) {
	if allowed := s.setting(unsecuredKey); !allowed.Bool() && !s.address.IsLoopback() {
		return v, s.setting(keysURLKey).Errorf("listener %s would accept OAUTHBEARER tokens without a signature, so "+
			"that anyone could be any user; set this key to the address of the identity provider's keys, "+
			"or for a test set %s=true", s.address.Name, unsecuredKey)
	}
	b.warn(keysURLKey, fmt.Sprintf("is not set, so anyone can log in at listener %s as any user", s.address.Name))
	options := s.options(jaas.OAuthBearerModule)
	skew, err := numberOption(s, "unsecuredValidatorAllowableClockSkewMs")
	return oauth.Unsecured{
		Rules: oauth.Rules{
			NameClaim: cmp.Or(options["unsecuredValidatorPrincipalClaimName"], "sub"),
			Skew:      skew * time.Millisecond,
			Now:       b.set.now,
		},
		ScopeClaim: cmp.Or(options["unsecuredValidatorScopeClaimName"], "scope"),
		Scopes:     strings.Fields(options["unsecuredValidatorRequiredScope"]),
	}, err
}

// numberOption returns an option of the login module, which the caller multiplies by its unit.
func numberOption(s *site, name string) (time.Duration, error) {
	text, ok := s.options(jaas.OAuthBearerModule)[name]
	if !ok {
		return 0, nil
	}
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 31)
	if err != nil {
		return 0, s.source.Errorf("the option %s must be a whole number, 0 or more", name)
	}
	return time.Duration(n), nil
}

func (b *builder) bearerClient(s *site) (_ sasl.Mechanism, err error) {
	options, address := s.options(jaas.OAuthBearerModule), s.setting(clientauth.EndpointKey)
	var login clientauth.Login
	if address.Value == "" && kafkaClass(s.setting(loginHandlerKey)) != endpointLogin {
		login, err = clientauth.ParseUnsecured(options, b.set.now)
	} else {
		var endpoint oauthclient.Endpoint
		if endpoint, err = b.endpointOf(s, address); err != nil {
			return nil, err
		}
		setting := func(key string) string { return s.setting(key).Value }
		login = clientauth.ParseOAuth(endpoint, options, setting, b.set.now)
	}
	if err != nil {
		return nil, s.source.Errorf("%v", err)
	}
	// Unlike Kafka, a broker takes both prefixes and any name, so that it starts with every file that it ever accepted.
	login.OAuth.Extensions = clientauth.Extensions(options, clientauth.ExtensionPrefix, clientauth.UnsecuredExtensionPrefix)
	client, err := login.SASL()
	switch {
	case err == nil:
		return client, nil
	case login.OAuth.Provider != nil:
		return nil, s.missingModule(jaas.OAuthBearerModule + ` required clientId="ID" clientSecret="SECRET";`)
	}
	return nil, address.Errorf("this broker needs a token to log in at the others; set this key, and clientId and "+
		"clientSecret in %s", s.fullKey(lineKey))
}
