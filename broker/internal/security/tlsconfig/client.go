package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"strings"

	"gregor/broker/config"
	"gregor/internal/keystore"
	"gregor/internal/tlsverify"
)

const hostCheckKey = "ssl.endpoint.identification.algorithm"

// Client reads the stores of a client and returns its configuration. The caller sets ServerName. Without a trust store,
// it trusts the certificate authorities of the system. The warning names the entries of the stores that are not
// used.
func Client(get Lookup) (c *tls.Config, warning string, err error) {
	roots, warning, err := get.roots(keystore.Servers)
	if err != nil {
		return nil, "", err
	}
	identity, unused, err := get.identity()
	if err != nil {
		return nil, "", err
	}
	warning = strings.Trim(warning+"; "+unused, "; ")
	c, checkHost, err := get.client(roots, identity)
	if err == nil && !checkHost {
		tlsverify.Server(c, "")
	}
	return c, warning, err
}

// ClientOf is Client for the ssl.* settings of a Kafka client, which checks host names by default.
func ClientOf(settings map[string]string) (*tls.Config, error) {
	c, _, err := Client(func(key string) config.Setting {
		value, given := settings[key]
		if !given && key == hostCheckKey {
			value = "https"
		}
		return config.Setting{Key: key, Value: strings.TrimSpace(value)}
	})
	return c, err
}

func (get Lookup) client(roots *x509.CertPool, identity *tls.Certificate) (c *tls.Config, checkHost bool, err error) {
	algorithm := get(hostCheckKey)
	if checkHost = algorithm.Value != ""; checkHost && !strings.EqualFold(algorithm.Value, "https") {
		return nil, false, algorithm.Errorf("must be https, or empty to accept any host name in a trusted certificate")
	}
	allowed, err := get.clientProtocols()
	if err != nil {
		return nil, false, err
	}
	c = allowed.config("broker")
	c.RootCAs = roots
	if identity != nil {
		c.Certificates = []tls.Certificate{*identity}
	}
	return c, checkHost, nil
}
