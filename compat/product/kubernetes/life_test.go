package kubernetes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/internal/machine"
	"gregor/compat/internal/release"
)

// lifeValues are valid for the chart of the last release too. Five pods must fit on three machines.
const lifeValues = secure + `
image: {pullPolicy: Never}
antiAffinity: preferred
minReadySeconds: 2
resources: {requests: {cpu: 10m}}
config: {gregor.remote.url: "file:///mnt/backup", gregor.backup.scope: all}
extraVolumes: [{name: backup, persistentVolumeClaim: {claimName: backup}}]
extraVolumeMounts: [{name: backup, mountPath: /mnt/backup}]
`

const (
	bootstrap   = "gregor-bootstrap." + namespace + ".svc.cluster.local"
	drill       = "drill-gregor-bootstrap." + namespace + ".svc.cluster.local"
	podSettings = "/dev/shm/server.properties"
	mistyped    = `config.log\.retention\.hours="7d"`
)

// life is one installation, with a producer that counts its records.
type life struct {
	*site
	load *load
}

// TestLifeOfAnInstallation follows the manual and Helm's notes under real kubelets.
func TestLifeOfAnInstallation(t *testing.T) {
	long.Only(t)
	// These fetch what they need, which the test cannot do in its own network.
	machine.Require(t)
	release.Build(t, lastRelease)
	if !isolate(t) {
		return
	}
	l := &life{site: startSite(t)}
	l.applySecrets("first")
	l.addSharedFolder("backup")
	l.correctTheFirstInstallation()
	l.upgradeFromTheLastRelease()
	l.mistypeASetting()
	l.loseAMachine()
	l.scale()
	l.load.stop()
	l.awaitBackup()
	l.holdADrill()
	l.restore()
}

// helm runs Helm with lifeValues, and with the new image unless the arguments name another.
func (l *life) helm(command, name, chart string, args ...string) (string, error) {
	line := []string{command, name, chart, "--namespace", namespace, "--values", "-", "--set-string", "image.tag=new"}
	return runHelm(l.t, l.kubeconfig, lifeValues, append(line, args...)...)
}

// change upgrades the release with this chart, and returns Helm's notes.
func (l *life) change(args ...string) string {
	l.t.Helper()
	out, err := l.helm("upgrade", "gregor", packaged(l.t, "chart"), args...)
	if err != nil || strings.Contains(out, "Warning") {
		l.t.Fatalf("helm: %v: %s", err, out)
	}
	return out
}

// set changes a value, which is in JSON, and keeps the others. The notes must ask for no further step.
func (l *life) set(values string) {
	l.t.Helper()
	if notes := l.change("--reuse-values", "--set-json", values); strings.Contains(notes, "delete pod") {
		l.t.Fatalf("after setting %s, Helm says:\n%s", values, notes)
	}
}

// gregor runs a command in the first pod. It repeats one that fails, as while a name leads to a pod's predecessor.
func (l *life) gregor(command string) {
	l.t.Helper()
	args := strings.Fields("exec -i gregor-0 --container gregor -- gregor " + command + " -b " + service + ":9092 -F /dev/stdin")
	await(l.t, "gregor "+command, func() error {
		_, err := l.tryKubectl(adminFile, args...)
		return err
	})
}

func (l *life) verify() {
	l.t.Helper()
	l.load.verify(l.connection(service+":9092", true))
}

func (l *life) correctTheFirstInstallation() {
	if out, err := l.helm("install", "gregor", packaged(l.t, "chart"), "--set-string", "image.tag=typo"); err != nil {
		l.t.Fatalf("%v: %s", err, out)
	}
	for n := range 3 {
		l.awaitPod(fmt.Sprint("gregor-", n), "lacks its image", func(p podStatus) bool {
			return len(p.Status.ContainerStatuses) > 0 && p.Status.ContainerStatuses[0].State.Waiting.Reason == "ErrImageNeverPull"
		})
	}
	notes := l.change("--set-string", "image.tag=released")
	advice := regexp.MustCompile(`kubectl (delete pod .*)`).FindStringSubmatch(notes)
	if advice == nil {
		l.t.Fatalf("Helm does not say how to go on:\n%s", notes)
	}
	l.kubectl(strings.Fields(advice[1])...)
	l.awaitReady("gregor", "the corrected installation")
	l.gregor("topic create " + topic + " -p 15")
	l.load = l.startLoad(l.connection(service+":9092", true), 1000)
}

