package config

import (
	"fmt"
	"strings"
	"testing"
)

const clustered = "zookeeper.connect=a:1\n"

func TestBrokersNeverFallBackToPlaintext(t *testing.T) {
	const both, ssl = "listeners=PLAINTEXT://:1,SSL://:2\n", "security.inter.broker.protocol=SSL\n"
	for _, text := range []string{
		ssl,
		ssl + both + "inter.broker.listener.name=PLAINTEXT",
		ssl + both + "advertised.listeners=PLAINTEXT://a:1",
		ssl + "listeners=SSL://:2\nlistener.security.protocol.map=SSL:PLAINTEXT",
	} {
		wantRejected(t, clustered+text, "security.inter.broker.protocol=SSL", "is PLAINTEXT")
	}
	wantRejected(t, clustered+"security.inter.broker.protocol=TLS", "is not a security protocol")
	wantRejected(t, clustered+both+"control.plane.listener.name=SSL", "protect that one as well")
	if s, _, err := fromFile(t, clustered+both+ssl); err != nil || s.InterBrokerListener != "SSL" {
		t.Errorf("got %s, %v", s.InterBrokerListener, err)
	}
}

func TestAccessRulesInAnOpenZooKeeper(t *testing.T) {
	const authorizer = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n"
	for text, want := range map[string]bool{
		"":         false,
		authorizer: true,
		"listeners=SASL_SSL://:1\nsasl.enabled.mechanisms=SCRAM-SHA-512":   true,
		authorizer + "zookeeper.set.acl=true\ngregor.zookeeper.digest=a:b": false,
	} {
		_, report, err := fromFile(t, clustered+text)
		if got := strings.Contains(fmt.Sprint(report.Warnings), "zookeeper.set.acl"); got != want || err != nil {
			t.Errorf("%q: got %v, %v", text, report.Warnings, err)
		}
	}
}

func TestTLSSettingsWithoutATLSListener(t *testing.T) {
	for text, want := range map[string]int{
		"ssl.client.auth=required\nlisteners=PLAINTEXT://:1": 1,
		"listener.name.plaintext.ssl.client.auth=required":   1,
		"ssl.client.auth=required\nlisteners=SSL://:1":       0,
	} {
		if _, report, err := fromFile(t, text); len(report.Notes) != want || err != nil {
			t.Errorf("%q: got %v, %v", text, report.Notes, err)
		}
	}
}
