package config

import "testing"

func TestRequireAuthentication(t *testing.T) {
	const required = requireAuthentication + "=true\nlisteners="
	for _, open := range []string{"PLAINTEXT://:1", "PLAINTEXT://a.example:1", "SSL://0.0.0.0:1\nssl.client.auth=requested"} {
		wantRejected(t, required+open, "without authentication")
	}
	fromValidFile(t, required+"PLAINTEXT://localhost:1,SASL_PLAINTEXT://:2,SSL://:3\nssl.client.auth=required")
}

func TestDynamicSettingsKeepProtection(t *testing.T) {
	static := Layer{Values: map[string]string{
		"listeners": "SASL_SSL://:1", "listener.name.sasl_ssl.ssl.client.auth": "required",
	}}
	for _, tc := range []struct {
		key, value string
		allowed    bool
	}{
		{"listener.security.protocol.map", "SASL_SSL:SSL", false},
		{"listener.security.protocol.map", "SASL_SSL:SASL_PLAINTEXT", false},
		{"listeners", "PLAINTEXT://127.0.0.1:1", false},
		{"listener.name.sasl_ssl.ssl.client.auth", "requested", false},
		{"listeners", "SASL_SSL://:2", true},
		{"listeners", "SASL_SSL://:1,PLAINTEXT://:2", true},
	} {
		_, _, err := NewServer(Layer{Source: SourceDynamicBroker, Values: map[string]string{tc.key: tc.value}}, static)
		if (err == nil) != tc.allowed {
			t.Errorf("%s=%s: got %v", tc.key, tc.value, err)
		}
	}
}
