package monitoring

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/compat/deps"
	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

const docs = "../../../docs/operations/monitoring/"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func promtool(t *testing.T, stdin string, args ...string) {
	t.Helper()
	path, err := deps.Promtool(t.Context())
	check(t, err)
	cmd := exec.CommandContext(t.Context(), path, args...)
	cmd.Stdin = strings.NewReader(stdin)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("promtool %v: %v\n%s", args, err, out)
	}
}

// scrapeWith scrapes until the response contains want.
func scrapeWith(t *testing.T, addr, want string) string {
	t.Helper()
	var body []byte
	poll.True(t, "the metric "+want, func() bool {
		resp, err := http.Get("http://" + addr + "/metrics")
		check(t, err)
		defer resp.Body.Close()
		body, err = io.ReadAll(resp.Body)
		check(t, err)
		return strings.Contains(string(body), want)
	})
	return string(body)
}

func TestMetricsPassLint(t *testing.T) {
	addr := harness.FreeAddr(t)
	b := harness.Start(t, harness.Config{Set: []string{"gregor.metrics.listener=" + addr}})
	promtool(t, scrapeWith(t, addr, "gregor_ready 1"), "check", "metrics")

	b.Create(t, 2, nil, "events")
	admin := b.Client(t)
	subscribe := kmsg.NewPtrAlterConfigsRequest()
	subscribe.Resources = []kmsg.AlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeClientMetrics,
		ResourceName: "all",
		Configs: []kmsg.AlterConfigsRequestResourceConfig{
			{Name: "metrics", Value: new("org.apache.kafka.")},
			{Name: "interval.ms", Value: new("100")},
		},
	}}
	_, err := subscribe.RequestWith(t.Context(), admin)
	check(t, err)
	const odd = "a \"b\"\\\n\tü\xff"
	old := b.Client(t, kgo.MaxVersions(kversion.V0_10_2()), kgo.DisableIdempotentWrite(), kgo.ClientID(odd))
	for _, producer := range []*kgo.Client{old, b.Client(t), b.Client(t)} {
		check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "events"}).FirstErr())
	}
	var offsets kadm.Offsets
	offsets.AddOffset("events", 0, 0, -1)
	offsets.AddOffset("events", 1, 0, -1)
	for _, group := range []string{"plain", odd} {
		check(t, kadm.NewClient(admin).CommitAllOffsets(t.Context(), group, offsets))
	}
	scrapeWith(t, addr, "\ngregor_group_lag_seconds{")
	promtool(t, scrapeWith(t, addr, "\ngregor_client_"), "check", "metrics")
}

func TestAlertRules(t *testing.T) {
	promtool(t, "", "check", "rules", docs+"alerts.yml")
	promtool(t, "", "test", "rules", "testdata/alerts_test.yml")
}

// promtool checks the syntax of queries only in rules, so each query becomes a recording rule.
func TestDashboardQueries(t *testing.T) {
	text, err := os.ReadFile(docs + "dashboard.json")
	check(t, err)
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	check(t, json.Unmarshal(text, &dashboard))
	if len(dashboard.Panels) == 0 {
		t.Fatal("the dashboard has no panels")
	}
	rules := []byte("groups:\n- name: dashboard\n  rules:\n")
	for i, panel := range dashboard.Panels {
		for j, target := range panel.Targets {
			expr := strings.ReplaceAll(target.Expr, "$__rate_interval", "1m")
			rules = fmt.Appendf(rules, "  - {record: panel_%d_%d, expr: %q}\n", i, j, expr)
		}
	}
	file := filepath.Join(t.TempDir(), "rules.yml")
	check(t, os.WriteFile(file, rules, 0o600))
	promtool(t, "", "check", "rules", file)
}
