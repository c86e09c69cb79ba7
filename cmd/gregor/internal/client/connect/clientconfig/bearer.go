package clientconfig

import (
	"context"
	"crypto/tls"
	"maps"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"gregor/internal/login/clientauth"
	"gregor/internal/login/oauthclient"
	"gregor/internal/login/tlssettings"
)

const (
	bearerMechanism = clientauth.OAuthBearer
	bearerPackage   = securityPackage + "oauthbearer."
	bearerPrefix    = "sasl.oauthbearer."
	endpointKey     = clientauth.EndpointKey
	retrieverKey    = bearerPrefix + "jwt.retriever.class"

	// tokenTimeout limits the renewal of a token. --timeout limits the wait for the first.
	tokenTimeout = time.Minute
)

// FetchToken gets the first token of an OAUTHBEARER login, so that a failure of the identity provider is not taken for
// one of the broker. It does nothing for other mechanisms.
func (c Config) FetchToken(ctx context.Context) error {
	if c.SASL == nil || c.SASL.Name() != bearerMechanism {
		return nil
	}
	_, _, err := c.SASL.Authenticate(ctx, "")
	return err
}

func (f file) bearer(m loginModule) (none clientauth.Login, err error) {
	if !strings.HasSuffix(m.class, ".OAuthBearerLoginModule") {
		return none, m.errorf("OAUTHBEARER needs the login module %sOAuthBearerLoginModule", bearerPackage)
	}
	if !f.hasUnsecuredTokens() {
		return f.providerLogin(m)
	}
	login, err := clientauth.ParseUnsecured(m.options, time.Now)
	if err != nil {
		return none, m.errorf("%w", err)
	}
	login.OAuth.Extensions, err = m.extensions(clientauth.UnsecuredExtensionPrefix)
	return login, err
}

func (m loginModule) extensions(prefix string) (map[string]string, error) {
	validName, validValue := regexp.MustCompile(`^[A-Za-z]+$`), regexp.MustCompile(`^[ -~\t\r\n]+$`)
	extensions := clientauth.Extensions(m.options, prefix)
	for name, value := range extensions {
		if name == "auth" || !validName.MatchString(name) || !validValue.MatchString(value) {
			return nil, m.errorf("%s: an extension needs a name of letters other than auth, and a value in ASCII", prefix+name)
		}
	}
	return extensions, nil
}

// hasUnsecuredTokens reports whether the client makes its own tokens, which only test clusters accept.
func (f file) hasUnsecuredTokens() bool {
	handler := f.get(handlerKey)
	return handler == "" && f.get(endpointKey) == "" ||
		handler == bearerPackage+"internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler"
}

func (f file) providerLogin(m loginModule) (none clientauth.Login, err error) {
	if !f.namesClass(handlerKey, "OAuthBearerLoginCallbackHandler", "secured.OAuthBearerLoginCallbackHandler") {
		return none, f.errorf(handlerKey, "gregor cannot load Java classes; use %sOAuthBearerLoginCallbackHandler with %s, "+
			"which may be a file: URL of a token that another program renews", bearerPackage, endpointKey)
	}
	const validatorKey = bearerPrefix + "jwt.validator.class"
	if !f.namesClass(validatorKey, "DefaultJwtValidator", "ClientJwtValidator") {
		return none, f.errorf(validatorKey, "gregor leaves the validation of tokens to the broker; remove the key")
	}
	if !f.namesClass(retrieverKey, "DefaultJwtRetriever", "FileJwtRetriever", "ClientCredentialsJwtRetriever",
		"JwtBearerJwtRetriever") {
		return none, f.errorf(retrieverKey, "gregor cannot load Java classes; use one of Kafka's own retrievers")
	}
	address := absoluteURL(f.get(endpointKey))
	trust, err := f.providerTLS(m, address)
	if err != nil {
		return none, err
	}
	endpoint, err := oauthclient.NewEndpoint(address, trust)
	if err != nil {
		return none, f.errorf(endpointKey, "%w", err)
	}
	endpoint.Timeout = tokenTimeout
	login := clientauth.ParseOAuth(endpoint, m.options, f.get, time.Now)
	if login.OAuth.Extensions, err = m.extensions(clientauth.ExtensionPrefix); err != nil {
		return none, err
	}
	if p := login.OAuth.Provider; !endpoint.IsFile() {
		p.Grant, err = f.assertionGrant(p.ClientID)
		p.ClientID, p.ClientSecret = f.inHeader(p.ClientID), f.inHeader(p.ClientSecret)
	}
	return login, err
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
	return tlssettings.ForHost(c, u.Hostname()), nil
}
