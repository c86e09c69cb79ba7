package config

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOnlySecretsFollowTheirFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secrets")
	write := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("a=1\nb=1")
	a, b := "${file:"+path+":a}", "${file:"+path+":b}"
	static, _, err := NewServer(Layer{Values: map[string]string{"ssl.key.password": "literal"}}, Layer{Values: map[string]string{
		"config.providers": "file", "config.providers.file.class": fileProvider, "ssl.truststore.password": b,
		"ssl.keystore.password": a, "ssl.key.password": a, "log.retention.ms": a, "password.encoder.secret": a,
		"rsm.config.storage.aws.secret.access.key": a,
	}})
	if err != nil {
		t.Fatal(err)
	}
	s, _, _ := NewServer(Layer{Source: SourceDynamicBroker, Values: map[string]string{"max.connections": "7"}}, static.Static())
	if same, err := s.RereadSecrets(); same != s || err != nil {
		t.Errorf("an unchanged file gives another configuration, or %v", err)
	}
	write("a=2")
	s, err = s.RereadSecrets()
	if dynamic := s.Lookup("", "", "max.connections").Value; err == nil || dynamic != "7" {
		t.Errorf("got the error %v for a missing key, and the dynamic value %s", err, dynamic)
	}
	for key, want := range map[string]string{
		"ssl.keystore.password": "2", "rsm.config.storage.aws.secret.access.key": "2", "ssl.truststore.password": "1",
		"ssl.key.password": "literal", "log.retention.ms": "1", "password.encoder.secret": "1",
	} {
		if got := s.Static().Values[key]; got != want {
			t.Errorf("%s=%s, want %s", key, got, want)
		}
	}
}
