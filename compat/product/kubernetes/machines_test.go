package kubernetes

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"gregor/compat/deps"
	"gregor/compat/harness"
	"gregor/compat/internal/machine"
	"gregor/compat/internal/release"
)

// site is a control plane with three nodes, each in a zone of its own. The test's network is their router, and has
// their name server.
type site struct {
	*controlPlane
	bin      string // Kubernetes' programs
	machines map[int]*machine.Machine
	volumes  int
}

const (
	nodes        = 3
	nodePrograms = "/opt/kubernetes"
	lastRelease  = "bdbb5846"
)

func zoneOf(node int) string { return fmt.Sprint("zone-", node) }

func startSite(t *testing.T) *site {
	bin, err := deps.Kubernetes(t.Context())
	must(t, err)
	s := &site{controlPlane: startControlPlane(t, true), bin: bin, machines: map[int]*machine.Machine{}}
	s.start("kube-scheduler", "--kubeconfig", s.kubeconfig, "--leader-elect=false", "--secure-port", "0")
	s.start("coredns", "-conf", s.file("Corefile",
		fmt.Sprintf(". {\n kubernetes cluster.local {\n  kubeconfig %s test\n }\n}\n", s.kubeconfig)))
	dialer := &net.Dialer{Timeout: 5 * time.Second, Resolver: &net.Resolver{
		PreferGo: true,
		Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, bridge+":53")
		},
	}}
	s.dial = dialer.DialContext

	// The bridge must not pass what the nodes send each other through the firewall.
	shell(t, `echo 1 >/proc/sys/net/ipv4/ip_forward
		filter=/proc/sys/net/bridge/bridge-nf-call-iptables; test ! -e $filter || echo 0 >$filter
		ip route add $1 via 10.88.0.11`, serviceRange)
	s.writeImage("sandbox:test")
	s.writeImage("gregor:released", release.Build(t, lastRelease), packaged(t, ".."))
	s.writeImage("gregor:new", harness.Binary(t), packaged(t, ".."))
	for n := 1; n <= nodes; n++ {
		s.machines[n] = machine.New(t, fmt.Sprint("node", n), s.dir, s.dir, filepath.Dir(bin), nodePrograms)
		s.powerOn(n)
	}
	s.kubectl("wait", "--for=create", "--timeout=5m", fmt.Sprint("node/node", nodes))
	s.kubectl("wait", "--for=condition=Ready", "--timeout=5m", "nodes", "--all")
	s.createNamespace()
	s.apply("/apis/storage.k8s.io/v1/storageclasses/local", `{apiVersion: storage.k8s.io/v1, kind: StorageClass,
  metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}},
  provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}`)
	for range 4 {
		for n := 1; n <= nodes; n++ {
			s.addVolume(n)
		}
	}
	t.Cleanup(s.describeFailure)
	return s
}

func (s *site) writeImage(name string, contents ...string) {
	archive := filepath.Join(s.dir, strings.Replace(name, ":", "-", 1)+".tar")
	cmd := exec.Command("sh", append([]string{"-eu", "testdata/image.sh", archive, name, machine.Require(s.t)}, contents...)...)
	cmd.Env = append(os.Environ(), "ARCHITECTURE="+runtime.GOARCH)
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("building %s: %v\n%s", name, err, out)
	}
}

// powerOn boots a machine, connects it, and starts what a node runs.
func (s *site) powerOn(n int) {
	m, number := s.machines[n], fmt.Sprint(n)
	m.PowerOn()
	// The link of an earlier boot lasts until the kernel has cleared that network away.
	shell(s.t, `ip link delete node$1 2>/dev/null || true
		ip link add node$1 type veth peer name eth0 address 02:00:00:00:01:0$1 netns $2
		ip link set node$1 master pods up
		ip route replace 10.244.$1.0/24 via 10.88.0.1$1`, number, m.Network())
	script, err := os.ReadFile("testdata/node.sh")
	must(s.t, err)
	m.Shell(string(script), number, bridge)
	m.Serve("containerd")
	await(s.t, "containerd", func() error { return m.Command("ctr", "version").Run() })
	m.Shell(`test ! -e /var/lib/has-images || exit 0
		for image in "$1"/*.tar; do ctr --namespace k8s.io images import --local "$image"; done
		touch /var/lib/has-images`, s.dir)
	programs := filepath.Join(nodePrograms, filepath.Base(s.bin))
	m.Serve(programs+"/kubelet", "--kubeconfig", s.kubeconfig, "--config", "/etc/kubelet.yaml",
		"--node-ip", "10.88.0.1"+number, "--node-labels", "topology.kubernetes.io/zone="+zoneOf(n))
	// With 0, kube-proxy leaves the kernel's settings alone.
	m.Serve(programs+"/kube-proxy", "--kubeconfig", s.kubeconfig, "--proxy-mode=nftables", "--cluster-cidr=10.244.0.0/16",
		"--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0",
		"--oom-score-adj=0")
}

