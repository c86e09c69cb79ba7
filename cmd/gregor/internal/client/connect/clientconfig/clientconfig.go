package clientconfig

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/internal/login/clientauth"
)

// Config says how to connect. The zero value is a plaintext connection without authentication.
type Config struct {
	Servers  []string
	ClientID string
	TLS      *tls.Config
	SASL     sasl.Mechanism

	source file
	module loginModule
	login  clientauth.Login
}

// Protocol returns the value of security.protocol.
func (c Config) Protocol() string {
	protocol := "PLAINTEXT"
	if c.TLS != nil {
		protocol = "SSL"
	}
	if c.SASL != nil {
		protocol = "SASL_" + protocol
	}
	return protocol
}

// Read reads a client.properties and the stores that it names. The environment fills in what the file lacks: KAFKA_OPTS
// may name a JAAS file and a trust store, and the variables of Kerberos and AWS say where their credentials are.
func Read(path string, getenv func(string) string) (Config, error) {
	return ReadWith(path, nil, getenv)
}

// Get returns any setting of the file, or "".
func (c Config) Get(key string) string { return c.source.get(key) }

// Overridden returns the value that the file has for a key of the overrides, or "".
func (c Config) Overridden(key string) string { return c.source.overridden[key] }

// Others returns the settings that do not say how to connect.
func (c Config) Others() map[string]string {
	others := map[string]string{}
	for key := range c.source.Values {
		if !isOfConnection(key) && !hasAnyPrefix(key, "config.providers", "https.ca.") {
			others[key] = c.Get(key)
		}
	}
	return others
}

// Describe names a setting for a message. It gives only the line of a key that may be a part of a secret.
func (c Config) Describe(key string) string {
	line, inFile := c.source.Lines[key]
	switch {
	case !inFile:
		return key
	case c.Get(key) == "" || strings.Trim(key, "abcdefghijklmnopqrstuvwxyz._-") != "":
		return fmt.Sprintf("%s line %d", c.source.path, line)
	}
	return c.source.place(key)
}

// ReadWith is Read with settings that take precedence over the file. If there are any, path may be empty.
func ReadWith(path string, overrides map[string]string, getenv func(string) string) (Config, error) {
	f, err := readFile(path, overrides, getenv)
	if err != nil {
		return Config{}, err
	}
	protocol := strings.ToUpper(cmp.Or(f.get("security.protocol"), "PLAINTEXT"))
	if protocol != "PLAINTEXT" && !isSecureProtocol(protocol) {
		return Config{}, f.errorf("security.protocol", "must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL, unquoted")
	}
	for _, key := range slices.Sorted(maps.Keys(f.Values)) {
		if err := f.checkHonored(key, protocol); err != nil {
			return Config{}, err
		}
	}
	c := Config{Servers: f.list("bootstrap.servers"), ClientID: f.get("client.id"), source: f}
	if strings.HasSuffix(protocol, "SSL") {
		if c.TLS, err = f.tlsConfig(f.Values, f.place); err != nil {
			return Config{}, err
		}
	}
	if strings.HasPrefix(protocol, "SASL") {
		err = c.readLogin()
	}
	return c, err
}
