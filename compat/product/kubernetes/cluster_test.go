package kubernetes

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gregor/compat/internal/long"
)

// upgrade installs or upgrades the release. No controller would run the Job of a hook.
func (c *cluster) upgrade(values string) (string, error) {
	return helm(c.t, c.kubeconfig, values, "upgrade", "--install", "--no-hooks", "--namespace", namespace, "gregor")
}

func (c *cluster) mustUpgrade(values string) {
	c.t.Helper()
	if out, err := c.upgrade(values); err != nil || strings.Contains(out, "Warning") {
		c.t.Fatalf("helm: %v: %s", err, out)
	}
}

func (c *cluster) refuseUpgrade(values, want string) {
	c.t.Helper()
	if out, err := c.upgrade(values); err == nil || !strings.Contains(out, want) {
		c.t.Fatalf("want an error with %q, got %v: %s", want, err, out)
	}
}

// awaitRollout waits until all pods are up to date and ready, and requires that there have been so many in all.
func (c *cluster) awaitRollout(what string, pods int) {
	c.t.Helper()
	await(c.t, what, func() error {
		var set struct {
			Metadata metadata
			Spec     struct{ Replicas int }
			Status   struct{ ObservedGeneration, Replicas, ReadyReplicas, UpdatedReplicas int }
		}
		must(c.t, c.call("GET", grouped("apps/v1", "statefulsets/gregor"), "", &set))
		if s, n := set.Status, set.Spec.Replicas; s.ObservedGeneration < set.Metadata.Generation ||
			s.Replicas != n || s.ReadyReplicas != n || s.UpdatedReplicas != n || c.started() < pods {
			return fmt.Errorf("%+v, after %d pods", s, c.started())
		}
		for n := range set.Spec.Replicas { // the status may still count the pod before
			if p := c.pod(fmt.Sprint("gregor-", n)); !p.isReady() {
				return fmt.Errorf("%s is not ready", p.Metadata.Name)
			}
		}
		return nil
	})
	if c.started() != pods {
		c.t.Fatalf("there have been %d pods, want %d", c.started(), pods)
	}
}

// gregor runs a command in the first pod, as kubectl exec does in the manual. It repeats one that fails, because the
// pod may still have the address of another's predecessor.
func (c *cluster) gregor(command string) {
	c.t.Helper()
	p, args := c.pod("gregor-0"), strings.Fields("gregor "+command+" -b "+service+":9092")
	var client string
	if _, err := os.Stat(filepath.Join(p.dir, "volumes", "auth")); err == nil {
		args = append(args, "-F", "/dev/stdin")
		client = adminFile
	}
	await(c.t, "gregor "+command, func() error {
		r, w, err := os.Pipe()
		must(c.t, err)
		defer r.Close()
		must(c.t, r.Chown(p.Spec.SecurityContext.RunAsUser, -1)) // as a container runtime does
		fmt.Fprintln(w, client)
		w.Close()
		cmd := p.command(c.t.Context(), p.Spec.Containers[0], args)
		cmd.Stdin = r
		if out, err := cmd.CombinedOutput(); err != nil {
			c.t.Logf("%v: %s", err, out)
			return err
		}
		return nil
	})
}

func (c *cluster) remove(resource string, numbers ...int) {
	c.t.Helper()
	for _, n := range numbers {
		must(c.t, c.call("DELETE", core(fmt.Sprint(resource, n)), "", nil))
	}
}

func (c *controlPlane) applySecrets(commonName string) {
	id := issue(c.t, c.ca, commonName, service, "*."+service, bootstrap, drill,
		"gregor-console."+namespace+".svc.cluster.local", "*.example.test")
	c.apply(core("secrets/tls"), fmt.Sprintf(`{apiVersion: v1, kind: Secret, metadata: {name: tls}, type: kubernetes.io/tls,
  stringData: {tls.crt: %q, tls.key: %q, ca.crt: %q}}`, id.certText, id.keyText, c.ca.certText))
	c.apply(core("secrets/passwords"), `{apiVersion: v1, kind: Secret, metadata: {name: passwords},
  stringData: {admin-password: `+adminPassword+`, broker-password: password-of-the-brokers}}`)
}

