package clientconfig

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"unicode"

	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/broker/config"
	"gregor/cmd/gregor/internal/term/usage"
)

// Config says how to connect. The zero value is a plaintext connection without authentication.
type Config struct {
	Servers  []string
	ClientID string
	TLS      *tls.Config
	SASL     sasl.Mechanism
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

// Read reads a client.properties and the stores that it names.
func Read(path string) (Config, error) {
	f, err := readFile(path)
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
	c := Config{Servers: f.list("bootstrap.servers"), ClientID: f.get("client.id")}
	if strings.HasSuffix(protocol, "SSL") {
		if c.TLS, err = f.tlsConfig(); err != nil {
			return Config{}, err
		}
	}
	if strings.HasPrefix(protocol, "SASL") {
		c.SASL, err = f.mechanism()
	}
	return c, err
}

func isSecureProtocol(name string) bool {
	return slices.Contains([]string{"SSL", "SASL_PLAINTEXT", "SASL_SSL"}, strings.ToUpper(name))
}

// supportedKeys are the security settings that Read applies.
func supportedKeys() []string {
	return []string{
		"security.protocol", "sasl.mechanism", "sasl.jaas.config",
		"ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type", "ssl.truststore.certificates",
		"ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.type", "ssl.key.password",
		"ssl.keystore.key", "ssl.keystore.certificate.chain",
		"ssl.endpoint.identification.algorithm", "ssl.protocol", "ssl.enabled.protocols", "ssl.cipher.suites",
	}
}

// isIrrelevant reports whether a security setting makes no difference to a Java client with PLAIN or SCRAM either.
func isIrrelevant(key, value string) bool {
	switch key {
	case "ssl.keymanager.algorithm", "ssl.trustmanager.algorithm":
		return value == "SunX509" || value == "PKIX"
	case "ssl.client.auth", "sasl.enabled.mechanisms": // a broker's settings, which guides often copy to clients
		return true
	}
	return slices.ContainsFunc([]string{"sasl.kerberos.", "sasl.oauthbearer.", "sasl.login.refresh.", "sasl.login.retry."},
		func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// checkHonored refuses a setting that asks for protection which the connection would not have.
func (f file) checkHonored(key, protocol string) error {
	value := f.get(key)
	family, _, _ := strings.Cut(strings.ToUpper(key), ".")
	switch {
	case value == "" || key == "security.protocol":
		return nil
	case f.get("security.protocol") == "" && isSecureProtocol(value):
		return f.errorf(key, "does not secure this connection; set security.protocol=%s", value)
	case family != "SSL" && family != "SASL" && family != "SECURITY":
		if suggestion := usage.Suggest(key, supportedKeys()); suggestion != "" && strings.Contains(key, ".") {
			return f.errorf(key, "not a known setting%s", suggestion)
		}
		return nil
	case isIrrelevant(key, value) && protocol != "PLAINTEXT":
		return nil
	case !slices.Contains(supportedKeys(), key):
		return f.errorf(key, "not supported, and security settings are never ignored%s",
			cmp.Or(usage.Suggest(key, supportedKeys()),
				"; remove it, or use the Java client's settings for TLS, PLAIN or SCRAM"))
	case !strings.Contains(protocol, family):
		return f.errorf(key, "has no effect with security.protocol=%s; choose a protocol with %s or remove it",
			protocol, family)
	case f.get("config.providers") != "" && strings.Contains(value, "${"):
		return f.errorf(key, "config providers are not supported for clients; write the value into the file")
	}
	return nil
}

// file is a parsed client.properties.
type file struct {
	path string
	config.Properties
}

func readFile(path string) (file, error) {
	r, err := os.Open(path)
	if err != nil {
		return file{}, fmt.Errorf("cannot read the client configuration: %w", err)
	}
	defer r.Close()
	properties, err := config.ParseProperties(r)
	if err != nil {
		// The parser quotes a malformed escape, which may be part of a password.
		if place, _, quoted := strings.Cut(err.Error(), `"`); quoted {
			return file{}, fmt.Errorf(`%s %smalformed \u escape; write a backslash as \\`, path, place)
		}
		return file{}, fmt.Errorf("%s: %w", path, err)
	}
	if len(properties.Values) == 0 { // a secret store that failed must not lead to a plaintext connection
		return file{}, fmt.Errorf("%s has no settings; for no TLS, write security.protocol=PLAINTEXT", path)
	}
	return file{path, properties}, nil
}

// get trims the value, as Kafka does even for passwords.
func (f file) get(key string) string { return strings.TrimSpace(f.Values[key]) }

func (f file) list(key string) []string {
	return strings.FieldsFunc(f.Values[key], func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

func (f file) errorf(key, format string, args ...any) error {
	place := f.path
	if line, ok := f.Lines[key]; ok {
		place = fmt.Sprintf("%s line %d", f.path, line)
	}
	return fmt.Errorf("%s: %s: %w", place, key, fmt.Errorf(format, args...))
}
