package clientconfig

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf16"

	"gregor/internal/files/textfile"
	"gregor/internal/login/jaas"
	"gregor/internal/login/kerberos"
)

// maxStoreSize is the limit of the code that reads stores.
const maxStoreSize = 4 << 20

// Copy returns a client.properties with c's settings and these servers, which works from any directory. References to
// config providers stay references.
func (c Config) Copy(servers []string) []byte {
	values := map[string]string{"security.protocol": c.Protocol(), "bootstrap.servers": strings.Join(servers, ",")}
	for key, value := range c.source.written {
		if _, done := values[key]; !done {
			values[key] = withAbsolutePath(key, value)
		}
	}
	return format(values)
}

// Login is a SCRAM user at a listener.
type Login struct {
	Servers             []string
	Protocol, Mechanism string
	User, Password      string
}

// ForUser returns a client.properties for another user. It takes from c only how the brokers are verified, and nothing
// with which its reader could log in as c's user. The warning says what that user has to add.
func (c Config) ForUser(l Login) (content []byte, warning string) {
	values := map[string]string{}
	if strings.HasSuffix(l.Protocol, "SSL") {
		values, warning = c.trust()
	}
	values["bootstrap.servers"] = strings.Join(l.Servers, ",")
	values["security.protocol"], values["sasl.mechanism"] = l.Protocol, l.Mechanism
	values[jaasKey] = fmt.Sprintf("%sscram.ScramLoginModule required username=%s password=%s;",
		securityPackage, QuoteJAAS(l.User), QuoteJAAS(l.Password))
	return format(values), warning
}

func (c Config) trust() (values map[string]string, warning string) {
	values, _ = c.source.withJavaTrust(c.source.Values)
	maps.DeleteFunc(values, func(key, _ string) bool {
		return !hasAnyPrefix(key, "ssl.truststore.", "ssl.endpoint.", "ssl.protocol", "ssl.enabled.", "ssl.cipher.")
	})
	path, password := strings.TrimSpace(values[trustStoreKey]), strings.TrimSpace(values[trustPasswordKey])
	if path != "" {
		values[trustStoreKey] = absolute(path)
	}
	switch {
	case path == "" && values[inlineTrustKey] == "":
		warning = "it trusts the system's certificate authorities; for another, add " + trustStoreKey
	case path == "" || isPEM(path): // Java must be told the type, and refuses a password
		values["ssl.truststore.type"] = "PEM"
		delete(values, trustPasswordKey)
	case password != "" && (password == c.source.get("ssl.keystore.password") || password == c.source.get("ssl.key.password")):
		delete(values, trustPasswordKey)
		warning = "it lacks " + trustPasswordKey + ", which also opens your own key; give the user another trust store"
	}
	return values, warning
}

func isPEM(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // a pipe cannot be read twice
		return false
	}
	text, _ := textfile.ReadFile(path, maxStoreSize) // a binary store is an error
	return strings.Contains(text, "-----BEGIN")
}

func withAbsolutePath(key, value string) string {
	path := strings.TrimSpace(value)
	switch {
	case path == "" || strings.Contains(path, "${"):
		return value
	case key == keytabKey:
		return absolute(kerberos.FilePath(path))
	case key == jaasKey && strings.Contains(value, jaas.KerberosModule):
		return withAbsoluteKeytab(value)
	case key == endpointKey:
		return absoluteURL(path)
	case slices.Contains([]string{
		trustStoreKey, "ssl.keystore.location", assertionFileKey, signingKeyFileKey, templateFileKey,
		authorityFileKey, certificateFileKey, keyFileKey,
	}, strings.TrimPrefix(key, registryPrefix)):
		return absolute(path)
	}
	return value
}

// withAbsoluteKeytab completes the paths of the keytab and the ticket cache in the line of a Krb5LoginModule.
func withAbsoluteKeytab(line string) string {
	option := regexp.MustCompile(`(\s(?:keyTab|ticketCache)\s*=\s*)(?:"(?:FILE:)?([^":\\]+)"|([\w.-]+))`)
	return option.ReplaceAllStringFunc(line, func(text string) string {
		parts := option.FindStringSubmatch(text)
		return parts[1] + QuoteJAAS(absolute(parts[2]+parts[3]))
	})
}

func absolute(path string) string {
	if full, err := filepath.Abs(path); err == nil {
		return full
	}
	return path
}

func format(values map[string]string) []byte {
	text := []byte("# For gregor -F, Kafka's tools (--command-config) and Java clients.\n")
	inKey := strings.NewReplacer(" ", `\ `, "=", `\=`, ":", `\:`, "#", `\#`, "!", `\!`)
	for _, key := range slices.Sorted(maps.Keys(values)) {
		text = fmt.Appendf(text, "%s=%s\n", inKey.Replace(Escape(key)), Escape(values[key]))
	}
	return text
}

// QuoteJAAS returns a value for an option of a login module.
func QuoteJAAS(value string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(value) + `"`
}

// Escape writes the value of a property in ASCII, since Java reads such files as ISO 8859-1.
func Escape(value string) string {
	var b strings.Builder
	for _, unit := range utf16.Encode([]rune(value)) {
		switch {
		case unit == '\\':
			b.WriteString(`\\`)
		case unit < ' ' || unit > '~':
			fmt.Fprintf(&b, `\u%04x`, unit)
		default:
			b.WriteByte(byte(unit))
		}
	}
	return b.String()
}
