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
		tls + "listener.name.ssl.client.auth=required":                                 "write listener.name.ssl.ssl.client.auth,",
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

// What a listener does decides, and not which key has given it its address or its protocol.
func TestIntactProtectionIsAccepted(t *testing.T) {
	const (
		cluster  = "gregor.cluster=a:1,b:1,c:1\ngregor.cluster.address=a:1\n"
		required = "ssl.client.auth=required\n"
		mapped   = protocolMapKey + "=PLAINTEXT:SSL\n"
	)
	for _, text := range []string{
		mapped + required,
		cluster + mapped + required,
		"host.name=a\nport=1\n" + mapped + required,
		protocolMapKey + "=PLAINTEXT:SASL_SSL\n" + required + "listener.name.plaintext." + required,
		// The right spelling would change nothing.
		"listeners=SASL_SSL://:1\nssl.client.authentication=requested",
		"listeners=SSL://:1\nssl.client.auth=requested\nssl.client.auht=requested",
		"listeners=SASL_SSL://:1\nlistener.name.controller.ssl.client.auht=required",
		"listeners=SSL://:1,PLAINTEXT://:2\ninter.broker.listener.name=SSL\nsecurity.inter.broker.protocl=SSL",
		"zookeeper.set.acls=true\nzookeeper.ssl.client.enabled=true",
		// Nodes share a file, and only some of them have the second listener.
		"listeners=SITE1://:1\n" + protocolMapKey + "=SITE1:SASL_SSL,SITE2:SSL\nlistener.name.site2." + required,
	} {
		fromValidFile(t, text)
	}
	for text, want := range map[string]string{
		cluster + required: "listeners is not set",
		cluster + required + protocolMapKey + "=PLAINTEXT:PLAINTEXT,SSL:SSL":                               "listeners is not set",
		required + "gregor.http.listener=https://127.0.0.1:1":                                              "listeners is not set",
		cluster + mapped + "ssl.client.auht=required":                                                      "write ssl.client.auth,",
		cluster + mapped + "listener.name.ssl." + required:                                                 "write listener.name.plaintext.ssl",
		"listeners=SASL_SSL://:1\nlistener.name.sasl_ssl.ssl.client.auht=required":                         "write listener.name.sasl_ssl.ssl",
		"listeners=SSL://:1\nssl.client.auth=requested\nssl.client.auht=required":                          "write ssl.client.auth,",
		"listeners=SSL://:1\nssl.client.auht=requested":                                                    "write ssl.client.auth,",
		"listeners=SSL://:1,PLAINTEXT://:2\nsecurity.inter.broker.protocl=SSL":                             "write security.inter.broker",
		"listeners=SSL1://:1\n" + protocolMapKey + "=SSL1:SASL_SSL,SSL:SSL\nlistener.name.ssl." + required: "name.ssl1.ssl",
		"zookeeper.connect=a:1\nzookeeper.set.acls=true":                                                   "write zookeeper.set.acl,",
		"listeners=A://:1\n" + protocolMapKey + "=A:SSL,B:SSL\nlistener.name.b." + required:                "write listener.name.a.ssl",
	} {
		wantRejected(t, text, want)
	}
}

func TestDefaultListenerMustRequireTheCertificate(t *testing.T) {
	const mapped = protocolMapKey + "=PLAINTEXT:"
	for _, text := range []string{
		mapped + "SASL_SSL",
		mapped + "SASL_PLAINTEXT",
		mapped + "SSL\nlistener.name.plaintext.ssl.client.auth=requested",
	} {
		wantRejected(t, text+"\nssl.client.auth=required", "without a certificate")
	}
}

func TestMistypedClientAuthIsRefusedWithSASL(t *testing.T) {
	for _, text := range []string{protocolMapKey + "=PLAINTEXT:SASL_SSL", "listeners=SASL_SSL://:1"} {
		wantRejected(t, text+"\nssl.client.auht=required", "write ssl.client.auth,")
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
