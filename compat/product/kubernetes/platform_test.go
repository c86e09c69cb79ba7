package kubernetes

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gregor/compat/deps"
	"gregor/compat/harness"
)

const everything = secure + `
console: {enabled: true}
external: {enabled: true, host: "k{n}"}
rack: {readNodes: true}
serviceMonitor: {enabled: true}
prometheusRule: {enabled: true}
networkPolicy: {enabled: true}
`

// object returns the manifest of the first object of a kind.
func object(t *testing.T, manifest, kind string) string {
	t.Helper()
	for text := range strings.SplitSeq(manifest, "\n---\n") {
		if strings.Contains(text, "\nkind: "+kind+"\n") {
			return text
		}
	}
	t.Fatalf("there is no %s", kind)
	return ""
}

func expect(t *testing.T, text string, present bool, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) != present {
			t.Errorf("%q should be present: %v", part, present)
		}
	}
}

func TestWhatNeedsRightsOrCutsClientsOffIsOptional(t *testing.T) {
	t.Parallel()
	optional := []string{"ClusterRole", "ServiceAccount\n", "ServiceMonitor", "PrometheusRule", "NetworkPolicy"}
	all := mustRender(t, everything)
	expect(t, all, true, optional...)
	expect(t, all, false, "kind: Job")
	expect(t, object(t, all, "ClusterRole"), true, "resources: [nodes], verbs: [get]}")
	// Values that are reused from 0.6 lack the newer keys.
	for _, values := range []string{"", "{rack: null, serviceMonitor: null, prometheusRule: null, networkPolicy: null, " +
		"stopped: null, commonLabels: null, affinity: null, topologySpreadConstraints: null, nameOverride: null}"} {
		out := mustRender(t, values)
		expect(t, out, false, optional...)
		expect(t, out, false, "emptyDir") // kubectl drain would refuse the pods
		expect(t, out, true, "name: POD_ZONE", "whenUnsatisfiable: ScheduleAnyway", "name: gregor-bootstrap")
	}
}

// Kubernetes keeps the account of a StatefulSet if a later revision names none.
func TestPodsNeverNameAnAccountThatIsGone(t *testing.T) {
	t.Parallel()
	expect(t, mustRender(t, ""), true, `serviceAccountName: "default"`)
}

func TestOwnRackWins(t *testing.T) {
	t.Parallel()
	out := mustRender(t, "rack: {readNodes: true}\nconfig: {broker.rack: mine}")
	expect(t, out, true, "broker.rack=mine")
	expect(t, out, false, "name: POD_ZONE", "container-zone", "ClusterRole")
}

func TestLabelsReachEveryObjectButNoSelector(t *testing.T) {
	t.Parallel()
	out := mustRender(t, everything+"commonLabels: {team: data, app.kubernetes.io/name: other}\nnameOverride: kafka")
	objects := strings.Count(out, "\nkind: ")
	if labelled := strings.Count(out, "team: data"); labelled != objects+1 { // and the pods
		t.Errorf("the label appears %d times for %d objects", labelled, objects)
	}
	expect(t, out, false, "name: other", "name: gregor\n    app")
	expect(t, out, true, "serviceName: gregor-kafka\n")
	expect(t, mustRender(t, "fullnameOverride: events"), true, "serviceName: events\n", "events-2.events.")
}

func TestOwnAffinityKeepsThePodsApart(t *testing.T) {
	t.Parallel()
	out := mustRender(t, `
affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: power}]}}
topologySpreadConstraints: [{topologyKey: room, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]`)
	expect(t, out, true, "topologyKey: power", "topologyKey: kubernetes.io/hostname", "topologyKey: room")
	expect(t, out, false, "ScheduleAnyway")
}

func TestBrokersAndNotTheKubeletLimitEphemeralStorage(t *testing.T) {
	t.Parallel()
	for size, bytes := range map[string]string{"100Mi": "104857600", "1.5G": "1500000000"} {
		set := object(t, mustRender(t, "storage: {ephemeral: true, size: "+size+"}"), "StatefulSet")
		expect(t, set, true, "gregor.disk.capacity.bytes="+bytes+"\n", "emptyDir: {}")
	}
}

