package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestLookupPrefersTheLongestPrefix(t *testing.T) {
	const key = "connections.max.reauth.ms"
	s, _, err := NewServer(
		Layer{Source: SourceDynamicBroker, Origin: "stored", Values: map[string]string{"listener.name.b." + key: "5"}},
		Layer{Origin: "file", Values: map[string]string{
			key: "1", "listener.name.a." + key: " 2 ", "listener.name.a.plain." + key: "3",
			"listener.name.b." + key: "4", "listener.name.LOUD." + key: "6",
		}})
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		listener, mechanism string
		want                Setting
	}{
		{"", "", Setting{key, "1", ScopeBroker, "file", false}},
		{"C", "PLAIN", Setting{key, "1", ScopeBroker, "file", false}},
		{"A", "SCRAM-SHA-256", Setting{"listener.name.a." + key, "2", ScopeListener, "file", false}},
		{"A", "PLAIN", Setting{"listener.name.a.plain." + key, "3", ScopeMechanism, "file", false}},
		{"B", "", Setting{"listener.name.b." + key, "5", ScopeListener, "stored", true}},
		{"LOUD", "", Setting{"listener.name.LOUD." + key, "6", ScopeListener, "file", false}},
	} {
		if got := s.Lookup(tc.listener, tc.mechanism, key); got != tc.want {
			t.Errorf("listener %q, mechanism %q: got %+v, want %+v", tc.listener, tc.mechanism, got, tc.want)
		}
	}
	if got := s.Lookup("A", "", "sasl.server.max.receive.size"); got.Given() || got.Int() != 524288 {
		t.Errorf("got %+v, want the default", got)
	}
}

func TestSettingErrorHidesSecrets(t *testing.T) {
	err := Setting{Key: "listener.name.a.plain.sasl.jaas.config", Value: "hunter2"}.Errorf("is wrong")
	if strings.Contains(err.Error(), "hunter2") {
		t.Errorf("the error shows the secret: %v", err)
	}
}

// The broker builds its configuration again from the static layer whenever dynamic settings are applied.
func TestOriginSurvivesRebuilding(t *testing.T) {
	const key = "ssl.keystore.location"
	s, _, err := NewServer(Layer{Origin: "server.properties", Values: map[string]string{key: "a.jks"}, Lines: map[string]int{key: 7}})
	for range 2 {
		if err != nil {
			t.Fatal(err)
		}
		s, _, err = NewServer(s.Static())
	}
	if got := s.Lookup("", "", key).Origin; got != "server.properties line 7" {
		t.Errorf("the origin is %q", got)
	}
}

// Only the names of listeners and mechanisms have no case. Any other spelling is an unknown key, which may be set at
// run time without any check.
func TestLookupIgnoresUnknownSpellings(t *testing.T) {
	const key = "gregor.sasl.oauthbearer.allow.unsecured"
	upper := strings.ToUpper(key)
	for _, name := range []string{upper, "Listener.Name.a." + key, "listener.name.a." + upper} {
		s, _, err := NewServer(Layer{Source: SourceDynamicBroker, Values: map[string]string{name: "true"}})
		if got := s.Lookup("A", "PLAIN", key); got.Given() || err != nil {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func TestPrefixDoesNotMakeAWaiverDynamic(t *testing.T) {
	for name, want := range map[string]bool{
		"listener.name.a.gregor.sasl.oauthbearer.allow.unsecured":             true,
		"listener.name.a.oauthbearer.gregor.sasl.oauthbearer.allow.unsecured": true,
		"listener.name.a.oauthbearer.sasl.oauthbearer.jwks.endpoint.url":      false, // a new listener needs it
	} {
		if got := IsFixed(name); got != want {
			t.Errorf("IsFixed(%s) = %v", name, got)
		}
	}
}

func TestPrefixesThatNoLookupFinds(t *testing.T) {
	for setting, want := range map[string]string{
		"plain.ssl.client.auth=requested":               "listener.name.sasl_ssl.ssl.client.auth",
		"plain.sasl.server.max.receive.size=100":        "listener.name.sasl_ssl.sasl.server.max.receive.size",
		"oauth.sasl.oauthbearer.expected.issuer=a":      "OAUTH is not in sasl.enabled.mechanisms",
		"scram_sha_512.connections.max.reauth.ms=1000":  "SCRAM_SHA_512 is not in sasl.enabled.mechanisms",
		"scram-sha-512.connections.max.reauth.ms=1000":  "",
		"SCRAM-SHA-512.connections.max.reauth.ms=10000": "",
		"ssl.client.auth=required":                      "",
	} {
		_, report, err := fromFile(t, "listeners=SASL_SSL://:1\nsasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512\n"+
			"listener.name.sasl_ssl."+setting)
		if err != nil || (want == "") != (report.Notes == nil) || !strings.Contains(fmt.Sprint(report.Notes), want) {
			t.Errorf("%s: got %v, %v; want %q", setting, report.Notes, err, want)
		}
	}
}
