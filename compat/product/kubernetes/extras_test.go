package kubernetes

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
)

const extras = secure + `
passwordEncoder: {secretName: extra}
extraEnv: [{name: SHOP_PASSWORD, value: password-of-the-shop}]
extraVolumes: [{name: extra, secret: {secretName: extra}}]
extraVolumeMounts: [{name: extra, mountPath: /etc/extra}]
state:
  topics: [{name: orders, partitions: 2, config: {retention.ms: 604800000}}]
  users: [{name: shop, password-env: SHOP_PASSWORD}]
  acls: [{user: shop, topic: orders, producer: true}]
`

func TestExtrasReachThePod(t *testing.T) {
	t.Parallel()
	out := mustRender(t, extras+"config: {ssl.truststore.location: /etc/extra/ca.pem}")
	for _, want := range []string{
		"- name: SHOP_PASSWORD", "secretName: extra", "mountPath: /etc/extra", "mountPath: /etc/gregor/encoder",
		"password.encoder.secret=${dir:/etc/gregor/encoder:", "--apply, /etc/gregor/pod/state.yaml", "name: orders",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the manifests lack %s", want)
		}
	}
	if strings.Contains(out, "ssl.truststore.location=/etc/gregor") {
		t.Error("the trust store of config does not replace the chart's")
	}
}

func TestAllNamesOfTheServicesAreAllowed(t *testing.T) {
	t.Parallel()
	out := mustRender(t, secure+"console: {enabled: true}")
	list := regexp.MustCompile(`gregor.http.allowed.hosts=(.*)`).FindStringSubmatch(out)[1]
	hosts := strings.Split(strings.ReplaceAll(list, "${env:POD_NAMESPACE}", "ns"), ",")
	for _, name := range []string{"gregor", "gregor-0.gregor", "gregor-console", "gregor-registry"} {
		for _, suffix := range []string{"", ".ns", ".ns.svc", ".ns.svc.cluster.local"} {
			if !slices.Contains(hosts, name+suffix) {
				t.Errorf("%s is not allowed", name+suffix)
			}
		}
	}
}

// The TLS Secret has no ca.crt, like one from "kubectl create secret tls".
func TestDeclaredStateAndMirrorLogin(t *testing.T) {
	if long.Only(t); !isolate(t) {
		return
	}
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	source := bridge + ":9092"
	harness.Start(t, harness.Config{Listen: "SASL_PLAINTEXT://" + source, Set: []string{
		"sasl.enabled.mechanisms=PLAIN", "listener.name.sasl_plaintext.plain.sasl.jaas.config=" + module + `user_copy="pw";`,
	}})
	login := "bootstrap.servers=" + source + "\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n" +
		"sasl.jaas.config=" + module + `username="copy" password="pw";`

	c := startCluster(t)
	c.applySecrets("first")
	id := issue(t, c.ca, "alone", service, "*."+service)
	must(t, c.call("DELETE", core("secrets/tls"), "", nil))
	c.apply(core("secrets/tls"), fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {name: tls},
  stringData: {tls.crt: %q, tls.key: %q}}`, id.certText, id.keyText))
	c.apply(core("secrets/extra"), fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {name: extra},
  stringData: {encoder-secret: secret-of-the-encoder, source.properties: %q}}`, login))

	values := extras + "minReadySeconds: 0"
	c.mustUpgrade(values)
	c.awaitRollout("the installation", 3)
	c.gregor("topic describe orders")
	c.gregor("mirror create old --source /etc/extra/source.properties --topics old.*")

	c.mustUpgrade(strings.Replace(values, "topics: [", "topics: [{name: prices}, ", 1))
	c.awaitRollout("a rollout with another topic", 6)
	c.gregor("topic describe prices")
}
