package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestHTTPListenerForms(t *testing.T) {
	for text, want := range map[string]string{
		"":                        " tls=false login=false",
		"9308":                    "127.0.0.1:9308 tls=false login=false",
		" localhost:9308 ":        "localhost:9308 tls=false login=false",
		"http://[::1]:9308/":      "[::1]:9308 tls=false login=false",
		":9308":                   ":9308 tls=false login=true",
		"HTTPS://kafka1:443":      "kafka1:443 tls=true login=true",
		"https://127.0.0.1:0":     "127.0.0.1:0 tls=true login=false",
		"localhost":               "such as 127.0.0.1:9308",
		"70000":                   "from 0 to 65535",
		"SSL://localhost:9308":    "https://HOST:PORT",
		"http://localhost:1/path": "https://HOST:PORT",
	} {
		s, _, err := NewServer(Layer{Values: map[string]string{httpListener: text}})
		got := fmt.Sprintf("%s tls=%t login=%t", s.HTTP.Address, s.HTTP.TLS, s.HTTP.LoginReason != "")
		if err != nil && !strings.Contains(err.Error(), want) || err == nil && got != want {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestHTTPSettingsAreChecked(t *testing.T) {
	const store = "ssl.keystore.location"
	for _, c := range []struct {
		settings map[string]string
		want     string
	}{
		{map[string]string{httpListener: "https://:1", store: "a", "listener.name.http." + store: "b"}, "[] <nil>"},
		{map[string]string{httpListener: "1", "listener.name.http." + store: "b"}, "does not start with https://"},
		{map[string]string{httpListener: "1", httpHosts: "kafka.example.com:443"}, "without a scheme, a port"},
		{map[string]string{
			httpListener: "https://:1", "listeners": "HTTP://:2", "listener.security.protocol.map": "HTTP:SSL",
		}, "rename that one"},
	} {
		_, report, err := NewServer(Layer{Values: c.settings})
		if got := fmt.Sprint(report.Notes, err); !strings.Contains(got, c.want) {
			t.Errorf("%v: got %q, want %q", c.settings, got, c.want)
		}
	}
}