// upgradeFromTheLastRelease first goes back to that release's chart.
func (l *life) upgradeFromTheLastRelease() {
	const chart = "cmd/gregor/packaging/kubernetes/chart"
	dir := l.t.TempDir()
	shell(l.t, `git -C "$1" archive "$2" "$3" | tar -x -C "$4"`,
		filepath.Dir(harness.CompatDir(l.t)), lastRelease, chart, dir)
	out, err := l.helm("upgrade", "gregor", filepath.Join(dir, chart), "--set-string", "image.tag=released")
	if err != nil {
		l.t.Fatalf("%v: %s", err, out)
	}
	l.awaitReady("gregor", "the released chart")

	l.set(mistyped)
	l.crashBesideAMistypedPod()
	l.change("--set", "rack.readNodes=true")
	l.awaitReady("gregor", "the upgrade, which also adds racks")
	l.verify()
}

func (l *life) mistypeASetting() {
	l.set(mistyped)
	l.crashBesideAMistypedPod()
	if out, err := runHelm(l.t, l.kubeconfig, "", "rollback", "gregor", "--namespace", namespace); err != nil {
		l.t.Fatalf("%v: %s", err, out)
	}
	l.awaitReady("gregor", "the rollback")
	l.verify()
}

// crashBesideAMistypedPod requires that a pod which the rollout has not reached keeps its settings.
func (l *life) crashBesideAMistypedPod() {
	l.awaitLog("gregor-2", "log.retention.hours=7d")
	await(l.t, "the new ConfigMap in gregor-0", func() error {
		var current struct{ Data map[string]string }
		must(l.t, l.call("GET", core("configmaps/gregor"), "", &current))
		mounted := l.kubectl("exec", "gregor-0", "--container", "gregor", "--", "cat", "/etc/gregor/config/gregor-0.properties")
		if mounted != current.Data["gregor-0.properties"] {
			return fmt.Errorf("it has:\n%s", mounted)
		}
		return nil
	})
	before := l.awaitPod("gregor-0", "is ready", podStatus.ready)
	container := strings.TrimPrefix(before.Status.ContainerStatuses[0].ContainerID, "containerd://")
	l.machines[before.node()].Shell(`ctr --namespace k8s.io tasks kill --signal KILL "$1"`, container)
	l.awaitPod("gregor-0", "is back", func(p podStatus) bool { return p.restarts() > before.restarts() && p.ready() })
	l.load.awaitProgress()
}

func (l *life) loseAMachine() {
	pod, node := "", 1 // the test reaches Services through node 1
	for n := 0; node == 1; n++ {
		pod = fmt.Sprint("gregor-", n)
		node = l.awaitPod(pod, "is ready", podStatus.ready).node()
	}
	l.machines[node].PowerOff()
	l.awaitPod(pod, "is missed", func(p podStatus) bool { return !p.ready() })
	l.load.awaitProgress()
	await(l.t, "20 new clients in a row", func() error {
		for range 20 {
			ctx, cancel := context.WithTimeout(l.t.Context(), 5*time.Second)
			conn, err := l.dialTLS(ctx, "tcp", bootstrap+":9092")
			cancel()
			if err != nil {
				return err
			}
			conn.Close()
		}
		return nil
	})
	l.powerOn(node)
	l.awaitPod(pod, "is back", podStatus.ready)
	l.awaitReady("gregor", "all pods")
	l.verify()
}

func (l *life) scale() {
	l.set("replicas=5")
	l.awaitReady("gregor", "five nodes")
	l.gregor("cluster balance")
	l.checkZones()

	out, err := l.helm("upgrade", "gregor", packaged(l.t, "chart"), "--reuse-values", "--set", "replicas=3")
	advice := regexp.MustCompile(`run gregor (cluster drain [0-9 ]+)`).FindStringSubmatch(out)
	if err == nil || advice == nil {
		l.t.Fatalf("scaling down without a drain: %v: %s", err, out)
	}
	l.awaitReady("gregor", "five nodes after the refusal")
	l.gregor(advice[1])
	l.set("replicas=3")
	l.awaitReady("gregor", "three nodes")
	l.gregor("cluster remove 4")
	l.gregor("cluster remove 3")
	l.kubectl("delete", "pvc", "data-gregor-3", "data-gregor-4")
	l.gregor("health --strict --wait 1m")
	l.verify()
}

