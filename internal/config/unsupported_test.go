package config

import "testing"

func TestUnsupportedSettings(t *testing.T) {
	for _, line := range []string{
		"authorizer.class.name=org.apache.ranger.authorization.kafka.authorizer.RangerKafkaAuthorizer",
		"principal.builder.class=example.Builder",
		"listener.name.plaintext.principal.builder.class=example.Builder",
		"ssl.engine.factory.class=example.Engine",
		"create.topic.policy.class.name=example.Policy",
		"alter.config.policy.class.name=example.Policy",
		"client.quota.callback.class=example.Quotas",
		"controller.quorum.voters=1@a:9093,2@b:9093",
		"controller.quorum.bootstrap.servers=a:9093,b:9093",
		"process.roles=broker",
	} {
		wantRejected(t, line, line+" (file line 1)", allowUnsupported+"=true")
		if _, report, err := fromFile(t, line+"\n"+allowUnsupported+"=true"); err != nil || len(report.Warnings) != 1 {
			t.Errorf("%s, allowed: got %v, %v; want one warning", line, report.Warnings, err)
		}
	}
	fromValidFile(t, `authorizer.class.name=
		principal.builder.class=org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder
		security.inter.broker.protocol=PLAINTEXT
		controller.quorum.voters=1@a:9093,
		process.roles=controller, broker`)
}
