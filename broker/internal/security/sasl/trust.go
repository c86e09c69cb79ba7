package sasl

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"gregor/internal/config"
	"gregor/internal/login/jaas"
	"gregor/internal/login/keystore"
	"gregor/internal/login/tlssettings"
)

// trustOptions say who may sign the identity provider's certificate. Kafka takes them from the login module.
type trustOptions struct {
	location, password, certificates string
	isDefault                        bool // the module has none, so this is the broker's default trust store
}

const defaultTrustKey = tlssettings.DefaultTrustStore + ".location"

func trustOptionsOf(s *site, address config.Setting) (t trustOptions, err error) {
	for name, value := range s.options(jaas.OAuthBearerModule) {
		switch name {
		case "ssl.truststore.location":
			t.location = value
		case "ssl.truststore.password":
			t.password = value
		case "ssl.truststore.certificates":
			t.certificates = value
		case "ssl.truststore.type", "ssl.protocol": // the content tells the type, and the version is at least TLS 1.2
		default:
			if strings.HasPrefix(name, "ssl.") {
				return t, s.source.Errorf("the option %s is not supported; only ssl.truststore.* apply to "+
					"the identity provider", name)
			}
		}
	}
	if t.location+t.certificates == "" && strings.HasPrefix(strings.ToLower(address.Value), "https:") {
		t.location, t.password = s.setting(defaultTrustKey).Value, s.setting(tlssettings.DefaultTrustStore+".password").Value
		t.isDefault = true
	}
	return t, nil
}

// source returns the setting that has the options.
func (t trustOptions) source(s *site) config.Setting {
	if t.isDefault {
		return s.setting(defaultTrustKey)
	}
	return s.source
}

// fix says where the provider's authority belongs, if err is that it is unknown.
func (t trustOptions) fix(err error) string {
	switch {
	case !errors.As(err, new(x509.UnknownAuthorityError)):
		return ""
	case t.location != "":
		return "; add the provider's authority to the trust store " + t.location
	case t.certificates != "":
		return "; add the provider's authority to the option ssl.truststore.certificates"
	}
	return "; name a trust store with the provider's authority in " + defaultTrustKey + ", or in the option " +
		"ssl.truststore.location of the login module"
}

// load returns nil for the certificate authorities of the system. The warning names certificates that are not trusted.
func (t trustOptions) load() (c *tls.Config, warning string, err error) {
	var store *keystore.Store
	switch {
	case t.certificates != "":
		store, err = keystore.Parse([]byte(t.certificates), "")
	case t.location != "":
		store, err = keystore.ReadFile(t.location, t.password)
	default:
		return nil, "", nil
	}
	if err != nil {
		return nil, "", err
	}
	roots, warning, err := store.Trust(keystore.Servers)
	if err != nil {
		return nil, "", fmt.Errorf("ssl.truststore.location=%s: %w", t.location, err)
	}
	if warning != "" {
		warning = "the trust store " + t.location + " " + warning
	}
	return &tls.Config{RootCAs: roots}, warning, nil
}
