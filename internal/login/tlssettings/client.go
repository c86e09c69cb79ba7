package tlssettings

import (
	"crypto/tls"
	"crypto/x509"
	"strings"

	"gregor/internal/config"
	"gregor/internal/login/keystore"
)

// HostCheckKey is the setting that is empty if a client accepts any host name.
const HostCheckKey = "ssl.endpoint.identification.algorithm"

// Client is the TLS of a client.
type Client struct {
	// Config has no ServerName. Without a trust store, it trusts the certificate authorities of the system.
	Config *tls.Config
	Trust  Trust
	// Warning names the entries of the stores that are not used.
	Warning string
}

// Client reads the stores of a client.
func (get Lookup) Client() (Client, error) {
	trust, untrusted, err := get.Trust(keystore.Servers)
	if err != nil {
		return Client{}, err
	}
	identity, unused, err := get.Identity()
	if err != nil {
		return Client{}, err
	}
	c, checkHost, err := get.ClientConfig(trust.Pool, identity)
	if err != nil {
		return Client{}, err
	}
	if !checkHost {
		VerifyServer(c, "")
	}
	return Client{Config: c, Trust: trust, Warning: strings.Trim(untrusted+"; "+unused, "; ")}, nil
}

// ClientOf is Lookup.Client for the ssl.* settings of a Kafka client, which checks host names by default.
func ClientOf(settings map[string]string) (Client, error) {
	return Lookup(func(key string) config.Setting {
		value, given := settings[key]
		if !given && key == HostCheckKey {
			value = "https"
		}
		return config.Setting{Key: key, Value: strings.TrimSpace(value)}
	}).Client()
}

// ClientConfig returns a client's configuration for stores that have been read, and whether to check host names.
func (get Lookup) ClientConfig(
	roots *x509.CertPool, identity *tls.Certificate,
) (c *tls.Config, checkHost bool, err error) {
	algorithm := get(HostCheckKey)
	if checkHost = algorithm.Value != ""; checkHost && !strings.EqualFold(algorithm.Value, "https") {
		return nil, false, algorithm.Errorf("must be https, or empty to accept any host name in a trusted certificate")
	}
	allowed, err := get.clientProtocols()
	if err != nil {
		return nil, false, err
	}
	c = allowed.Config("broker")
	c.RootCAs = roots
	if identity != nil {
		c.Certificates = []tls.Certificate{*identity}
	}
	return c, checkHost, nil
}
