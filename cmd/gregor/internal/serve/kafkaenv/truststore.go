package kafkaenv

import (
	"gregor/internal/config"
	"gregor/internal/login/jaas"
)

// TrustStore returns a layer with Java's default trust store if KAFKA_OPTS names one, and the settings do not.
func TrustStore(environ []string, settings map[string]string) (layer config.Layer, ok bool) {
	const location, password = "gregor.ssl.default.truststore.location", "gregor.ssl.default.truststore.password"
	options := lookup(environ, "KAFKA_OPTS")
	path, _ := jaas.SystemProperty(options, "javax.net.ssl.trustStore")
	if _, given := settings[location]; given || path == "" {
		return layer, false
	}
	layer = config.Layer{Origin: "KAFKA_OPTS", Kind: config.VariableLine, Values: map[string]string{location: path}}
	secret, _ := jaas.SystemProperty(options, "javax.net.ssl.trustStorePassword")
	if _, given := settings[password]; !given && secret != "" {
		layer.Values[password] = secret
	}
	return layer, true
}