func TestLargeStateStaysOutOfThePods(t *testing.T) {
	t.Parallel()
	out := mustRender(t, "state: {topics: ["+strings.Repeat("{name: "+strings.Repeat("a", 200)+"},", 1000)+"]}")
	if set := object(t, out, "StatefulSet"); len(set) > 20_000 || !strings.Contains(set, "/etc/gregor/config/state.yaml") {
		t.Errorf("the StatefulSet has %d bytes, or does not use the ConfigMap's state", len(set))
	}
}

func TestManifestsOfAlertsMatchTheManual(t *testing.T) {
	t.Parallel()
	want, err := os.ReadFile(filepath.Join(harness.CompatDir(t), "..", "docs", "operations", "monitoring", "alerts.yml"))
	must(t, err)
	copied := packaged(t, "chart/files/alerts.yml")
	if *update {
		must(t, os.WriteFile(copied, want, 0o644))
	}
	if got, err := os.ReadFile(copied); string(got) != string(want) {
		t.Fatalf("the chart's alerts.yml differs from the manual's (%v); run this test with -update", err)
	}

	out := mustRender(t, everything)
	expect(t, object(t, out, "ServiceMonitor"), true, `replacement: "default/gregor"`)
	_, rules, _ := strings.Cut(object(t, out, "PrometheusRule"), "\nspec:\n")
	for _, metric := range regexp.MustCompile(`(gregor_\w+|\bup\{)\S*`).FindAllString(rules, -1) {
		if !strings.Contains(metric, `{job="default/gregor"`) {
			t.Errorf("%s is not limited to this cluster", metric)
		}
	}
	promtool, err := deps.Promtool(t.Context())
	must(t, err)
	file := filepath.Join(t.TempDir(), "rules.yml")
	must(t, os.WriteFile(file, []byte(rules), 0o644))
	if out, err := exec.Command(promtool, "check", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

// The scripts wget and sleep stand in for a cluster of five, whose metrics are files.
func TestScalingDownNeedsADrain(t *testing.T) {
	t.Parallel()
	const (
		sound   = "gregor_partitions_under_replicated 0\ngregor_cluster_partitions_leaderless 0\n"
		lacking = "gregor_partitions_under_replicated 2\ngregor_cluster_partitions_leaderless 0\n"
		empty   = "gregor_partitions 0\n"
	)
	for name, c := range map[string]struct {
		nodes   []string
		refusal string
	}{
		"drained":                    {nodes: []string{sound, sound, sound, empty, empty}},
		"drained, and one stays ill": {nodes: []string{lacking, "", sound, empty, empty}},
		"never scheduled":            {nodes: []string{sound, sound, sound}},
		"not drained":                {[]string{sound, sound, sound, empty, "gregor_partitions 9\n"}, "node 4 still has 9"},
		"down with replicas":         {[]string{sound, lacking, sound, empty}, "node 4 does not respond"},
		"out of reach":               {nil, "--no-hooks"},
	} {
		dir := t.TempDir()
		must(t, os.WriteFile(filepath.Join(dir, "sleep"), []byte("#!/bin/sh\n"), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, "wget"), []byte("#!/bin/sh\nurl=$*; host=${url#*//}; cat \"${host%%.*}\"\n"), 0o755))
		for n, metrics := range c.nodes {
			must(t, os.WriteFile(filepath.Join(dir, "gregor-"+string(rune('0'+n))), []byte(metrics), 0o644))
		}
		cmd := exec.Command("sh", packaged(t, "chart/files/drained.sh"))
		cmd.Dir = dir
		cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "NAME=gregor", "FROM=5", "TO=3"}
		out, err := cmd.CombinedOutput()
		if (err != nil) != (c.refusal != "") || !strings.Contains(string(out), c.refusal) {
			t.Errorf("%s: want the refusal %q, got %v: %s", name, c.refusal, err, out)
		}
	}
}
