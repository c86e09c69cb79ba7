package kafkaenv

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/config"
)

// derive returns the settings, the log and the error of an environment as lines, with paths as in a container.
func derive(t *testing.T, files map[string]string, environ string) string {
	root := t.TempDir()
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var out strings.Builder
	environ = strings.ReplaceAll(environ, "ROOT", root)
	layer, err := settingsBelow(root, strings.Fields(environ), slog.New(slog.NewTextHandler(&out, nil)))
	if err != nil {
		return strings.ReplaceAll(err.Error(), root, "")
	}
	for key, value := range layer.Values {
		fmt.Fprintf(&out, "\n%s=%s\n", key, value)
	}
	return strings.ReplaceAll(out.String(), root, "")
}

// check looks for each text, or for its absence if it begins with "!".
func check(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if unwanted, absent := strings.CutPrefix(text, "!"); strings.Contains(got, unwanted) == absent {
			t.Errorf("want %q in:\n%s", text, got)
		}
	}
}

func TestSecretsFolder(t *testing.T) {
	files := map[string]string{
		"etc/kafka/secrets/a.jks": "", "etc/kafka/secrets/trust.jks": "", "etc/kafka/secrets/unix": "one\n",
		"etc/kafka/secrets/windows": "\ufefftwo\r\n", "etc/kafka/secrets/utf16": "\xff\xfe3\x00\r\x00\n\x00",
	}
	const (
		ssl    = "KAFKA_ADVERTISED_LISTENERS=SSL://a:1 "
		named  = "KAFKA_ADVERTISED_LISTENERS=OUT://a:1 KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=OUT:SSL "
		stores = "KAFKA_SSL_KEYSTORE_FILENAME=a.jks KAFKA_SSL_KEYSTORE_CREDENTIALS=unix KAFKA_SSL_KEY_CREDENTIALS=windows "
		own    = "KAFKA_SSL_KEYSTORE_LOCATION=/own.jks "
	)
	for environ, want := range map[string][]string{
		ssl + stores + own + "KAFKA_SSL_TRUSTSTORE_FILENAME=trust.jks KAFKA_SSL_TRUSTSTORE_CREDENTIALS=utf16": {
			"ssl.keystore.location=/etc/kafka/secrets/a.jks\n", "ssl.keystore.password=one\n", "ssl.key.password=two\n",
			"ssl.truststore.location=/etc/kafka/secrets/trust.jks\n", "ssl.truststore.password=3\n", "!ignored",
		},
		named + stores:       {"ssl.keystore.location=/etc/kafka/secrets/a.jks\n", "ssl.key.password=two\n"},
		named + stores + own: {"ssl.keystore.location=/own.jks\n", "names=KAFKA_SSL_KEYSTORE_FILENAME"},
		stores:               {"!ssl.keystore", "ignored"},

		ssl + "KAFKA_SSL_KEY_CREDENTIALS=SECRET":                                  {"KAFKA_SSL_KEY_CREDENTIALS names no file in /etc/kafka/secrets", "!SECRET"},
		named + "KAFKA_SSL_KEYSTORE_FILENAME=none":                                {"KAFKA_SSL_KEYSTORE_FILENAME names no file"},
		ssl + "KAFKA_SSL_TRUSTSTORE_FILENAME=none":                                {"names=KAFKA_SSL_TRUSTSTORE_FILENAME"},
		ssl + "KAFKA_SSL_TRUSTSTORE_FILENAME=none KAFKA_SSL_CLIENT_AUTH=required": {"names no file"},
	} {
		check(t, derive(t, files, environ), want...)
	}
}

