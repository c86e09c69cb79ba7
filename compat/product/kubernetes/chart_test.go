package kubernetes

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gregor/compat/deps"
	"gregor/compat/harness"
)

var update = flag.Bool("update", false, "write the rendered manifests again")

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// packaged returns the path of the chart or of a manifest.
func packaged(t *testing.T, name string) string {
	return filepath.Join(harness.CompatDir(t), "..", "cmd", "gregor", "packaging", "kubernetes", name)
}

// helm runs helm on the chart with the values in a YAML text.
func helm(t *testing.T, kubeconfig, values string, args ...string) (string, error) {
	t.Helper()
	return runHelm(t, kubeconfig, values, append(args, packaged(t, "chart"), "--values", "-")...)
}

// runHelm never lets helm see the user's own clusters or settings.
func runHelm(t *testing.T, kubeconfig, input string, args ...string) (string, error) {
	t.Helper()
	path, err := deps.Helm(t.Context())
	must(t, err)
	cmd := exec.CommandContext(t.Context(), path, args...)
	cmd.Env, cmd.Stdin = []string{"HOME=" + t.TempDir(), "KUBECONFIG=" + kubeconfig}, strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// render uses no cluster.
func render(t *testing.T, values string) (string, error) {
	t.Helper()
	return helm(t, filepath.Join(t.TempDir(), "none"), values, "template", "gregor")
}

func mustRender(t *testing.T, values string) string {
	t.Helper()
	out, err := render(t, values)
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return regexp.MustCompile(`\n\n+`).ReplaceAllString(out, "\n") // versions of helm differ in empty lines
}

func TestManifestsMatchTheChart(t *testing.T) {
	t.Parallel()
	for name, replicas := range map[string]int{"one-node.yaml": 1, "three-nodes.yaml": 3} {
		want := fmt.Sprintf("# Generated from the chart with replicas=%d; see docs/operations/kubernetes.md.\n", replicas) +
			mustRender(t, fmt.Sprint("replicas: ", replicas))
		if *update {
			must(t, os.WriteFile(packaged(t, name), []byte(want), 0o644))
		}
		if got, err := os.ReadFile(packaged(t, name)); string(got) != want {
			t.Errorf("%s differs from the chart (%v); run this test with -update", name, err)
		}
	}
}

func TestImageHasTheVersionOfTheSource(t *testing.T) {
	source, err := os.ReadFile(packaged(t, "../../version.go"))
	must(t, err)
	manifest, err := os.ReadFile(packaged(t, "one-node.yaml"))
	must(t, err)
	version := regexp.MustCompile(`const version = "(.*)"`).FindSubmatch(source)[1]
	if !strings.Contains(string(manifest), fmt.Sprintf(`image: "gregor:%s"`, version)) {
		t.Errorf("set appVersion in Chart.yaml to %s, and write the manifests again", version)
	}
}

const secure = "tls: {secretName: tls}\nauth: {secretName: passwords}\n"

func TestWrongValuesNameTheFix(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"replicas: 2":                              "use 1, or 3 or more",
		"extraVolumes: [{name: tls}]":              "choose another",
		"drill: true":                              "set replicas=1",
		"stopped: [3]":                             "the numbers 0 to 2",
		"fullnameOverride: Kafka":                  "begins with a letter",
		"replica: 3":                               "replica",
		"storage: {size: 10GB}":                    "size",
		"auth: {secretName: a}":                    "set tls.secretName",
		"registry: {enabled: true}":                "the registry needs TLS and a login",
		"console: {enabled: true}":                 "needs TLS and a login",
		"external: {enabled: true, host: 'k{n}'}":  "external.allowUnauthenticated",
		"config: {log.dirs: /tmp}":                 "which the chart decides",
		"config: {num: {partitions: 3}}":           "write each key with its dots",
		"config: {log.roll.ms: 92233720368547758}": "put it in quotes",

		secure + "external: {enabled: true}":                          "external.host is empty",
		secure + "external: {enabled: true, host: k}":                 "put {n} into it",
		secure + "external: {enabled: true, host: k, type: NodePort}": "not a node port",
	} {
		if out, err := render(t, values); err == nil || !strings.Contains(out, want) {
			t.Errorf("%q: want an error with %q, got %v: %.300s", values, want, err, out)
		}
	}
}

