package integration_test

import (
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

const listenerKey, anyPort = "gregor.metrics.listener", "127.0.0.1:0"

func twoRecords(t testing.TB) []byte {
	r := kafkatest.NewRecord("k", "v", kafkatest.NowMillis()-60_000)
	return kafkatest.ProducerBatch(t, batch.None, 1, 0, 0, r, r)
}

// startBusy starts a broker whose topic "a" has two records, of which group "g" has read one.
func startBusy(t testing.TB, c broker.Config, settings ...string) (*brokertest.Broker, *kafkatest.Client) {
	t.Helper()
	b := brokertest.New(t, c, t.TempDir(), kafkatest.QuickGroups(append(settings, listenerKey, anyPort)...)...)
	client := b.MustStart().Dial()
	client.CreateTopic("a", 1)
	client.Produce("a", 0, twoRecords(t))
	client.FindCoordinator("g")
	b.AwaitCoordinators()
	if code := client.CommitOffset("g", "a", 1); code != 0 {
		t.Fatalf("commit: error %d", code)
	}
	return b, client
}

// scrape returns the value of each series. It checks that each is unique and follows the TYPE of its family.
func scrape(t testing.TB, b *brokertest.Broker) map[string]float64 {
	t.Helper()
	values, family := map[string]float64{}, "?"
	for line := range strings.Lines(b.Scrape()) {
		if strings.HasPrefix(line, "# TYPE") {
			family = strings.Fields(line)[2]
		}
		if line[0] == '#' {
			continue
		}
		space := strings.LastIndexByte(line, ' ')
		value, err := strconv.ParseFloat(strings.TrimSpace(line[space:]), 64)
		if _, repeated := values[line[:space]]; repeated || err != nil || !strings.HasPrefix(line, family) {
			t.Errorf("repeated, malformed or outside its family: %s", line)
		}
		values[line[:space]] = value
	}
	return values
}

func expect(t testing.TB, got, want map[string]float64) {
	t.Helper()
	for series, value := range want {
		if v, ok := got[series]; !ok || v != value {
			t.Errorf("%s is %v (present: %v), want %v", series, v, ok, value)
		}
	}
}

func TestMetrics(t *testing.T) {
	b := brokertest.New(t, broker.Config{Version: "v1.2.3"}, t.TempDir(), listenerKey, anyPort).MustStart()
	c := b.Dial()
	c.CreateTopic("a", 1)
	records := twoRecords(t)
	c.Produce("a", 0, records)
	c.Produce("a", 0, records) // a duplicate
	c.Produce("a", 9, records)
	c.Fetch("a", 0, 0, 0)
	c.Fetch("a", 0, 99, 0)
	c.Fetch("a", 0, 2, 50*time.Millisecond)
	got := scrape(t, b)
	expect(t, got, map[string]float64{
		`gregor_log_end_offset{topic="a",partition="0"}`:       2,
		`gregor_log_high_watermark{topic="a",partition="0"}`:   2,
		`gregor_requests_total{api="Produce"}`:                 3,
		`gregor_request_duration_seconds_count{api="Produce"}`: 3,
		`gregor_topic_produced_records_total{topic="a"}`:       2,
		`gregor_topic_produced_bytes_total{topic="a"}`:         float64(len(records)),
		`gregor_topic_fetched_bytes_total{topic="a"}`:          float64(len(records)),

		`gregor_topics`: 1, `gregor_partitions`: 1, `gregor_partitions_offline`: 0, `gregor_ready`: 1,

		`gregor_request_errors_total{api="Produce",code="3",error="UNKNOWN_TOPIC_OR_PARTITION"}`: 1,
		`gregor_request_errors_total{api="Fetch",code="1",error="OFFSET_OUT_OF_RANGE"}`:          1,
		`gregor_build_info{version="v1.2.3",goversion="` + runtime.Version() + `"}`:              1,
	})
	for series, least := range map[string]float64{
		`gregor_request_duration_seconds_sum{api="Fetch"}`:     0.05,
		`gregor_log_dir_free_bytes{dir="` + b.DataDir() + `"}`: 1,

		`gregor_connections`: 1, `go_goroutines`: 1, `process_resident_memory_bytes`: 1,
	} {
		if got[series] < least {
			t.Errorf("%s is %v, want at least %v", series, got[series], least)
		}
	}
	for _, name := range []string{"gregor_syncs_total", "gregor_sync_duration_seconds_count"} {
		if got[name+`{kind="file"}`]+got[name+`{kind="filesystem"}`] == 0 {
			t.Errorf("%s is 0", name)
		}
	}

	unacknowledged := kafkatest.ProduceRequest("a", 0, 0, records)
	unacknowledged.SetVersion(9)
	c.Send(unacknowledged)
	waittest.For(t, func() bool { return scrape(t, b)[`gregor_request_duration_seconds_count{api="Produce"}`] == 4 })
}

func TestGroupMetrics(t *testing.T) {
	b, c := startBusy(t, broker.Config{})
	c.Member("new")
	for _, id := range []string{"x\"\\\n", "\xfe", "\xff"} {
		c.CommitOffset(id, "a", 2)
	}
	got := scrape(t, b)
	expect(t, got, map[string]float64{
		`gregor_group_lag{group="g",topic="a",partition="0"}`:    1,
		`gregor_group_offset{group="g",topic="a",partition="0"}`: 1,
		`gregor_group_state{group="g",state="Empty"}`:            1,
		`gregor_group_members{group="new"}`:                      1,
		`gregor_group_max_lag_seconds{group="x\"\\\n"}`:          0,
		`gregor_group_unmeasured_offsets`:                        0,
	})
	age := got[`gregor_group_lag_seconds{group="g",topic="a",partition="0"}`]
	if largest := got[`gregor_group_max_lag_seconds{group="g"}`]; age < 60 || age != largest {
		t.Errorf("the lag is %v s and the group's largest %v s, want both at least 60", age, largest)
	}
	if _, ok := got[`gregor_group_max_lag_seconds{group="new"}`]; ok {
		t.Error("a group without offsets has a lag")
	}
}

func TestSeriesOfDeletedTopicDisappear(t *testing.T) {
	b, c := startBusy(t, broker.Config{})
	b.Scrape()
	b.DeleteTopic("a")
	if text := b.Scrape(); strings.Contains(text, `topic="a"`) {
		t.Errorf("series are left:\n%s", text)
	}
	c.CreateTopic("a", 1)
	expect(t, scrape(t, b), map[string]float64{`gregor_topic_produced_records_total{topic="a"}`: 0})
}

func TestSeriesLimit(t *testing.T) {
	count := func(b *brokertest.Broker) (limited, dropped int) {
		got := scrape(t, b)
		for series := range got {
			if strings.Contains(series, "{topic=") || strings.Contains(series, "{group=") {
				limited++
			}
		}
		return limited, int(got["gregor_metrics_dropped_series"])
	}
	unlimited, _ := startBusy(t, broker.Config{})
	all, _ := count(unlimited)
	var lines kafkatest.LogBuffer
	logger := slog.New(slog.NewTextHandler(&lines, nil))
	b, _ := startBusy(t, broker.Config{Logger: logger}, "gregor.metrics.max.series", "13")
	for range 2 {
		if kept, dropped := count(b); kept != 13 || dropped != all-13 {
			t.Errorf("%d kept and %d dropped of %d", kept, dropped, all)
		}
	}
	if n := strings.Count(lines.String(), fmt.Sprint("limit=13 needed=", all)); n != 1 {
		t.Errorf("%d warnings in\n%s", n, lines.String())
	}
}

func TestSecuredBrokerHidesNames(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		hide := []string{"gregor.metrics.hide.names", "true"}
		open, _ := startBusy(t, broker.Config{}, hide...)
		if !strings.Contains(open.Scrape(), `topic="a"`) {
			t.Error("a broker that is open to everyone hides its topics")
		}
		b, _ := startBusy(t, broker.Config{}, append(hide,
			"authorizer.class.name", "kafka.security.authorizer.AclAuthorizer", "super.users", "User:ANONYMOUS")...)
		raise(b).Set([]problem.Problem{{Kind: problem.GroupStuck, Subject: problem.Group("g")}})
		text := b.Scrape()
		if strings.Contains(text, `topic="`) || strings.Contains(text, `group="`) || !strings.Contains(text, "gregor_problem{") {
			t.Errorf("got\n%s", text)
		}
	})
}

