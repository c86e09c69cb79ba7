package kafkaenv

import (
	"fmt"
	"path/filepath"
	"strings"

	"gregor/internal/config"
)

// secretsFolder reads the variables with which the apache/kafka and Confluent images name stores, and files with their
// passwords, in /etc/kafka/secrets.
//
// The images use them only if an advertised listener's name ends in SSL, and the trust store only with
// ssl.client.auth. There they override Kafka's own keys. Elsewhere they fill in for those, if the files exist.
func (i *image) secretsFolder() error {
	if !i.usesTLS() {
		return nil
	}
	keys := strings.Contains(i.values["advertised.listeners"], "SSL://")
	trust := keys && strings.HasPrefix(i.values["ssl.client.auth"], "requ")
	for _, v := range []struct {
		variable, key    string
		overrides, vital bool
	}{
		{"KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location", keys, true},
		{"KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password", keys, false},
		{"KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password", keys, false},
		{"KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location", trust, false},
		{"KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password", trust, false},
	} {
		name := strings.TrimSpace(lookup(i.environ, v.variable))
		path := filepath.Join(i.root, "etc/kafka/secrets", name)
		if name != "" && !v.overrides && i.values[v.key] != "" {
			i.fill(v.key, path) // it only records that the variable is overridden
			continue
		}
		if name == "" || (!v.overrides && !v.vital && !exists(path)) {
			continue
		}
		i.take(v.variable)
		switch {
		case !exists(path): // the value stays out of the error, because people put the password itself there
			return fmt.Errorf("%s names no file in %s; mount that folder, and give the name of a file in it",
				v.variable, filepath.Join(i.root, "etc/kafka/secrets"))
		case strings.HasSuffix(v.variable, "_FILENAME"):
			i.set(config.AliasLine, v.key, path)
		default:
			password, err := readSecret(v.variable, path)
			if err != nil {
				return err
			}
			i.set(config.AliasLine, v.key, password)
		}
	}
	return nil
}
