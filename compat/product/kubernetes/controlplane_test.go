package kubernetes

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/compat/deps"
	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

const (
	isolated     = "GREGOR_COMPAT_ISOLATED"
	apiServer    = "https://" + bridge + ":6443" // in the test's own network namespace
	token        = "token-of-the-test"
	bridge       = "10.88.0.1"
	serviceRange = "10.96.0.0/24"
	patience     = 10 * time.Minute
	tick         = 200 * time.Millisecond
)

// isolate runs the test again in new network, mount and process namespaces, so that it reaches nothing else and leaves
// nothing behind. It reports whether this is that second run.
func isolate(t *testing.T) bool {
	if os.Getenv(isolated) != "" {
		shell(t, `mount -t tmpfs run /run; ip link set lo up
			ip link add pods type bridge; ip link set pods address 02:00:00:00:00:01 up; ip address add $1/16 dev pods`, bridge)
		return true
	}
	unshare := []string{"--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"}
	if out, err := exec.Command("unshare", append(unshare, "true")...).CombinedOutput(); err != nil {
		t.Skipf("namespaces need root: %v: %s", err, out)
	}
	_, err := deps.Helm(t.Context())
	must(t, err)
	_, err = deps.Kubernetes(t.Context())
	must(t, err)
	cmd := exec.CommandContext(t.Context(), "unshare", append(unshare, os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")...)
	cmd.Env = append(os.Environ(), isolated+"=1", "GREGOR_COMPAT_BINARY="+harness.Binary(t))
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	must(t, cmd.Run())
	return false
}

func runShell(script string, args ...string) error {
	if out, err := exec.Command("sh", append([]string{"-euc", script, "sh"}, args...)...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", script, err, out)
	}
	return nil
}

func shell(t *testing.T, script string, args ...string) {
	t.Helper()
	must(t, runShell(script, args...))
}

// await repeats check until it succeeds. It gives up early if the test has failed elsewhere.
func await(t *testing.T, what string, check func() error) {
	t.Helper()
	began := time.Now()
	poll.Until(t, patience, func() error {
		err := check()
		if err != nil && t.Failed() {
			t.Fatalf("waiting for %s: %v", what, err)
		}
		return err
	})
	t.Logf("%s: %v", what, time.Since(began).Round(100*time.Millisecond))
}

// controlPlane is a running API server with its controllers.
type controlPlane struct {
	t          *testing.T
	dir        string
	ca         *identity
	kubeconfig string
	http       *http.Client
	// dial connects to a Service or a pod by its name. Whoever runs the pods sets it.
	dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// startControlPlane starts all controllers if there will be kubelets, and otherwise only a few.
func startControlPlane(t *testing.T, kubelets bool) *controlPlane {
	controllers := "statefulset,disruption,endpointslice,serviceaccount"
	unwanted := "StorageObjectInUseProtection" // no controller would remove its finalizers
	if kubelets {
		controllers, unwanted = "*", ""
	}
	c := &controlPlane{t: t, dir: t.TempDir(), ca: issue(t, nil, "authority")}
	c.http = &http.Client{Transport: &http.Transport{TLSClientConfig: c.ca.trust("127.0.0.1")}, Timeout: time.Minute}
	server := issue(t, c.ca, "kube-apiserver")
	key := c.file("server.key", server.keyText)
	c.kubeconfig = c.file("kubeconfig", fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: test,
  clusters: [{name: test, cluster: {server: %q, certificate-authority: %q}}], users: [{name: test, user: {token: %s}}],
  contexts: [{name: test, context: {cluster: test, user: test}}]}`, apiServer, c.file("ca.crt", c.ca.certText), token))
	c.start("etcd", "--data-dir", filepath.Join(c.dir, "etcd"), "--unsafe-no-fsync",
		"--listen-client-urls", "http://127.0.0.1:2379", "--advertise-client-urls", "http://127.0.0.1:2379")
	c.start("kube-apiserver", "--etcd-servers", "http://127.0.0.1:2379", "--bind-address", bridge,
		"--advertise-address", bridge, "--service-cluster-ip-range", serviceRange,
		"--tls-cert-file", c.file("server.crt", server.certText), "--tls-private-key-file", key,
		"--service-account-key-file", key, "--service-account-signing-key-file", key, "--service-account-issuer", apiServer,
		"--token-auth-file", c.file("tokens", token+",test,1,system:masters\n"), "--authorization-mode", "RBAC",
		"--disable-admission-plugins="+unwanted, "--kubelet-preferred-address-types", "InternalIP")
	await(t, "the API server", func() error { return c.call("GET", "/readyz", "", nil) })
	c.start("kube-controller-manager", "--kubeconfig", c.kubeconfig, "--leader-elect=false", "--secure-port", "0",
		"--controllers", controllers, "--root-ca-file", filepath.Join(c.dir, "ca.crt"), "--node-monitor-grace-period", "30s")
	return c
}

func (c *controlPlane) file(name, content string) string {
	path := filepath.Join(c.dir, name)
	must(c.t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func (c *controlPlane) start(program string, args ...string) {
	bin, err := deps.Kubernetes(c.t.Context())
	must(c.t, err)
	log, err := os.Create(filepath.Join(c.dir, program+".log"))
	must(c.t, err)
	cmd := exec.CommandContext(c.t.Context(), filepath.Join(bin, program), args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = c.dir, []string{"HOME=" + c.dir}, log, log
	must(c.t, cmd.Start())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := cmd.Wait(); c.t.Context().Err() == nil {
			c.t.Errorf("%s has ended: %v\n%s", program, err, tail(log.Name()))
		}
		log.Close()
	}()
	c.t.Cleanup(func() { <-done })
}

func tail(path string) string {
	text, _ := os.ReadFile(path)
	lines := strings.SplitAfter(string(text), "\n")
	return strings.Join(lines[max(len(lines)-30, 0):], "")
}

// call sends a request with a body in YAML, and decodes the response into result unless that is nil. PATCH is a
// server-side apply.
func (c *controlPlane) call(method, path, body string, result any) error {
	req, err := http.NewRequestWithContext(c.t.Context(), method, apiServer+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+token)
	req.Header.Set("Content-Type", "application/yaml")
	if method == "PATCH" {
		req.Header.Set("Content-Type", "application/apply-patch+yaml")
		req.URL.RawQuery = "fieldManager=test&force=true&fieldValidation=Strict"
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	switch warning := resp.Header.Get("Warning"); {
	case err != nil:
		return err
	case resp.StatusCode >= 300 || warning != "":
		return fmt.Errorf("%s %s: %s: %s %s", method, path, resp.Status, warning, bytes.TrimSpace(data))
	case result == nil:
		return nil
	}
	return json.Unmarshal(data, result)
}

func (c *controlPlane) apply(path, object string) {
	c.t.Helper()
	must(c.t, c.call("PATCH", path, object, nil))
}

// metadata is what the test reads of every object.
type metadata struct {
	Name, Namespace, UID, DeletionTimestamp string
	Generation                              int
	Labels, Annotations                     map[string]string
}

// namespace is the test's only one. It enforces the Pod Security Standard "restricted".
const namespace = "kafka"

func core(resource string) string { return "/api/v1/namespaces/" + namespace + "/" + resource }

func grouped(apiVersion, resource string) string {
	return "/apis/" + apiVersion + "/namespaces/" + namespace + "/" + resource
}

func (c *controlPlane) createNamespace() {
	c.apply("/api/v1/namespaces/"+namespace, `{apiVersion: v1, kind: Namespace, metadata: {name: `+namespace+`, labels: {
  pod-security.kubernetes.io/enforce: restricted, pod-security.kubernetes.io/warn: restricted}}}`)
	await(c.t, "the service account", func() error { return c.call("GET", core("serviceaccounts/default"), "", nil) })
	plain := "{apiVersion: v1, kind: Pod, metadata: {name: plain}, spec: {containers: [{name: c, image: none}]}}"
	if err := c.call("POST", core("pods"), plain, nil); err == nil || !strings.Contains(err.Error(), "PodSecurity") {
		c.t.Fatalf("the namespace does not reject a pod without restrictions: %v", err)
	}
}
