package sasl

import (
	"crypto/tls"
	"strings"

	"gregor/broker/internal/jaas"
)

// trustOptions say whom to trust as the identity provider. Kafka takes them from the options of the login module.
type trustOptions struct{}

func trustOptionsOf(s *site) (trustOptions, error) {
	for name := range s.options(jaas.OAuthBearerModule) {
		if strings.HasPrefix(name, "ssl.") {
			return trustOptions{}, s.source.Errorf("the option %s is not supported", name)
		}
	}
	return trustOptions{}, nil
}

// load returns nil for the certificate authorities of the system.
func (trustOptions) load() (*tls.Config, error) { return nil, nil }
