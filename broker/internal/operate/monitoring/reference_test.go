package monitoring

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testkit/pagetest"
)

var update = flag.Bool("update", false, "write the reference of metrics")

// labelsOfMetrics has patterns for the names after "gregor_". A test in package integration compares the page with the
// labels of running brokers.
var labelsOfMetrics = []struct{ names, labels string }{
	{"authorization_denied_total", "resource_type operation"},
	{"automatic_moves_total", "kind result"},
	{"broker_in_maintenance|clock_offset_seconds", "broker"},
	{"build_info", "version goversion"},
	{"cluster_brokers_suspected|disk_state", "state"},
	{"connections_closed_total", "reason"},
	{"converted_.*", "client_id api"},
	{"delivery_(waiting|delivered|failures|overdue)_.*", "topic"},
	{"disk_(wait|bulk)_.*", "work"},
	{"disk_.*|log_dir_.*", "dir"},
	{"group_(members|max_lag_seconds)|share_dead_letters_.*", "group"},
	{"group_(offset|lag|lag_seconds)", "group topic partition"},
	{"group_lost_records_total", "group topic reason"},
	{"group_problem", "group kind impact"},
	{"group_state", "group state"},
	{"listener_.*|tls_.*|(re)?authentication.*|expired_sessions_total", "listener"},
	{"log_.*", "topic partition"},
	{"mirror_.*", "link topic"},
	{"problem", "kind impact"},
	{"quorum_member_.*", "node role"},
	{"quota_throttled_seconds_total", "quota user client_id"},
	{"registry_requests_total", "status"},
	{"replica_lag.*", "topic partition replica"},
	{"request_errors_total", "api code error"},
	{"requests_total|request_duration_seconds", "api"},
	{"share_acknowledged_records_total", "type"},
	{"sync.*", "kind"},
	{"topic_.*|key_index_.*bytes|remote_(size_bytes|segments|pending_bytes)", "topic"},
}

func labelsOf(name string) string {
	for _, l := range labelsOfMetrics {
		if regexp.MustCompile("^gregor_(" + l.names + ")$").MatchString(name) {
			return "`" + strings.ReplaceAll(l.labels, " ", "`, `") + "`"
		}
	}
	return ""
}

// TestReference reads the metrics from the source, because no single broker reports all of them.
func TestReference(t *testing.T) {
	source := readSource(t)
	for _, constant := range regexp.MustCompile(`(\w+) += ("gregor_\w+")`).FindAllStringSubmatch(source, -1) {
		source = strings.ReplaceAll(source, "("+constant[1]+",", "("+constant[2]+",")
	}
	rows := map[string]string{}
	declaration := regexp.MustCompile(`\.(gauge|counter|histogram)s?\(\s*"(gregor_\w+)",\s*"([^"]+)"[,)]`)
	for _, m := range declaration.FindAllStringSubmatch(source, -1) {
		kind, name, help := m[1], m[2], m[3]
		rows[name] = fmt.Sprintf("| `%s` | %s | %s | %s |\n", name, kind, labelsOf(name), help)
	}
	for _, m := range regexp.MustCompile(`"(gregor_\w+[a-z])"`).FindAllStringSubmatch(source, -1) {
		if rows[m[1]] == "" {
			t.Errorf("found no help for %s; write it as one string after the name", m[1])
		}
	}
	var table strings.Builder
	table.WriteString("\n| Metric | Type | Labels | Meaning |\n| --- | --- | --- | --- |\n")
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		table.WriteString(rows[name])
	}
	reference := pagetest.Page{File: "../../../../docs/reference/metrics.md", Package: "./broker/internal/operate/monitoring"}
	reference.Check(t, table.String(), *update)
}

func readSource(t *testing.T) string {
	files, _ := filepath.Glob("*.go") // fails only for a malformed pattern
	var source []byte
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		source = append(source, text...)
	}
	return string(source)
}