// checkZones requires that each broker has the zone of its machine, and each partition a replica in every zone.
func (l *life) checkZones() {
	client, err := kgo.NewClient(l.connection(bootstrap+":9092", true)...)
	must(l.t, err)
	defer client.Close()
	cluster, err := kmsg.NewPtrMetadataRequest().RequestWith(l.t.Context(), client)
	must(l.t, err)
	racks := map[int32]string{}
	for _, b := range cluster.Brokers {
		racks[b.NodeID] = zoneOf(l.awaitPod(fmt.Sprint("gregor-", b.NodeID), "is ready", podStatus.ready).node())
		if b.Rack == nil || *b.Rack != racks[b.NodeID] {
			l.t.Fatalf("broker %d does not have the rack %s", b.NodeID, racks[b.NodeID])
		}
	}
	for _, t := range cluster.Topics {
		for _, p := range t.Partitions {
			zones := map[string]bool{}
			for _, id := range p.Replicas {
				zones[racks[id]] = true
			}
			if len(zones) != nodes {
				l.t.Fatalf("%s-%d is on %v, whose racks are %v", *t.Topic, p.Partition, p.Replicas, racks)
			}
		}
	}
}

// awaitBackup waits for a moment that has all acknowledged records.
func (l *life) awaitBackup() {
	l.load.awaitProgress()
	acknowledged := time.Now()
	await(l.t, "the backup", func() error {
		var ages []string
		for n := range 3 {
			elapsed := time.Since(acknowledged).Seconds()
			metrics := l.kubectl("get", "--raw", core(fmt.Sprintf("pods/gregor-%d:9404/proxy/metrics", n)))
			if match := regexp.MustCompile(`(?m)^gregor_backup_age_seconds (.*)`).FindStringSubmatch(metrics); match != nil {
				if age, err := strconv.ParseFloat(match[1], 64); err == nil && age+1 < elapsed {
					return nil
				}
				ages = append(ages, match[1])
			}
		}
		return fmt.Errorf("its age is %v", ages)
	})
}

func (l *life) holdADrill() {
	if out, err := l.helm("install", "drill", packaged(l.t, "chart"), "--set", "drill=true,replicas=1,stopped={0}"); err != nil {
		l.t.Fatalf("%v: %s", err, out)
	}
	l.awaitLog("drill-gregor-0", "the broker is stopped")
	l.kubectl("exec", "drill-gregor-0", "--", "gregor", "backup", "restore", "--config", podSettings, "--read-only", "--yes")
	if out, err := l.helm("upgrade", "drill", packaged(l.t, "chart"), "--reuse-values", "--set-json", "stopped=[]"); err != nil {
		l.t.Fatalf("%v: %s", err, out)
	}
	l.awaitReady("drill-gregor", "the drill")
	l.load.verify(l.connection(drill+":9092", true))

	// The value also stops a broker that runs.
	if out, err := l.helm("upgrade", "drill", packaged(l.t, "chart"), "--reuse-values", "--set", "stopped={0}"); err != nil {
		l.t.Fatalf("%v: %s", err, out)
	}
	l.awaitPod("drill-gregor-0", "has restarted", func(p podStatus) bool { return p.restarts() == 1 })
	l.awaitLog("drill-gregor-0", "the broker is stopped")
	l.kubectl("exec", "drill-gregor-0", "--", "gregor", "repair", "--config", podSettings)
	if out, err := runHelm(l.t, l.kubeconfig, "", "uninstall", "drill", "--namespace", namespace); err != nil {
		l.t.Fatalf("%v: %s", err, out)
	}
}

func (l *life) restore() {
	claims := []string{"data-gregor-0", "data-gregor-1", "data-gregor-2"}
	l.kubectl(append([]string{"delete", "pvc", "--wait=false"}, claims...)...)
	l.kubectl("delete", "pod", "--ignore-not-found", "gregor-0", "gregor-1", "gregor-2")
	l.awaitLog("gregor-0", "run gregor backup restore")

	l.set("stopped=[0,1,2]")
	for n, claim := range claims {
		l.awaitLog(fmt.Sprint("gregor-", n), "the broker is stopped")
		volume := l.kubectl("get", "pvc", claim, "--output", "jsonpath={.spec.volumeName}")
		if entries, _ := os.ReadDir(filepath.Join(l.dir, volume, "gregor")); len(entries) > 0 {
			l.t.Fatalf("the refused starts have left %v in %s", entries, claim)
		}
	}
	l.kubectl("exec", "gregor-0", "--container", "gregor", "--",
		"gregor", "backup", "restore", "--config", podSettings, "--node-ids", "0,1,2", "--force", "--yes")
	l.set("stopped=[]")
	l.awaitReady("gregor", "the restored cluster")
	l.gregor("health --wait 1m")
	l.gregor("cluster balance")
	l.load.send()
	l.verify()
}
