package clientconfig

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"gregor/cmd/gregor/internal/clitest"
)

const (
	withTLS   = "security.protocol=SSL\n"
	withSASL  = "security.protocol=sasl_plaintext\n"
	withPlain = withSASL + "sasl.mechanism=PLAIN\n"
	login     = "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
)

func environment(variables map[string]string) func(string) string {
	return func(name string) string { return variables[name] }
}

func readWithOptions(path, javaOptions string) (Config, error) {
	return Read(path, environment(map[string]string{"KAFKA_OPTS": javaOptions}))
}

func TestRefusals(t *testing.T) {
	for _, tc := range [][2]string{
		{"# nothing", "has no settings"},
		{"security.protocol=TLS", "line 1: security.protocol: must be"},
		{"secuirty.protocol=SSL", "set security.protocol=SSL"},
		{"producer.security.protocol=SASL_SSL", "set security.protocol=SASL_SSL"},
		{login + "username=a password=SECRET;", "no effect with security.protocol=PLAINTEXT"},
		{withPlain + "ssl.truststore.location=ca.pem", "no effect with security.protocol=SASL_PLAINTEXT"},
		{withTLS + "sls.truststore.location=ca.pem", "did you mean ssl.truststore.location?"},
		{withTLS + "ssl.engine.factory.class=Custom", "not supported"},
		{withTLS + "ssl.keystore.type=PKCS11", "must be JKS"},
		{withTLS + "ssl.truststore.password=SECRET", "set ssl.truststore.location"},
		{withTLS + "ssl.truststore.location=missing.jks", "missing.jks"},
		{withTLS + "ssl.truststore.certificates=SECRET", "no certificate found"},
		{withTLS + "ssl.keystore.location=-----BEGIN SECRET", "belongs in ssl.keystore.key"},
		{withTLS + "ssl.keystore.location=a\nssl.keystore.key=SECRET", "cannot be combined"},
		{withTLS + `ssl.key.password=\uSECRET`, "line 2: value of ssl.key.password: malformed"},
		{withTLS + "config.providers=env\nssl.key.password=${env:SECRET}", "config providers"},
		{withTLS + "ssl.enabled.protocols=TLSv1.1", "must include"},
		{withTLS + "ssl.cipher.suites=TLS_RSA_WITH_RC4_128_SHA", "none is supported"},
		{withTLS + "ssl.endpoint.identification.algorithm=none", "must be https"},
		{withSASL, "GSSAPI"},
		{withPlain + "sasl.password=SECRET", "needs sasl.username"},
		{withPlain + login + `username=a password="SECRET;`, "must have the form"},
		{withPlain + login + "username=a\npassword=SECRET;", "must have the form"},
		{withPlain + login + "username=a\u00a0password=SECRET;", "has a no-break space"},
		{withPlain + login + "username=“a” password=“SECRET”;", "has typographic quotes"},
		{withPlain + login + "password=SECRET;", "are required"},
		{withPlain + "sasl.jaas.config=a.Custom required password=SECRET;", "login module is not supported"},
	} {
		_, err := readWithOptions(clitest.WriteFile(t, tc[0]), "")
		if got := fmt.Sprint(err); !strings.Contains(got, tc[1]) || strings.Contains(got, "SECR") {
			t.Errorf("%q: got %q, want %q and no secret", tc[0], got, tc[1])
		}
	}
}

func TestSASL(t *testing.T) {
	const rest = "\nacks=all\ngroup.protocol=consumer\nsasl.kerberos.service.name=kafka\n" +
		login + "\\\r\n" + `  username = 'app' /* note */ password="a \\"b;//\\101\\t";`
	for mechanism, want := range map[string]string{
		"PLAIN": "\x00app\x00a \"b;//A\t", "SCRAM-SHA-256": "n,,n=app,r=", "SCRAM-SHA-512": "n,,n=app,r=",
	} {
		c, err := readWithOptions(clitest.WriteFile(t, withSASL+"sasl.mechanism="+mechanism+rest), "")
		clitest.Check(t, err)
		_, first, err := c.SASL.Authenticate(t.Context(), "broker")
		if err != nil || c.SASL.Name() != mechanism || !strings.HasPrefix(string(first), want) {
			t.Errorf("%s: got %s with %q, %v, want %q", mechanism, c.SASL.Name(), first, err, want)
		}
	}
}

func TestHandshake(t *testing.T) {
	ca := clitest.NewIdentity(t, "ca", nil)
	broker, client := clitest.NewIdentity(t, "broker", ca), clitest.NewIdentity(t, "client", ca)
	inline := strings.NewReplacer("\n", " \\\n").Replace
	store, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{ca.Certificate}, "secret")
	clitest.Check(t, err)
	base := withTLS + "ssl.keystore.key=" + inline(client.KeyPEM) +
		"\nssl.keystore.certificate.chain=" + inline(client.CertificatePEM) + "\n"
	trust := "ssl.truststore.password=secret\nssl.truststore.location=" + clitest.WriteFile(t, string(store)) + "\n"
	distrust := "ssl.truststore.certificates=" + inline(client.CertificatePEM) + "\n"
	const anyHost = "ssl.endpoint.identification.algorithm=\n"
	const oldSuite = "ssl.cipher.suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"
	for i, tc := range []struct{ host, settings, want string }{
		{"broker", trust, "TLS 1.3"},
		{"alias", trust, "not alias"},
		{"alias", trust + anyHost, "TLS 1.3"},
		{"broker", distrust, "unknown authority"},
		{"broker", distrust + anyHost, "unknown authority"},
		{"broker", distrust + anyHost + oldSuite, "unknown authority"},
		{"broker", trust + oldSuite, "TLS 1.2"},
		{"broker", trust + "ssl.enabled.protocols=TLSv1.2,TLSv1.1", "TLS 1.2"},
		{"broker", trust + "ssl.cipher.suites=TLS_AES_256_GCM_SHA384", "the broker chose"},
	} {
		c, err := readWithOptions(clitest.WriteFile(t, base+tc.settings), "")
		clitest.Check(t, err)
		c.TLS.ServerName = tc.host
		if got := handshake(t, c.TLS, broker); !strings.Contains(got, tc.want) {
			t.Errorf("case %d: got %q, want %q", i, got, tc.want)
		}
	}
}

// handshake connects to a server that demands a certificate, and returns the TLS version or the error.
func handshake(t *testing.T, client *tls.Config, server *clitest.Identity) string {
	listener := tls.NewListener(clitest.Listen(t), &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{server.Certificate.Raw}, PrivateKey: server.Key}},
		ClientAuth:   tls.RequireAnyClientCert,
	})
	served := make(chan error, 1)
	go func() {
		conn, err := listener.Accept()
		if err == nil {
			defer conn.Close()
			err = conn.(*tls.Conn).Handshake()
		}
		served <- err
	}()
	conn, err := tls.Dial("tcp", listener.Addr().String(), client)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	clitest.Check(t, <-served)
	return tls.VersionName(conn.ConnectionState().Version)
}
