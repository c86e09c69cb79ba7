package broker

import (
	"crypto/tls"
	"strings"

	"gregor/broker/config"
	"gregor/broker/internal/security/tlsconfig"
)

// ClientTLS returns the TLS configuration that the ssl.* settings of a Kafka client describe, and reads their PEM,
// PKCS12 or JKS stores as a broker does. A setting that cannot be applied gives a *config.ValueError.
func ClientTLS(settings map[string]string) (*tls.Config, error) {
	c, _, err := tlsconfig.Client(func(key string) config.Setting {
		value, given := settings[key]
		if !given && key == "ssl.endpoint.identification.algorithm" {
			value = "https"
		}
		return config.Setting{Key: key, Value: strings.TrimSpace(value)}
	})
	return c, err
}
