package clientconfig

import (
	"crypto/x509"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"gregor/broker"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/internal/protocol/mirrorapi"
)

const (
	withIAM = "sasl.mechanism = AWS_MSK_IAM\nsasl.client.callback.handler.class = " + iamPackage +
		"IAMClientCallbackHandler\nsasl.jaas.config = " + iamPackage + "IAMLoginModule required"
	withProvider = "sasl.mechanism=OAUTHBEARER\n" + endpointKey + "=https://127.0.0.1/token\n"
	bearerLogin  = "sasl.jaas.config=" + bearerPackage + "OAuthBearerLoginModule required "
)

func readSource(t *testing.T, settings string) (*mirrorapi.Source, error) {
	c, err := Read(clitest.WriteFile(t, settings), environment(map[string]string{
		"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "HIDDEN", "AWS_SESSION_TOKEN": "token",
	}))
	if err != nil {
		return nil, err
	}
	return c.MirrorSource(nil)
}

func TestMirrorLogins(t *testing.T) {
	password := mirrorapi.Source{Mechanism: "PLAIN", User: "KEY", Password: `a+/"b`}
	provider := mirrorapi.Source{Mechanism: "OAUTHBEARER", OAuth: &mirrorapi.OAuth{
		URL: "https://127.0.0.1/token", ClientID: "a", ClientSecret: "b", Scope: "c", TLS: map[string]string{},
		Extensions: map[string]string{"logicalCluster": "lkc-1", "identityPoolId": "pool-2"},
	}}
	for settings, want := range map[string]mirrorapi.Source{
		"sasl.mechanism=PLAIN\n" + login + `username='KEY' password='a+/"b';
client.dns.lookup=use_all_dns_ips
session.timeout.ms=45000
acks=all
basic.auth.credentials.source=USER_INFO
basic.auth.user.info=a:b`: password,
		"sasl.mechanisms=PLAIN\nsasl.username=KEY\nsasl.password=a+/\"b ": password,
		"sasl.mechanism=scram-sha-256\nsasl.jaas.config=" + securityPackage +
			"scram.ScramLoginModule required \\\n  username=\"a\" \\\n  password=\"b\" tokenauth=true;": {
			Mechanism: "SCRAM-SHA-256", User: "a", Password: "b", TokenAuth: true,
		},
		withIAM + ";": {Mechanism: iamMechanism, AWS: &mirrorapi.AWS{AccessKey: "id", SecretKey: "HIDDEN", SessionToken: "token"}},
		withIAM + ` awsBrokerCredentials="true";`: {Mechanism: iamMechanism, BrokerAWS: true},
		withIAM + ` awsAccessKeyId="a" awsSecretAccessKey="b";`: {
			Mechanism: iamMechanism, AWS: &mirrorapi.AWS{AccessKey: "a", SecretKey: "b"},
		},
		withProvider + bearerLogin + "clientId='a' clientSecret='b' scope='c' extension_logicalCluster='lkc-1' " +
			"extension_identityPoolId='pool-2';": provider,
		withProvider + `sasl.oauthbearer.method=oidc
sasl.oauthbearer.client.id=a
sasl.oauthbearer.client.secret=b
sasl.oauthbearer.scope=c
sasl.oauthbearer.extensions=logicalCluster=lkc-1,identityPoolId=pool-2`: provider,
	} {
		want.Protocol, want.TLS, settings = "SASL_SSL", map[string]string{}, "security.protocol=SASL_SSL\n"+settings
		for _, saved := range []string{settings, "\ufeff" + strings.ReplaceAll(settings, "\n", "\r\n")} {
			if got, err := readSource(t, saved); !reflect.DeepEqual(got, &want) {
				t.Errorf("%q: got %+v, %v", saved, got, err)
			}
		}
	}
}

func TestMirrorRefusals(t *testing.T) {
	for _, tc := range [][2]string{
		{withIAM + ` awsProfileName="prod";`, "awsProfileName is not supported"},
		{withIAM + ` awsRoleArn="arn";`, "awsRoleArn is not supported"},
		{withIAM + ` awsAccessKeyId="a";`, "a key is missing"},
		{withProvider + handlerKey + "=" + iamPackage + "IAMOAuthBearerLoginCallbackHandler", "set sasl.mechanism=AWS_MSK_IAM"},
		{withProvider + bearerLogin + ";\n" + endpointKey + "=file:token", "cannot read this file"},
		{withProvider + bearerLogin + ";\n" + assertionFileKey + "=jwt", "cannot read this file"},
		{login + "username=a password=b;\nsasl.username=a\nsasl.password=HIDDEN", "cannot be combined"},
		{"ssl.ca.location=ca.pem", "no effect with security.protocol=SASL_PLAINTEXT"},
		{"ssl.key.location=-----BEGIN HIDDEN", "must be the path"},
	} {
		_, err := readSource(t, withSASL+tc[0])
		if got := fmt.Sprint(err); !strings.Contains(got, tc[1]) || strings.Contains(got, "HIDDEN") {
			t.Errorf("%q: got %q, want %q and no secret", tc[0], got, tc[1])
		}
	}
}

func TestMirrorStoresBecomeInline(t *testing.T) {
	ca := clitest.NewIdentity(t, "ca", nil)
	server, client := clitest.NewIdentity(t, "broker", ca), clitest.NewIdentity(t, "client", ca)
	trust, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{ca.Certificate}, "a")
	clitest.Check(t, err)
	keys, err := pkcs12.Modern.Encode(client.Key, client.Certificate, nil, "b")
	clitest.Check(t, err)
	named := func(key, content string) string { return key + "=" + clitest.WriteFile(t, content) + "\n" }
	java := named(trustStoreKey, string(trust)) + named("ssl.keystore.location", string(keys)) +
		"ssl.truststore.password=a\nssl.keystore.password=b\n"
	librdkafka := named(authorityFileKey, ca.CertificatePEM+ca.KeyPEM) + named(keyFileKey, client.KeyPEM) +
		named(certificateFileKey, client.CertificatePEM)
	for i, tc := range []struct{ host, settings, want string }{
		{"broker", java, "TLS 1.3"},
		{"broker", librdkafka, "TLS 1.3"},
		{"alias", java, "not alias"},
		{"alias", java + "ssl.endpoint.identification.algorithm=\nssl.enabled.protocols=TLSv1.2", "TLS 1.2"},
	} {
		source, err := readSource(t, withTLS+tc.settings)
		clitest.Check(t, err)
		for key, value := range source.TLS {
			if !slices.Contains(mirrorapi.TLSKeys(), key) || strings.Contains(value, ca.KeyPEM) {
				t.Errorf("case %d: %s must not be sent", i, key)
			}
		}
		config, err := broker.ClientTLS(source.TLS)
		clitest.Check(t, err)
		config.ServerName = tc.host
		if got := handshake(t, config, server); !strings.Contains(got, tc.want) {
			t.Errorf("case %d: got %q, want %q", i, got, tc.want)
		}
	}
}