func TestBitnamiUsers(t *testing.T) {
	const (
		sasl = "KAFKA_CFG_LISTENERS=CLIENT://:1,INTERNAL://:2,CONTROLLER://:3 " +
			"KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CLIENT:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT "
		users  = "KAFKA_CLIENT_USERS=a,b@c KAFKA_CLIENT_PASSWORDS=x;${y:z}\" "
		broker = "KAFKA_INTER_BROKER_USER=peer KAFKA_INTER_BROKER_PASSWORD=p,q "
		plain  = ".plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
	)
	for environ, want := range map[string][]string{
		sasl + users + broker: {
			"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512\n",
			"client" + plain + `"user_a"="x" "user_b@c"="\044{y:z}\"";`,
			"internal" + plain + `"username"="peer" "password"="p,q" "user_a"`, `"user_peer"="p,q";`,
			`gregor.initial.scram.users="a"="x" "b@c"="\044{y:z}\""` + "\n", "!listener.name.controller", "!ignored",
		},
		sasl + broker + "KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL=SCRAM-SHA-512": {
			`scram.users="peer"="p,q"`, "internal.scram-sha-512.sasl.jaas.config=", "!client.scram",
		},
		sasl + users + "KAFKA_CFG_SASL_ENABLED_MECHANISMS=PLAIN": {"!scram"},
		sasl + "KAFKA_CLIENT_PASSWORDS_FILE=ROOT/passwords":      {`"user_user"="saved";`},

		sasl:                                     {"!jaas", "!scram"},
		users:                                    {"!jaas", "KAFKA_CLIENT_USERS"},
		sasl + "KAFKA_CLIENT_USERS=a":            {"there is no default password"},
		sasl + "KAFKA_INTER_BROKER_USER=a":       {"there is no default password"},
		sasl + "KAFKA_CLIENT_PASSWORDS=x,SECRET": {"one password for each user", "!SECRET"},

		users + "KAFKA_CFG_LISTENERS=SASL_SSL://:1 KAFKA_CFG_LISTENER_NAME_SASL_SSL_PLAIN_SASL_JAAS_CONFIG=own": {
			"listener.name.sasl_ssl.plain.sasl.jaas.config=own\n",
		},
	} {
		check(t, derive(t, map[string]string{"passwords": "saved\r\n"}, environ), want...)
	}
}

func TestBitnamiStores(t *testing.T) {
	const dir, ssl = "/opt/bitnami/kafka/config/certs/", "KAFKA_CFG_LISTENERS=SSL://:1 "
	files := map[string]string{
		dir + "kafka.keystore.jks": "", dir + "kafka.truststore.jks": "",
		dir + "kafka.keystore.pem": "chain\n", dir + "kafka.keystore.key": "key\n", dir + "kafka.truststore.pem": "",
	}
	check(t, derive(t, files, ssl+"KAFKA_CERTIFICATE_PASSWORD=x"), "ssl.keystore.location="+dir+"kafka.keystore.jks",
		"ssl.truststore.location="+dir+"kafka.truststore.jks", "ssl.keystore.password=x", "ssl.client.auth=required", "!ignored")
	check(t, derive(t, files, ssl+"KAFKA_TLS_TYPE=pem KAFKA_TLS_CLIENT_AUTH=none"), "ssl.keystore.key=key\n",
		"certificate.chain=chain\n", "kafka.truststore.pem", "ssl.client.auth=none", "!ssl.keystore.location")
	check(t, derive(t, nil, ssl+"KAFKA_TLS_SSL_CLIENT_AUTH=required"), "listener.name.ssl.ssl.client.auth=required", "!keystore")
}

func TestJavaOptionsInUseAreNotCalledIgnored(t *testing.T) {
	check(t, derive(t, nil, "KAFKA_OPTS=-Xmx1g"), "names=KAFKA_OPTS")
	check(t, derive(t, nil, "KAFKA_OPTS=-Djava.security.auth.login.config=a.conf"), "!ignored")
}

// Secured data tells a decision from a slip by these origins.
func TestOriginsOfDerivedSettings(t *testing.T) {
	const jaas = "listener.name.sasl_ssl.plain.sasl.jaas.config"
	layer, err := settingsBelow(t.TempDir(), []string{
		"KAFKA_CFG_LISTENERS=SASL_SSL://:1", "KAFKA_CFG_SSL_CLIENT_AUTH=required", "KAFKA_TLS_CLIENT_AUTH=none",
		"KAFKA_CLIENT_USERS=app", "KAFKA_CLIENT_PASSWORDS=secret",
	}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	kinds := map[string][]config.LineKind{}
	for _, line := range layer.Merged {
		kinds[line.Key] = append(kinds[line.Key], line.Kind)
	}
	for key, want := range map[string][]config.LineKind{
		"ssl.client.auth":         {config.VariableLine, config.AliasLine},
		"sasl.enabled.mechanisms": {config.DerivedLine}, jaas: {config.AliasLine},
	} {
		if !slices.Equal(kinds[key], want) {
			t.Errorf("%s: got %q, want %q", key, kinds[key], want)
		}
	}
}
