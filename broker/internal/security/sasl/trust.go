package sasl

import (
	"crypto/tls"
	"fmt"
	"strings"

	"gregor/broker/internal/security/keystore"
	"gregor/broker/internal/security/sasl/jaas"
)

// trustOptions say who may sign the identity provider's certificate. Kafka takes them from the login module.
type trustOptions struct{ location, password, certificates string }

func trustOptionsOf(s *site) (t trustOptions, err error) {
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
	return t, nil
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
	roots, warning, err := store.Trust()
	if err != nil {
		return nil, "", fmt.Errorf("ssl.truststore.location=%s: %w", t.location, err)
	}
	if warning != "" {
		warning = "the trust store " + t.location + " " + warning
	}
	return &tls.Config{RootCAs: roots}, warning, nil
}