func TestDocsMatchMetrics(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startBusy(t, broker.Config{})
		c.Fetch("a", 0, 99, 0)
		raise(b).Set([]problem.Problem{{Kind: problem.GroupStuck, Subject: problem.Group("g")}})
		text := b.Scrape()
		leader := brokertest.StartReplicated(t, broker.Config{}, listenerKey, anyPort)
		leader.Claim(0, 1)
		text += leader.Scrape()
		q := brokertest.StartCluster(t, 3, listenerKey, anyPort)
		waittest.For(t, func() bool {
			text += quorumLeader(t, q).Scrape()
			return strings.Contains(text, "\ngregor_quorum_member_up{")
		})
		read := func(name string) string {
			content, err := os.ReadFile("../../../../docs/operations/" + name)
			if err != nil {
				t.Fatal(err)
			}
			return string(content)
		}
		metric := regexp.MustCompile(`\b(gregor|process)_\w+`)
		label := regexp.MustCompile(`(?:\$labels\.|\{\{)(\w+)`)
		for _, file := range []string{"monitoring/alerts.yml", "monitoring/dashboard.json"} {
			for _, name := range metric.FindAllString(read(file), -1) {
				if runtime.GOOS != "linux" && strings.HasPrefix(name, "process_") {
					continue
				}
				if !strings.Contains(text, "\n"+name+" ") && !strings.Contains(text, "\n"+name+"{") {
					t.Errorf("%s uses the unknown metric %s", file, name)
				}
			}
			for _, m := range label.FindAllStringSubmatch(read(file), -1) {
				if m[1] != "instance" && m[1] != "job" && !strings.Contains(text, m[1]+`="`) {
					t.Errorf("%s uses the unknown label %s", file, m[1])
				}
			}
		}
		checkReference(t, read("../reference/metrics.md"), text)
	})
}

// checkReference requires a row with the right labels for each series of a scrape.
func checkReference(t testing.TB, page, scraped string) {
	rows := map[string]string{}
	row := regexp.MustCompile(`(?m)^\| (gregor_\w+) \| (\w+) \| (.*?) \|`)
	for _, m := range row.FindAllStringSubmatch(strings.ReplaceAll(page, "`", ""), -1) {
		name, kind, labels := m[1], m[2], m[3]
		rows[name] = labels
		if kind == "histogram" {
			rows[name+"_sum"], rows[name+"_count"] = labels, labels
			rows[name+"_bucket"] = strings.TrimPrefix(labels+", le", ", ")
		}
	}
	value := regexp.MustCompile(`="[^"]*"`)
	for _, m := range regexp.MustCompile(`(?m)^(gregor_\w+)(?:\{(.*)\})? `).FindAllStringSubmatch(scraped, -1) {
		want := strings.ReplaceAll(value.ReplaceAllString(m[2], ""), ",", ", ")
		if got, listed := rows[m[1]]; !listed || got != want {
			t.Fatalf("metrics.md lacks %s with the labels %q; see reference_test.go in package monitoring", m[1], want)
		}
	}
}
