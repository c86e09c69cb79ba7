package main

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/cmd/gregor/internal/clitest"
)

func TestConfigCheck(t *testing.T) {
	sh := newShell(t)
	sh.write("good", "\ufeffnum.partitions=3\r\nnum.io.threads=8")
	sh.expect(0, "config check --strict good", "is valid")
	sh.write("typo", "num.partitons=3")
	sh.expect(0, "config check typo", "num.partitions")
	sh.expect(1, "config check typo --strict", "0 errors and 1 warning")
	sh.expect(1, "config check missing", "1 error")
	sh.write("empty", "")
	sh.expect(1, "config check empty --strict", "the file has no settings")

	sh.write("wrong", "num.partitions=0\nnode.id=x")
	if errors := checkErrors(t, nil, "config", "check", "wrong"); len(errors) != 2 ||
		!strings.Contains(strings.Join(errors, ""), "line 2") {
		t.Errorf("want two errors with their lines, got %q", errors)
	}
	sh.expect(1, "config check wrong --format json", `"valid":false`)
	sh.expect(0, "config check wrong --set num.partitions=1 --set node.id=1", "is valid")
}

// checkErrors runs a check and returns its errors, which must agree with its exit code.
func checkErrors(t *testing.T, environ []string, args ...string) []string {
	t.Helper()
	var out, log bytes.Buffer
	code := run(append(args, "--format", "json"), streams{out: &out, err: &log, environ: environ})
	var report struct{ Errors []string }
	if err := json.Unmarshal(out.Bytes(), &report); err != nil || (code == 0) != (len(report.Errors) == 0) {
		t.Fatalf("%s: exit code %d with %s%s", args, code, &out, &log)
	}
	return report.Errors
}

// startError starts a broker as serve does, and stops it again.
func startError(t *testing.T, environ []string, file string) error {
	layers, err := (&options{file: file}).layers(environ, slog.New(slog.DiscardHandler))
	clitest.Check(t, err)
	b, err := broker.New(broker.Config{Layers: layers})
	if err == nil {
		if err = b.Start(t.Context()); err == nil {
			clitest.Check(t, b.Shutdown(context.Background()))
		}
	}
	return err
}

func TestChecksAgreeWithServe(t *testing.T) {
	sh := newShell(t)
	sh.expect(0, "security init secure")
	sh.write("broken.conf", "KafkaServer {")
	sh.write("keys.json", `{"keys":[]}`)
	dir, err := os.Getwd()
	clitest.Check(t, err)
	const (
		tls    = "listeners=SSL://localhost:0 inter.broker.listener.name=SSL ssl.keystore.location=secure/broker.pem "
		sasl   = "listeners=SASL_PLAINTEXT://127.0.0.1:0 inter.broker.listener.name=SASL_PLAINTEXT sasl.enabled.mechanisms="
		bearer = sasl + "OAUTHBEARER sasl.oauthbearer.expected.issuer=i sasl.oauthbearer.expected.audience=a " +
			"sasl.oauthbearer.jwks.endpoint.url="
	)
	cases := map[string]struct{ settings, variable string }{ // by a part of the error
		"":                  {tls + "ssl.client.auth=required ssl.truststore.location=secure/ca.pem", ""},
		"num.partitions":    {"", "GREGOR_NUM_PARTITIONS=0"},
		"broken.conf:1":     {"gregor.apply.file=broken.conf", ""},
		"together with":     {"listeners=PLAINTEXT://127.0.0.1:1 gregor.cluster=127.0.0.1:1 zookeeper.connect=127.0.0.1:1", ""},
		"gregor.http":       {sasl + "SCRAM-SHA-256 gregor.http.listener=0.0.0.0:0", ""},
		"no private key":    {tls + "ssl.keystore.location=secure/ca.pem", ""},
		"needs a trust":     {tls + "ssl.client.auth=required", ""},
		"GSSAPI":            {sasl + "GSSAPI", ""},
		"broken.conf":       {sasl + "PLAIN", "KAFKA_OPTS=-Djava.security.auth.login.config=broken.conf"},
		"no signature key":  {bearer + "file:" + dir + "/keys.json", ""},
		"missing.jks":       {bearer + "https://127.0.0.1:1/keys", "KAFKA_OPTS=-Djavax.net.ssl.trustStore=missing.jks"},
		"zookeeper.ssl.tru": {"listeners=PLAINTEXT://127.0.0.1:0 zookeeper.connect=127.0.0.1:1 zookeeper.ssl.client.enable=true zookeeper.ssl.truststore.location=keys.json", ""},
	}
	for _, want := range slices.Sorted(maps.Keys(cases)) {
		c := cases[want]
		sh.write("file", "listeners=PLAINTEXT://127.0.0.1:0\nlog.dirs="+t.TempDir()+"\n"+strings.ReplaceAll(c.settings, " ", "\n"))
		environ := []string{c.variable}
		checked := map[string][]string{"config": checkErrors(t, environ, "config", "check", "file")}
		if want != "together with" { // this check would go on to ZooKeeper
			checked["security"] = checkErrors(t, environ, "security", "check", "file")
		}
		refusal := startError(t, environ, "file")
		if (refusal == nil) != (want == "") || refusal != nil && !strings.Contains(refusal.Error(), want) {
			t.Errorf("%v: the start gives %v, want %q", c, refusal, want)
		}
		for name, errors := range checked {
			if (len(errors) == 0) != (refusal == nil) || !strings.Contains(strings.Join(errors, "\n"), want) {
				t.Errorf("%v: %s check gives %q, and the start %v", c, name, errors, refusal)
			}
		}
	}
	sh.write("file", strings.ReplaceAll(bearer+"https://127.0.0.1:1/keys", " ", "\n"))
	sh.expect(0, "config check file", "is valid") // it does not ask the provider
}

func TestSecurityRenewReadsWhatServeReads(t *testing.T) {
	sh := newShell(t)
	sh.expect(0, "security init secure")
	for _, name := range []string{"secure/ca-key.pem", "secure/ca.pem", "secure/broker.pem"} {
		sh.write(name, "\xff\xfe"+strings.Join(strings.Split(sh.read(name), ""), "\x00")+"\x00") // UTF-16
	}
	sh.expect(0, "config check secure/server.properties")
	sh.expect(0, "security init secure", "kept secure/ca.pem")
	sh.expect(0, "security renew secure", "renewed")
}

// crypto/tls parses the certificates of peers with x509.ParseCertificate.
func TestPeersMayHaveNegativeSerialNumbers(t *testing.T) {
	sh := newShell(t)
	sh.expect(0, "security init secure")
	c, err := broker.ClientTLS(map[string]string{"ssl.keystore.location": "secure/broker.pem"})
	clitest.Check(t, err)
	leaf := c.Certificates[0].Leaf
	der := bytes.Clone(leaf.Raw)
	const versionAndTag = "\xa0\x03\x02\x01\x02\x02"
	der[bytes.Index(der, []byte(versionAndTag))+len(versionAndTag)+1] = 0x80
	if negative, err := x509.ParseCertificate(der); err != nil || negative.SerialNumber.Sign() >= 0 {
		t.Errorf("a negative serial number is not read: %v", err)
	}
}
