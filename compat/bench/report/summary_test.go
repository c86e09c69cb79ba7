package report

import (
	"encoding/xml"
	"slices"
	"strings"
	"testing"
)

func TestHeadlinesNameMetrics(t *testing.T) {
	for _, h := range headlines() {
		for _, key := range []string{h.key, h.baseline, h.goal} {
			if key != "" && !slices.ContainsFunc(Metrics(), func(m Metric) bool { return m.Key == key }) {
				t.Errorf("%s: no metric %s", h.label, key)
			}
		}
	}
}

func summaryResults() Results {
	return Results{
		"produce-1k/mb":       {Gregor: {900}, KafkaDefault: {600}},
		"produce-1k/bare":     {Gregor: {1000}},
		"produce-1k/share":    {Gregor: {0.9}},
		"fs-xfs/p50":          {Gregor: {0.5}, KafkaDefault: {0.25}},
		"fs-xfs/sync":         {Gregor: {0.2}},
		"beside-writer/p99":   {Gregor: {60}, KafkaDefault: {6}},
		"beside-writer/bare":  {Gregor: {20}},
		"beside-writer/ratio": {Gregor: {3}},
		"idle/rss":            {Gregor: {12}},
	}
}

func TestSummary(t *testing.T) {
	want := `| Workload | gregor | Kafka | gregor is | Baseline | Goal |
| --- | --: | --: | --- | --- | --- |
| Produce 1 KiB records | 900 MB/s | 600 MB/s | 1.5× ahead | bare loop: 1000 MB/s | ≥ 2× Kafka or 0.800 of bare: met |
| Ack p50 on XFS | 0.500 ms | 0.250 ms | **2.0× behind** | one sync: 0.200 ms | ≤ Kafka + 1.5 syncs: met |
| Ack p99 beside another writer | 60 ms | 6 ms | **10.0× behind** | bare loop: 20 ms | ≤ 2× baseline: missed |
| Memory of an idle broker | 12 MB |  |  |  | ≤ 15: met |
`
	if got := Summary(summaryResults()); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestChartHasTheRowsThatAreBehind(t *testing.T) {
	var svg struct {
		Rects []struct {
			Class string `xml:"class,attr"`
		} `xml:"rect"`
	}
	if err := xml.Unmarshal([]byte(Chart(summaryResults())), &svg); err != nil {
		t.Fatal(err)
	}
	var classes []string
	for _, r := range svg.Rects {
		classes = append(classes, r.Class)
	}
	if got, want := strings.Join(classes, " "), "page ahead behind behind"; got != want {
		t.Errorf("rectangles %q, want %q", got, want)
	}
}