func (c *cluster) checkConsole() {
	client := http.Client{Transport: &http.Transport{DialTLSContext: c.dialTLS, DisableKeepAlives: true}}
	for login, want := range map[string]int{"": http.StatusUnauthorized, "admin:" + adminPassword + "@": http.StatusOK} {
		await(c.t, "the console", func() error {
			resp, err := client.Get("https://" + login + "gregor-console." + namespace + ".svc.cluster.local:9308/api/v1/topics")
			if err != nil {
				return err
			}
			if resp.Body.Close(); resp.StatusCode != want {
				c.t.Fatalf("the console responds with %s, want %d", resp.Status, want)
			}
			return nil
		})
	}
}

func (c *cluster) evict(name string) error {
	return c.call("POST", core("pods/"+name+"/eviction"), "{apiVersion: policy/v1, kind: Eviction, metadata: {name: "+name+"}}", nil)
}

const outside = `
external: {enabled: true, host: "kafka-{n}.example.test", port: 443, annotations: {` + hostAnnotation + `: "kafka-{n}.example.test"}}
`

func TestRolloutsUnderLoad(t *testing.T) {
	if long.Only(t); !isolate(t) {
		return
	}
	c := startCluster(t)
	c.applySecrets("first")
	values := secure + "console: {enabled: true}\nminReadySeconds: 0\n"
	c.mustUpgrade(values)
	c.awaitRollout("the installation", 3)
	c.gregor("topic create " + topic + " -p 3 -c leader.replication.throttled.replicas=* -c follower.replication.throttled.replicas=*")
	l := c.startLoad(c.connection(service+":9092", true), 20_000)
	c.checkConsole()
	c.refuseUpgrade("minReadySeconds: 0", "cannot be added to or removed from a running cluster")
	c.refuseUpgrade(values+"fullnameOverride: other", "would replace it with an empty one")
	c.refuseUpgrade(values+"fullnameOverride: gregor\nnameOverride: other", "set it to gregor")

	values += outside
	c.mustUpgrade(values)
	c.awaitRollout("a rollout that adds the outside addresses", 6)
	fromOutside := c.connection("kafka-1.example.test:443", true)
	l.verify(fromOutside)

	// The throttle stands for much data: without it, a node would have its copy before any probe could pass.
	for n := range 3 {
		c.gregor(fmt.Sprintf("config set --broker %d leader.replication.throttled.rate=500000 follower.replication.throttled.rate=500000", n))
	}
	c.remove("persistentvolumeclaims/data-gregor-", 0, 1, 2)
	values += "config: {num.partitions: 2}"
	c.mustUpgrade(values)
	c.awaitRollout("a rollout onto empty disks", 9)
	l.verify(fromOutside)

	c.full.Store(true)
	await(t, "the first eviction", func() error { return c.evict("gregor-1") })
	if err := c.evict("gregor-2"); err == nil || !strings.Contains(err.Error(), "disruption budget") {
		t.Fatalf("the second eviction: %v", err)
	}
	await(t, "a refused upgrade", func() error {
		if out, err := c.upgrade(values); err == nil || !strings.Contains(out, "only 2 of 3 pods are ready") {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
	c.mustUpgrade(values + "\nstopped: [1]") // neither of these replaces a pod
	c.mustUpgrade(values)
	c.full.Store(false)
	c.awaitRollout("the evicted pod", 10)

	c.applySecrets("renewed")
	for n := range 3 {
		await(t, "the renewed certificate", func() error {
			conn, err := c.dialTLS(t.Context(), "tcp", fmt.Sprintf("kafka-%d.example.test:443", n))
			must(t, err)
			defer conn.Close()
			if name := conn.(*tls.Conn).ConnectionState().PeerCertificates[0].Subject.CommonName; name != "renewed" {
				return fmt.Errorf("the certificate is %s", name)
			}
			return nil
		})
	}

	c.remove("pods/gregor-", 0, 1, 2)
	c.awaitRollout("a restart of all pods at once", 13)
	l.stop()
	l.verify(fromOutside)
}

// TestScaling follows the manual from one node to three, to five, back to three, and to five again.
func TestScaling(t *testing.T) {
	if long.Only(t); !isolate(t) {
		return
	}
	c := startCluster(t)
	c.applySecrets("first")
	other := secure + "storage: {ephemeral: true}\nantiAffinity: preferred\nnetworkPolicy: {enabled: true}\n" +
		"external: {enabled: true, type: NodePort, host: nodes.example.test, port: 30094}"
	c.validate(other)
	replicas := func(n int) string { return fmt.Sprint(secure, outside, "replicas: ", n) }
	c.mustUpgrade(replicas(1))
	c.awaitRollout("one node", 1)
	c.gregor("topic create " + topic + " -p 10")
	connection := c.connection(service+":9092", true)
	l := c.startLoad(connection, 1000)

	c.mustUpgrade(replicas(3))
	await(t, "the new pods", func() error {
		if c.started() < 3 {
			return fmt.Errorf("there are %d", c.started())
		}
		return nil
	})
	c.remove("pods/gregor-", 0)
	c.awaitRollout("three nodes", 4)
	c.gregor("replicas 3")

	c.mustUpgrade(replicas(5))
	c.awaitRollout("five nodes", 6)
	c.gregor("cluster balance")
	if moved, _ := filepath.Glob(filepath.Join(c.pod("gregor-4").dir, "volumes/data/gregor", topic+"-*")); moved == nil {
		t.Fatal("the fifth node has no replicas")
	}
	l.verify(connection)
	c.refuseUpgrade(replicas(1), "keep 3 or more")

	c.gregor("cluster drain 3 4")
	c.mustUpgrade(replicas(3))
	c.awaitRollout("three nodes again", 6)
	c.gregor("cluster remove 4")
	c.gregor("cluster remove 3")
	c.remove("persistentvolumeclaims/data-gregor-", 3, 4)
	c.remove("pods/gregor-", 1) // two of three are a majority only if the others were removed
	c.awaitRollout("a restart of one of them", 7)
	c.gregor("health --strict --wait 1m")

	c.mustUpgrade(replicas(5))
	c.awaitRollout("five nodes again", 9)
	l.stop()
	l.verify(connection)
}

// validate has the API server check the objects of a release, without storing them.
func (c *cluster) validate(values string) {
	eachObject(mustRender(c.t, values), func(path, object string) {
		must(c.t, c.call("POST", path+"?dryRun=All&fieldValidation=Strict", object, nil))
	})
}

// eachObject visits the objects of a manifest, with the path of their kind.
func eachObject(manifest string, visit func(path, object string)) {
	paths := map[string]string{
		"ConfigMap": core("configmaps"), "Service": core("services"), "StatefulSet": grouped("apps/v1", "statefulsets"),
		"PodDisruptionBudget": grouped("policy/v1", "poddisruptionbudgets"),
		"NetworkPolicy":       grouped("networking.k8s.io/v1", "networkpolicies"),
	}
	for _, object := range strings.Split("\n"+manifest, "\n---\n")[1:] {
		visit(paths[regexp.MustCompile(`(?m)^kind: (.*)`).FindStringSubmatch(object)[1]], object)
	}
}

func TestOneNodeManifest(t *testing.T)    { testManifest(t, "one-node.yaml", 0) }
func TestThreeNodesManifest(t *testing.T) { testManifest(t, "three-nodes.yaml", 0, 1, 2) }

func testManifest(t *testing.T, name string, pods ...int) {
	if long.Only(t); !isolate(t) {
		return
	}
	c := startCluster(t)
	manifest, err := os.ReadFile(packaged(t, name))
	must(t, err)
	eachObject(string(manifest), func(path, object string) {
		c.apply(path+"/"+regexp.MustCompile(`(?m)^  name: (.*)`).FindStringSubmatch(object)[1], object)
	})
	c.awaitRollout("the pods", len(pods))
	c.gregor("topic create " + topic + " -p 3")
	connection := c.connection(service+":9092", false)
	l := c.startLoad(connection, 1000)
	c.remove("pods/gregor-", pods...)
	c.awaitRollout("new pods on the same volumes", 2*len(pods))
	l.stop()
	l.verify(connection)
}
