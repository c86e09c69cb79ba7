package security

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
)

const (
	storePassword = "store-Vq7rT2mXw9"
	keyPassword   = "key-Hn4bZ8cLp3"
	trustPassword = "trust-Jd6sY1fGk5"

	// Arguments of openssl req -newkey.
	rsaKey = "rsa:2048"
	ecKey  = "ec -pkeyopt ec_paramgen_curve:P-256"
)

// authority is a certificate authority, ca.crt, in a folder with all that it has issued.
type authority struct{ folder }

// newAuthority makes one with openssl, and issues the certificate "broker".
func newAuthority(t *testing.T) authority {
	t.Helper()
	a := authority{newFolder(t)}
	a.run("openssl req -x509 -nodes -days 365 -subj /CN=authority -keyout ca.key -out ca.crt -newkey " + ecKey)
	a.write("hosts.ext", "subjectAltName=DNS:localhost,IP:127.0.0.1")
	a.issue("broker", ecKey, "/CN=broker")
	return a
}

// issue makes NAME.key and NAME.crt, which is valid for servers on loopback and for clients.
func (a authority) issue(name, key, subject string) {
	a.t.Helper()
	a.run(fmt.Sprintf("openssl req -new -nodes -utf8 -keyout %s.key -out %[1]s.csr -newkey %s -subj", name, key), subject)
	a.sign(name)
}

// sign makes NAME.crt from NAME.csr.
func (a authority) sign(name string) {
	a.t.Helper()
	a.run(fmt.Sprintf("openssl x509 -req -days 365 -CA ca.crt -CAkey ca.key -extfile hosts.ext -in %s.csr -out %[1]s.crt", name))
}

// pkcs12 exports NAME's key and chain with openssl, and returns the path of the store.
func (a authority) pkcs12(name, store string, flags ...string) string {
	a.t.Helper()
	a.run(fmt.Sprintf("openssl pkcs12 -export -name %s -inkey %[1]s.key -in %[1]s.crt -certfile ca.crt -out %s -passout pass:%s",
		name, store, storePassword), flags...)
	return a.path(store)
}

// trustStore imports the authority with keytool, and returns the path of the store.
func (a authority) trustStore(store string, flags ...string) string {
	a.t.Helper()
	a.run("keytool -importcert -alias CARoot -file ca.crt -storepass "+trustPassword+" -keystore "+store, flags...)
	return a.path(store)
}

// pem joins files of the folder into one, and returns its path.
func (a authority) pem(name string, parts ...string) string {
	a.t.Helper()
	var texts []string
	for _, part := range parts {
		texts = append(texts, a.read(part))
	}
	return a.write(name, texts...)
}

// inline returns a PEM file as the value of a property, with continued lines as in Kafka's documentation.
func (a authority) inline(name string) string {
	a.t.Helper()
	return strings.ReplaceAll(strings.TrimSpace(a.read(name)), "\n", " \\\n  ")
}

// clientTLS trusts the authority, and presents the certificate of that name unless it is empty.
func (a authority) clientTLS(name string) (*tls.Config, error) {
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost"}
	config.RootCAs.AppendCertsFromPEM([]byte(a.read("ca.crt")))
	if name == "" {
		return config, nil
	}
	pair, err := tls.LoadX509KeyPair(a.path(name+".crt"), a.path(name+".key"))
	config.Certificates = []tls.Certificate{pair}
	return config, err
}
