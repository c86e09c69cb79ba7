package kafkaenv

import (
	"maps"
	"testing"
)

func TestTrustStore(t *testing.T) {
	const location, password = "gregor.ssl.default.truststore.location", "gregor.ssl.default.truststore.password"
	const both = "-Xmx1g -Djavax.net.ssl.trustStorePassword=secret -Djavax.net.ssl.trustStore=/a.jks"
	for _, c := range []struct {
		options        string
		settings, want map[string]string
	}{
		{both, nil, map[string]string{location: "/a.jks", password: "secret"}},
		{both, map[string]string{password: "own"}, map[string]string{location: "/a.jks"}},
		{both, map[string]string{location: ""}, nil},
		{`-Djavax.net.ssl.trustStore="/a b.jks"`, nil, map[string]string{location: "/a b.jks"}},
		{"-Djavax.net.ssl.trustStorePassword=secret", nil, nil},
	} {
		got, ok := TrustStore([]string{"KAFKA_OPTS=" + c.options}, c.settings)
		if !maps.Equal(got.Values, c.want) || ok != (c.want != nil) {
			t.Errorf("%s with %v: got %v, want %v", c.options, c.settings, got.Values, c.want)
		}
	}
}