func TestValuesReachTheSettings(t *testing.T) {
	t.Parallel()
	out := mustRender(t, secure+`
external: {enabled: true, type: NodePort, host: nodes.example.test, port: 30094}
config: {log.retention.ms: 604800000, log.cleaner.min.cleanable.ratio: 0.25, delete.topic.enable: false, super.users: "User:ops"}`)
	for _, line := range []string{
		"log.retention.ms=604800000", "log.cleaner.min.cleanable.ratio=0.25", "delete.topic.enable=false",
		"super.users=User:admin;User:broker;User:ops", "EXTERNAL://nodes.example.test:30096", "nodePort: 30096",
	} {
		if !strings.Contains(out, line+"\n") {
			t.Errorf("no line ends with %s", line)
		}
	}
}

func TestRemoteStore(t *testing.T) {
	t.Parallel()
	const url = "s3://tier/a?region=r&credentials.file=/etc/gregor/remote/credentials"
	out := mustRender(t, "remote: {secretName: s3}\nserviceAccountName: kafka\nconfig: {gregor.remote.url: '"+url+"'}")
	for _, want := range []string{
		"gregor.remote.url=" + url, "mountPath: /etc/gregor/remote", `secretName: "s3"`, `serviceAccountName: "kafka"`,
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the manifests lack %s", want)
		}
	}
}

func TestConsoleWithoutTLS(t *testing.T) {
	t.Parallel()
	for values, key := range map[string]string{
		"console: {enabled: true, allowUnauthenticated: true}":                                "allow.anonymous",
		secure + "console: {enabled: true, allowUnauthenticated: true, behindTLSProxy: true}": "behind.tls.proxy",
	} {
		want := `gregor.http.listener=http://:9308\s+gregor.http.` + key + `=true\s+gregor.http.read`
		if out := mustRender(t, values); !regexp.MustCompile(want).MatchString(out) || strings.Contains(out, "appProtocol: https") {
			t.Errorf("%q: want HTTP with gregor.http.%s alone", values, key)
		}
	}
}

func TestRegistryFollowsTheConsole(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		secure:                              "",
		secure + "console: {enabled: true}": "https",
		secure + "console: {enabled: true, readOnly: true}":             "",
		secure + "console: {enabled: true}\nregistry: {enabled: false}": "",
		secure + "console: {enabled: true}\nregistry: null":             "",
		secure + "registry: {enabled: true}":                            "https",
		"console: {enabled: true, allowUnauthenticated: true}":          "http",
	} {
		out := mustRender(t, values)
		for _, text := range []string{"gregor.registry.listener=" + want, "name: gregor-registry", "containerPort: 8081"} {
			if strings.Contains(out, text) != (want != "") {
				t.Errorf("%q: the registry's scheme should be %q, but %q says otherwise", values, want, text)
			}
		}
		if strings.Contains(out, "allow.anonymous") != (want == "http") {
			t.Errorf("%q: anonymous access does not follow allowUnauthenticated", values)
		}
	}
}

func TestSettingsRestartThePodsAndScalingDoesNot(t *testing.T) {
	t.Parallel()
	podTemplate := func(values string) string {
		_, template, _ := strings.Cut(mustRender(t, values), "\n  template:\n")
		return template
	}
	three := podTemplate("replicas: 3")
	if podTemplate("replicas: 5") != three {
		t.Error("scaling changes the pods")
	}
	if podTemplate("state: {topics: [{name: a}]}") == podTemplate("state: {topics: [{name: b}]}") {
		t.Error("a new topic does not change the pods")
	}
	if podTemplate("config: {num.partitions: 2}") == three {
		t.Error("a new setting does not change the pods")
	}
}