// addVolume offers a folder as a volume in the zone of a node.
func (s *site) addVolume(node int) {
	s.volumes++
	name := fmt.Sprint("volume-", s.volumes)
	must(s.t, os.MkdirAll(filepath.Join(s.dir, name, "lost+found"), 0o755))
	s.apply("/api/v1/persistentvolumes/"+name, fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: %s},
  spec: {storageClassName: local, accessModes: [ReadWriteOnce], capacity: {storage: 10Gi}, local: {path: %q},
    nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [
      {key: topology.kubernetes.io/zone, operator: In, values: [%s]}]}]}}}}`, name, filepath.Join(s.dir, name), zoneOf(node)))
}

// addSharedFolder makes a claim that all pods can mount.
func (s *site) addSharedFolder(name string) {
	dir := filepath.Join(s.dir, name)
	must(s.t, os.Mkdir(dir, 0o755))
	must(s.t, os.Chown(dir, 1000, 1000))
	s.apply("/api/v1/persistentvolumes/"+name, fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: %s},
  spec: {accessModes: [ReadWriteMany], capacity: {storage: 10Gi}, hostPath: {path: %q}}}`, name, dir))
	s.apply(core("persistentvolumeclaims/"+name), fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: %s},
  spec: {storageClassName: "", volumeName: %[1]s, accessModes: [ReadWriteMany], resources: {requests: {storage: 10Gi}}}}`, name))
}

func (s *site) tryKubectl(input string, args ...string) (string, error) {
	cmd := exec.Command(filepath.Join(s.bin, "kubectl"), append([]string{"--namespace", namespace}, args...)...)
	cmd.Env = []string{"HOME=" + s.dir, "KUBECONFIG=" + s.kubeconfig}
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("kubectl %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return string(out), err
}

func (s *site) kubectl(args ...string) string {
	s.t.Helper()
	out, err := s.tryKubectl("", args...)
	must(s.t, err)
	return out
}

// describeFailure shows the pods and their logs. The API server has ended with the test, so it reads the nodes' files.
func (s *site) describeFailure() {
	if !s.t.Failed() {
		return
	}
	for n, m := range s.machines {
		s.t.Logf("the pods of node %d:\n%s", n, m.Tail("var/log/pods/*/*/*.log"))
	}
}

// podStatus is what the test reads of a pod that a kubelet runs.
type podStatus struct {
	Metadata metadata
	Spec     struct{ NodeName string }
	Status   struct {
		Conditions        []struct{ Type, Status string }
		ContainerStatuses []struct {
			ContainerID  string
			RestartCount int
			State        struct{ Waiting struct{ Reason string } }
		}
	}
}

func (p podStatus) ready() bool {
	for _, c := range p.Status.Conditions {
		if c.Type == "Ready" {
			return c.Status == "True"
		}
	}
	return false
}

func (p podStatus) restarts() (n int) {
	for _, c := range p.Status.ContainerStatuses {
		n += c.RestartCount
	}
	return n
}

func (p podStatus) node() int { return int(p.Spec.NodeName[len("node")] - '0') }

// awaitPod returns the pod once it fulfils the condition.
func (s *site) awaitPod(name, what string, condition func(podStatus) bool) (p podStatus) {
	s.t.Helper()
	await(s.t, name+" "+what, func() error {
		p = podStatus{}
		if err := s.call("GET", core("pods/"+name), "", &p); err != nil {
			return err
		}
		if !condition(p) {
			return fmt.Errorf("%s: %+v", name, p.Status)
		}
		return nil
	})
	return p
}

// awaitReady waits until all pods of a StatefulSet are up to date and ready.
func (s *site) awaitReady(name, what string) {
	s.t.Helper()
	await(s.t, what, func() error {
		var set struct {
			Metadata metadata
			Spec     struct{ Replicas int }
			Status   struct {
				ObservedGeneration, Replicas, ReadyReplicas, UpdatedReplicas int
				CurrentRevision, UpdateRevision                              string
			}
		}
		must(s.t, s.call("GET", grouped("apps/v1", "statefulsets/"+name), "", &set))
		status, want := set.Status, set.Spec.Replicas
		rolling := status.ObservedGeneration < set.Metadata.Generation || status.CurrentRevision != status.UpdateRevision
		if rolling || status.Replicas != want || status.ReadyReplicas != want || status.UpdatedReplicas != want {
			return fmt.Errorf("%+v", status)
		}
		return nil
	})
}

// awaitLog waits until a pod, or its container before the last restart, has logged the text.
func (s *site) awaitLog(pod, text string) {
	s.t.Helper()
	await(s.t, fmt.Sprintf("%q from %s", text, pod), func() error {
		out, _ := s.tryKubectl("", "logs", "--container", "gregor", pod)
		if !strings.Contains(out, text) {
			return fmt.Errorf("the log of %s lacks %q:\n%s", pod, text, out)
		}
		return nil
	})
}
