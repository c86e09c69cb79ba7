package clientconfig

import (
	"cmp"
	"context"
	"crypto/tls"
	"maps"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"gregor/internal/oauthclient"
	"gregor/internal/tlsverify"
)

const (
	bearerMechanism = "OAUTHBEARER"
	bearerPackage   = securityPackage + "oauthbearer."
	bearerPrefix    = "sasl.oauthbearer."
	endpointKey     = bearerPrefix + "token.endpoint.url"
	retrieverKey    = bearerPrefix + "jwt.retriever.class"

	// tokenTimeout limits the renewal of a token. --timeout limits the wait for the first.
	tokenTimeout = time.Minute
)

type tokenFunc func(context.Context) (string, error)

// FetchToken gets the first token of an OAUTHBEARER login, so that a failure of the identity provider is not taken for
// one of the broker. It does nothing for other mechanisms.
func (c Config) FetchToken(ctx context.Context) error {
	if c.SASL == nil || c.SASL.Name() != bearerMechanism {
		return nil
	}
	_, _, err := c.SASL.Authenticate(ctx, "")
	return err
}

func (f file) bearer(m loginModule) (sasl.Mechanism, error) {
	if !strings.HasSuffix(m.class, ".OAuthBearerLoginModule") {
		return nil, m.errorf("OAUTHBEARER needs the login module %sOAuthBearerLoginModule", bearerPackage)
	}
	tokens := f.providerTokens
	if f.hasUnsecuredTokens() {
		tokens = unsecuredTokens
	} else if !f.namesClass(handlerKey, "OAuthBearerLoginCallbackHandler", "secured.OAuthBearerLoginCallbackHandler") {
		return nil, f.errorf(handlerKey, "gregor cannot load Java classes; use %sOAuthBearerLoginCallbackHandler with %s, "+
			"which may be a file: URL of a token that another program renews", bearerPackage, endpointKey)
	}
	extensions, err := f.extensions(m)
	if err != nil {
		return nil, err
	}
	token, err := tokens(m)
	if err != nil {
		return nil, err
	}
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		text, err := token(ctx)
		return oauth.Auth{Token: text, Extensions: extensions}, err
	}), nil
}

// hasUnsecuredTokens reports whether the client makes its own tokens, which only test clusters accept.
func (f file) hasUnsecuredTokens() bool {
	handler := f.get(handlerKey)
	return handler == "" && f.get(endpointKey) == "" ||
		handler == bearerPackage+"internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler"
}

// extensions returns the SASL extensions (KIP-342) in the options of the login module.
func (f file) extensions(m loginModule) (map[string]string, error) {
	prefix := "extension_"
	if f.hasUnsecuredTokens() {
		prefix = "unsecuredLoginExtension_"
	}
	validName, validValue := regexp.MustCompile(`^[A-Za-z]+$`), regexp.MustCompile(`^[ -~\t\r\n]+$`)
	extensions := map[string]string{}
	for option, value := range m.options {
		name, ok := strings.CutPrefix(option, prefix)
		if !ok {
			continue
		}
		if name == "auth" || !validName.MatchString(name) || !validValue.MatchString(value) {
			return nil, m.errorf("%s: an extension needs a name of letters other than auth, and a value in ASCII", option)
		}
		extensions[name] = value
	}
	return extensions, nil
}

func unsecuredTokens(m loginModule) (tokenFunc, error) {
	claims := oauthclient.UnsecuredClaims(m.options)
	if len(claims) == 0 {
		return nil, m.errorf(`there is no source of tokens; set %s, or for a test unsecuredLoginStringClaim_sub="USER"`,
			endpointKey)
	}
	seconds, err := strconv.ParseUint(cmp.Or(m.options["unsecuredLoginLifetimeSeconds"], "3600"), 10, 32)
	if err != nil {
		return nil, m.errorf("unsecuredLoginLifetimeSeconds must be a number of seconds")
	}
	return func(context.Context) (string, error) {
		return oauthclient.UnsecuredToken(claims, time.Now(), time.Duration(seconds)*time.Second)
	}, nil
}

