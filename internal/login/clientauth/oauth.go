package clientauth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"gregor/internal/login/oauthclient"
)

// EndpointKey is the setting with the address from which a client gets its tokens.
const EndpointKey = "sasl.oauthbearer.token.endpoint.url"

// OAuth says where the tokens for OAUTHBEARER come from.
type OAuth struct {
	// Provider issues the tokens. If it is nil, the client makes unsigned ones, which only test clusters accept.
	Provider          *oauthclient.Source
	UnsecuredClaims   map[string]any
	UnsecuredLifetime time.Duration
	Now               func() time.Time // dates the unsigned tokens

	Extensions map[string]string // KIP-342
}

// ParseOAuth reads the options of an OAuthBearerLoginModule that gets its tokens from an endpoint. As in Kafka, the
// client's settings take precedence over the options.
func ParseOAuth(
	endpoint oauthclient.Endpoint, options map[string]string, setting func(key string) string, now func() time.Time,
) Login {
	provider := &oauthclient.Source{
		Endpoint:     endpoint,
		ClientID:     cmp.Or(setting("sasl.oauthbearer.client.credentials.client.id"), options["clientId"]),
		ClientSecret: cmp.Or(setting("sasl.oauthbearer.client.credentials.client.secret"), options["clientSecret"]),
		Scope:        cmp.Or(setting("sasl.oauthbearer.scope"), options["scope"]),
		Now:          now,
	}
	return Login{Mechanism: OAuthBearer, OAuth: OAuth{Provider: provider}}
}

// ParseUnsecured reads the options of an OAuthBearerLoginModule that makes its own tokens.
func ParseUnsecured(options map[string]string, now func() time.Time) (Login, error) {
	const lifetimeOption = "unsecuredLoginLifetimeSeconds"
	seconds, err := strconv.ParseUint(cmp.Or(strings.TrimSpace(options[lifetimeOption]), "3600"), 10, 32)
	if err != nil {
		return Login{}, errors.New(lifetimeOption + " must be a number of seconds")
	}
	return Login{Mechanism: OAuthBearer, OAuth: OAuth{
		UnsecuredClaims: oauthclient.UnsecuredClaims(options), UnsecuredLifetime: time.Duration(seconds) * time.Second,
		Now: now,
	}}, nil
}

// The prefixes of the options that are extensions, for tokens from an endpoint and for unsigned ones.
const (
	ExtensionPrefix          = "extension_"
	UnsecuredExtensionPrefix = "unsecuredLoginExtension_"
)

// Extensions returns the options with one of the prefixes, by the rest of their names.
func Extensions(options map[string]string, prefixes ...string) map[string]string {
	extensions := map[string]string{}
	for _, prefix := range prefixes {
		for option, value := range options {
			if name, ok := strings.CutPrefix(option, prefix); ok {
				extensions[name] = value
			}
		}
	}
	return extensions
}

func (o OAuth) mechanism() (sasl.Mechanism, error) {
	switch p := o.Provider; {
	case p == nil && len(o.UnsecuredClaims) == 0:
		return nil, fmt.Errorf(`there is no source of tokens; set %s, or for a test unsecuredLoginStringClaim_sub="USER"`,
			EndpointKey)
	case p != nil && !p.Endpoint.IsFile() && p.Grant == nil && (p.ClientID == "" || p.ClientSecret == ""):
		return nil, fmt.Errorf(`the options clientId="..." and clientSecret="..." are required for %s`, p.Endpoint)
	}
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		token, err := o.token(ctx)
		return oauth.Auth{Token: token, Extensions: o.Extensions}, err
	}), nil
}

func (o OAuth) token(ctx context.Context) (string, error) {
	if o.Provider != nil {
		return o.Provider.Token(ctx)
	}
	return oauthclient.UnsecuredToken(o.UnsecuredClaims, o.Now(), o.UnsecuredLifetime)
}
