package link

import (
	"strings"
	"testing"
)

func TestPlainPasswordGoesOnlyToListedHosts(t *testing.T) {
	n := listen(t, nil, "listeners=PLAINTEXT://127.0.0.1:1,SASL_PLAINTEXT://127.0.0.1:2", "sasl.enabled.mechanisms=PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule "+
			`required username="node" password="secret" user_node="secret";`)
	loginFor := func(address string) error {
		_, err := n.config.Listeners.DialerOn("SASL_PLAINTEXT", address, "test").Security.SASL()
		return err
	}
	must(t, loginFor("b:9093"))
	if err := loginFor("stranger:9093"); err == nil || !strings.Contains(err.Error(), "gregor.cluster") {
		t.Errorf("for a host that is not listed: got %v", err)
	}
}
