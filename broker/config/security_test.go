package config

import (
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
