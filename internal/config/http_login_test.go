package config

import (
	"strings"
	"testing"
)

func TestWhenTheConsoleNeedsALogin(t *testing.T) {
	const (
		open       = "listeners=PLAINTEXT://:9092 gregor.http.listener=:9308 "
		anonymous  = open + "gregor.http.allow.anonymous=true "
		proxy      = "gregor.http.behind.tls.proxy=true gregor.http.listener=9308 "
		authorizer = "authorizer.class.name=" + StandardAuthorizer
		narrow     = "listeners=PLAINTEXT://10.0.0.1:9092 "
	)
	for _, c := range []struct{ settings, reason string }{
		{open, "other machines can reach this address"},
		{anonymous, ""},
		{anonymous + authorizer, ""},
		{anonymous + "listeners=PLAINTEXT://:9092,SASL_PLAINTEXT://:9093", "authenticates"},
		{anonymous + "listeners=SSL://:9092 ssl.client.auth=required", "authenticates"},
		{anonymous + "listeners=PLAINTEXT://127.0.0.1:9092", "no Kafka listener"},
		{anonymous + narrow, "no Kafka listener"},
		{anonymous + narrow + "gregor.http.listener=10.0.0.1:9308", ""},
		{anonymous + "max.connections.per.ip=0 max.connections.per.ip.overrides=10.0.0.2:9", "keep some hosts away"},
		{anonymous + "max.connections.per.ip.overrides=10.0.0.2:0", "keep some hosts away"},
		{anonymous + "max.connections.per.ip.overrides=10.0.0.2:9", ""},
		{open + proxy, "other machines can reach this address"},
		{anonymous + proxy, ""},
		{anonymous + proxy + authorizer, "authorizer"},
		{anonymous + proxy + "listeners=PLAINTEXT://127.0.0.1:9092", "no Kafka listener"},
	} {
		layer, _ := Settings("test", strings.Fields(c.settings))
		s, _, err := NewServer(layer)
		if err != nil {
			t.Fatalf("%s: %v", c.settings, err)
		}
		if got := s.HTTP.LoginReason; !strings.Contains(got, c.reason) || (got == "") != (c.reason == "") {
			t.Errorf("%s: the reason for a login is %q, want %q", c.settings, got, c.reason)
		}
		if err := s.CheckHTTP(); (err == nil) != (c.reason == "" || strings.Contains(c.settings, proxy)) {
			t.Errorf("%s: without TLS: %v", c.settings, err)
		}
	}
}
