package broker

import (
	"crypto/tls"
	"strings"

	"gregor/broker/config"
	"gregor/broker/internal/tlsconfig"
)

// ClientTLS returns the TLS configuration that the ssl.* settings of a Kafka client describe, and reads their PEM,
// PKCS12 or JKS stores as a broker does. A setting that cannot be applied gives a *config.ValueError.
func ClientTLS(settings map[string]string) (*tls.Config, error) {
	c, _, err := clientTLS(settings)
	return c, err
}

// ClientTrustWarning names the certificates in a client's trust store that [ClientTLS], like Java, does not trust, and
// says how to change that. It returns "" if there are none. It helps to explain why a broker's certificate is refused.
func ClientTrustWarning(settings map[string]string) string {
	_, warning, _ := clientTLS(settings) // ClientTLS reports the error
	return warning
}

func clientTLS(settings map[string]string) (c *tls.Config, warning string, err error) {
	return tlsconfig.Client(func(key string) config.Setting {
		value, given := settings[key]
		if !given && key == "ssl.endpoint.identification.algorithm" {
			value = "https"
		}
		return config.Setting{Key: key, Value: strings.TrimSpace(value)}
	})
}
