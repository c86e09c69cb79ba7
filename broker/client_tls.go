package broker

import (
	"crypto/tls"

	"gregor/internal/login/tlssettings"
)

// ClientTLS returns the TLS configuration that the ssl.* settings of a Kafka client describe, and reads their PEM,
// PKCS12 or JKS stores as a broker does. A setting that cannot be applied gives a *config.ValueError.
func ClientTLS(settings map[string]string) (*tls.Config, error) {
	client, err := tlssettings.ClientOf(settings)
	return client.Config, err
}