func (f file) providerTokens(m loginModule) (tokenFunc, error) {
	const validatorKey = bearerPrefix + "jwt.validator.class"
	if !f.namesClass(validatorKey, "DefaultJwtValidator", "ClientJwtValidator") {
		return nil, f.errorf(validatorKey, "gregor leaves the validation of tokens to the broker; remove the key")
	}
	if !f.namesClass(retrieverKey, "DefaultJwtRetriever", "FileJwtRetriever", "ClientCredentialsJwtRetriever",
		"JwtBearerJwtRetriever") {
		return nil, f.errorf(retrieverKey, "gregor cannot load Java classes; use one of Kafka's own retrievers")
	}
	address := absoluteURL(f.get(endpointKey))
	trust, err := f.providerTLS(m, address)
	if err != nil {
		return nil, err
	}
	endpoint, err := oauthclient.NewEndpoint(address, trust)
	if err != nil {
		return nil, f.errorf(endpointKey, "%w", err)
	}
	endpoint.Timeout = tokenTimeout
	source := &oauthclient.Source{Endpoint: endpoint, Now: time.Now}
	source.ClientID, source.ClientSecret, source.Scope = f.clientCredentials(m)
	if strings.HasPrefix(address, "file:") {
		return source.Token, nil
	}
	if source.Grant, err = f.assertionGrant(source.ClientID); err != nil {
		return nil, err
	}
	if source.Grant == nil && (source.ClientID == "" || source.ClientSecret == "") {
		return nil, m.errorf(`the options clientId="..." and clientSecret="..." are required for %s`, endpoint)
	}
	source.ClientID, source.ClientSecret = f.inHeader(source.ClientID), f.inHeader(source.ClientSecret)
	return source.Token, nil
}

func (f file) clientCredentials(m loginModule) (id, secret, scope string) {
	return cmp.Or(f.get(bearerPrefix+"client.credentials.client.id"), m.options["clientId"]),
		cmp.Or(f.get(bearerPrefix+"client.credentials.client.secret"), m.options["clientSecret"]),
		cmp.Or(f.get(bearerPrefix+"scope"), m.options["scope"])
}

// inHeader returns the client's id or secret as it goes into the Authorization header.
func (f file) inHeader(credential string) string {
	if strings.EqualFold(f.get(bearerPrefix+"header.urlencode"), "true") {
		return url.QueryEscape(credential)
	}
	return credential
}

// namesClass reports whether a key is unset or names one of these classes of Kafka.
func (f file) namesClass(key string, classes ...string) bool {
	name, ok := strings.CutPrefix(f.get(key), bearerPackage)
	return name == "" || ok && slices.Contains(classes, name)
}

// absoluteURL completes a relative file: URL, which Java accepts. It returns other addresses as they are.
func absoluteURL(address string) string {
	path, ok := strings.CutPrefix(address, "file:")
	if !ok || path == "" || path[0] == '/' {
		return address
	}
	return (&url.URL{Scheme: "file", Path: filepath.ToSlash(absolute(path))}).String()
}

// providerTLS returns the TLS configuration for the identity provider, or nil if its address needs none. As in Java, it
// comes from the options of the login module and not from the file's ssl.* settings.
func (f file) providerTLS(m loginModule, address string) (*tls.Config, error) {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || u.Scheme == "file" {
		return nil, nil // oauthclient.NewEndpoint reports a wrong address
	}
	for _, key := range slices.Sorted(maps.Keys(m.options)) {
		switch value := m.options[key]; {
		case !strings.HasPrefix(key, "ssl.") || value == "" || isDefault(key, value):
		case !slices.Contains(supportedKeys(), key):
			return nil, m.errorf("%s is not supported, and security settings are never ignored; remove it", key)
		case u.Scheme != "https":
			return nil, m.errorf("%s has no effect unless %s begins with https://; change one", key, endpointKey)
		}
	}
	if u.Scheme != "https" {
		return nil, nil
	}
	c, err := f.tlsConfig(m.options, func(key string) string { return m.place + ": " + key })
	if err != nil {
		return nil, err
	}
	return tlsverify.ForHost(c, u.Hostname()), nil
}
