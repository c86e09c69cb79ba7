package config

import (
	"strings"
	"testing"
)

func TestIgnoredProtectionIsRefused(t *testing.T) {
	const tls = "listeners=SSL://:1\n"
	for text, want := range map[string]string{
		"authoriser.class.name=" + StandardAuthorizer:                                  "write authorizer.class.name,",
		"Authorizer_Class_Name=" + StandardAuthorizer:                                  "write authorizer.class.name,",
		"authorizer=" + StandardAuthorizer:                                             "write authorizer.class.name,",
		"authorizer.class=a.Custom":                                                    "write authorizer.class.name,",
		tls + "ssl.client.authentication=required":                                     "write ssl.client.auth,",
		"listeners=SASL_SSL://:1,SSL://:2\nlistener.name.tls.ssl.client.auth=required": "write listener.name.ssl.ssl.client.auth,",
		"listeners=SASL_SSL://:1\nlistener.name.sasl.ssl.ssl.client.auth=required":     "write listener.name.sasl_ssl.ssl",
		"listners=SASL_SSL://:1":                                                       "write listeners,",
		"gregor.require.authentification=true":                                         "write gregor.require.authentication,",
		tls + "ssl.client.auht=required":                                               "write ssl.client.auth,",
		tls + "listener.name.ssl.ssl.clientauth=required":                              "write listener.name.ssl.ssl.client.auth,",
		tls + "listeners.name.ssl.ssl.client.auth=required":                            "write listener.name.ssl.ssl.client.auth,",
		tls + "listener.name.external.ssl.client.auth=required":                        "write listener.name.ssl.ssl.client.auth,",
		tls + "gregor.ssl.crl.locaton=/a":                                              "write gregor.ssl.crl.location,",
		"ssl.client.auth=required":                                                     "listeners is not set",
		"allow.everyone.if.no.acl.found=false":                                         "there is no authorizer",
		"listeners=PLAINTEXT://:1\nlistener.security.protocol.mp=A:SSL,":               "write listener.security.protocol.map,",
	} {
		wantRejected(t, text, want)
	}
}

func TestHarmlessSecurityKeysAreAccepted(t *testing.T) {
	for _, text := range []string{
		authorizerClass + "=" + StandardAuthorizer + "\nauthoriser.class.name=x",
		authorizerClass + "=\nallow.everyone.if.no.acl.found=false",
		"allow.everyone.if.no.acl.found=true\nsuper.users=User:a",
		"listners=PLAINTEXT://:1",
		"listeners=SASL_SSL://:1\nlistener.name.retired.ssl.client.auth=required",
		"confluent.authorizer.access.rule.providers=ZK_ACL\nconfluent.metadata.server.listeners=https://:1",
		"listeners=PLAINTEXT://:1\nssl.client.auth=required\nlistener.name.ssl.ssl.client.auth=required",
		"listeners=SASL_SSL://:1\nssl.client.auth=required\nlistener.name.controller.ssl.client.auth=required",
		"listeners=SSL://:1\nssl.client.auth=required\nssl.client.auht=required\nlistener.name.old.ssl.client.auth=required",
		"listeners=SSL://:1\nlistener.name.ssl.ssl.client.auth=none\nlistener.name.later.ssl.client.auth=required",
	} {
		fromValidFile(t, text)
	}
}

func TestMistypedSecurityVariablesAreRefused(t *testing.T) {
	own, _ := Environment([]string{"GREGOR_AUTHORISER_CLASS_NAME=x"})
	kafka, _, _ := KafkaEnvironment([]string{"KAFKA_AUTHORIZER_CLASSNAME=x"})
	for _, layer := range []Layer{own, kafka} {
		if _, _, err := NewServer(layer); err == nil || !strings.Contains(err.Error(), "write "+authorizerClass) {
			t.Errorf("%s: got %v", layer.Origin, err)
		}
	}
	bitnami, _, _ := KafkaEnvironment([]string{"KAFKA_TLS_CLIENT_AUTH=requested", "KAFKA_LISTENERS=SSL://:1"})
	if _, _, err := NewServer(bitnami); err != nil {
		t.Error(err)
	}
}

func TestUnresolvedAuthorizerIsNoPlugin(t *testing.T) {
	_, _, err := fromFile(t, authorizerClass+"=${env:AUTHORIZER}")
	if err == nil || strings.Contains(err.Error(), allowUnsupported) {
		t.Errorf("got %v", err)
	}
}
