package clientconfig

import (
	"crypto/tls"
	"encoding/base64"
	"maps"
	"slices"
	"strings"

	"gregor/cmd/gregor/internal/term/usage"
)

// The keys of Confluent's serializers. Those of the login are valid with and without the prefix.
const (
	registryPrefix  = "schema.registry."
	basicSourceKey  = "basic.auth.credentials.source"
	userInfoKey     = "basic.auth.user.info"
	bearerSourceKey = "bearer.auth.credentials.source"
	bearerTokenKey  = "bearer.auth.token"
)

// Registry says how to reach a schema registry over HTTP.
type Registry struct {
	URLs          []string
	Authorization string // the value of that header, or ""
	TLS           *tls.Config
	NeedsTLS      bool // the file has settings for TLS
}

func isOfRegistry(key string) bool {
	return hasAnyPrefix(key, registryPrefix, "basic.auth.", "bearer.auth.")
}

// Registry reads the settings for a schema registry. Read leaves them alone, because most commands do not need them.
func (c Config) Registry() (r Registry, err error) {
	f := c.source
	f.Values = maps.Clone(f.Values)
	if err := f.resolveReferences(isOfRegistry); err != nil {
		return r, err
	}
	known, ssl := append(supportedKeys(), basicSourceKey, userInfoKey, bearerSourceKey, bearerTokenKey), map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(f.Values)) {
		switch name := strings.TrimPrefix(key, registryPrefix); {
		case !isOfRegistry(key) || !hasAnyPrefix(name, "ssl.", "basic.", "bearer.") || isDefault(name, f.get(key)):
		case !slices.Contains(known, name) && f.get(key) != "":
			return r, f.errorf(key, "not supported, and security settings are never ignored%s", usage.Suggest(name, known))
		case strings.HasPrefix(name, "ssl."):
			ssl[name], r.NeedsTLS = f.Values[key], r.NeedsTLS || f.get(key) != ""
		}
	}
	r.URLs = f.list(registryPrefix + "url")
	if r.TLS, err = f.tlsConfig(ssl, func(key string) string { return f.place(registryPrefix + key) }); err == nil {
		r.Authorization, err = f.registryLogin()
	}
	return r, err
}

// registryKey returns the spelling that the file has for a key of the login.
func (f file) registryKey(key string) string {
	if f.get(registryPrefix+key) != "" {
		return registryPrefix + key
	}
	return key
}

func (f file) registryLogin() (authorization string, err error) {
	get := func(key string) string { return f.get(f.registryKey(key)) }
	login, token := get(userInfoKey), get(bearerTokenKey)
	switch source := strings.ToUpper(get(basicSourceKey)); {
	case source == "SASL_INHERIT":
		module, err := f.loginModule("PLAIN")
		if err != nil {
			return "", err
		}
		login = module.options["username"] + ":" + module.options["password"]
	case source != "" && source != "URL" && source != "USER_INFO":
		return "", f.errorf(f.registryKey(basicSourceKey), "must be USER_INFO, SASL_INHERIT or URL")
	case (source == "USER_INFO" || login != "") && !strings.Contains(login, ":"):
		return "", f.errorf(f.registryKey(userInfoKey), "must have the form USER:PASSWORD")
	}
	switch source := strings.ToUpper(get(bearerSourceKey)); {
	case source != "" && source != "STATIC_TOKEN":
		return "", f.errorf(f.registryKey(bearerSourceKey), "must be STATIC_TOKEN, with the token in %s", bearerTokenKey)
	case token != "" && login != "":
		return "", f.errorf(f.registryKey(bearerTokenKey), "cannot be combined with basic.auth settings; remove one")
	case token != "":
		return "Bearer " + token, nil
	case login != "":
		return "Basic " + base64.StdEncoding.EncodeToString([]byte(login)), nil
	}
	return "", nil
}
