package report

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
)

// headline is a row of the summary and of the chart. Its label stands on its own.
type headline struct {
	key, label   string
	baseline, of string // key and name of the figure that the goal refers to, if that is not Kafka's
	goal         string // key of the metric that has the goal, if that is not key
}

func headlines() []headline {
	h := []headline{
		{"produce-1k/mb", "Produce 1 KiB records", "produce-1k/bare", "bare loop", ""},
		{key: "produce-1k/cpu", label: "Produce 1 KiB records, CPU"},
		{"produce-100b/mb", "Produce 100 B records", "produce-100b/bare", "bare loop", ""},
		{key: "raw-produce-1x1k/mb", label: "Produce one 1 KiB record per request"},
	}
	for _, codec := range codecs() {
		h = append(h, headline{key: "produce-" + codec + "/mb", label: "Produce with " + codec},
			headline{key: "produce-" + codec + "/cpu", label: "Produce with " + codec + ", CPU"})
	}
	h = append(h,
		headline{"raw-fetch-8/gb", "Fetch from the page cache", "raw-fetch-8/bare", "bare sendfile", "raw-fetch-8/ratio"},
		headline{"backlog/mb", "Fetch from the disk", "backlog/bare", "bare read", "backlog/share"},
		headline{key: "tail-10/cpu", label: "10 consumers at the tail, CPU"},
		headline{key: "ack/p50", label: "Ack p50"}, headline{"ack/p99", "Ack p99", "ack/bare", "bare loop", ""},
		headline{key: "end-to-end/p99", label: "End to end p99"},
	)
	for _, fs := range filesystems() {
		h = append(h, headline{fs[0] + "/p50", "Ack p50 on " + fs[1], fs[0] + "/sync", "one sync", ""})
	}
	for _, on := range [][2]string{{"", ""}, {"-1000", ", 1,000 partitions"}} {
		name := "beside-writer" + on[0]
		h = append(h, headline{name + "/p99", "Ack p99 beside another writer" + on[1], name + "/bare", "bare loop", name + "/ratio"})
		for _, n := range neighbours() {
			name := "beside-" + n[0] + on[0]
			h = append(h, headline{name + "/p99", "Ack p99 beside " + n[1] + on[1], name + "/quiet", "alone", name + "/ratio"})
		}
	}
	return append(h,
		headline{"backlog/p99", "Ack p99 beside a fetch from the disk", "backlog/quiet", "alone", "backlog/ratio"},
		headline{key: "tls-produce/mb", label: "Produce over TLS"}, headline{key: "tls-produce/cpu", label: "Produce over TLS, CPU"},
		headline{key: "tls-fetch/mb", label: "Fetch over TLS"}, headline{key: "tls-fetch/cpu", label: "Fetch over TLS, CPU"},
		headline{key: "tls-idle/connection", label: "Memory of an idle TLS connection"},
		headline{"acls-100000/rate", "Requests with 100,000 ACLs", "acls-100000/none", "no authorizer", "acls-100000/share"},
		headline{key: "idle/rss", label: "Memory of an idle broker"}, headline{key: "start-empty/ms", label: "Start, empty"},
		headline{key: "file-limit-10000/rss", label: "Memory with 10,000 partitions"},
		headline{key: "file-limit-10000/clean", label: "Start with 10,000 partitions"},
		headline{"file-limit-100000/rss", "Memory with 100,000 partitions", "file-limit-10000/rss", "10,000", "file-limit/rss-growth"},
		headline{"file-limit-100000/clean", "Start with 100,000 partitions", "file-limit-10000/clean", "10,000", "file-limit/clean-growth"},
	)
}

func metric(key string) Metric {
	all := Metrics()
	return all[slices.IndexFunc(all, func(m Metric) bool { return m.Key == key })]
}

// figure is a median with its unit, or nothing.
func (r Results) figure(key, broker string) string {
	if len(r[key][broker]) == 0 {
		return ""
	}
	return format(r.median(key, broker)) + strings.Replace(" "+metric(key).Unit, " 1/s", "/s", 1)
}

// advantage is how many times better gregor's figure is than Kafka's: below 1 where gregor is behind.
func (r Results) advantage(key string) (times float64, ok bool) {
	times = r.median(key, KafkaDefault) / r.median(key, Gregor)
	if strings.HasSuffix(metric(key).Unit, "/s") {
		times = 1 / times
	}
	return times, times > 0 && !math.IsInf(times, 0)
}

// Summary is a Markdown table of the headline figures of gregor and Kafka, with the baselines that their goals refer
// to.
func Summary(r Results) string {
	var b strings.Builder
	b.WriteString("| Workload | gregor | Kafka | gregor is | Baseline | Goal |\n| --- | --: | --: | --- | --- | --- |\n")
	for _, h := range headlines() {
		if len(r[h.key][Gregor]) == 0 {
			continue
		}
		var standing, baseline, goal string
		if times, ok := r.advantage(h.key); ok && times >= 1 {
			standing = fmt.Sprintf("%.1f× ahead", times)
		} else if ok {
			standing = fmt.Sprintf("**%.1f× behind**", 1/times)
		}
		if figure := r.figure(h.baseline, Gregor); figure != "" {
			baseline = h.of + ": " + figure
		}
		if h.goal != "" {
			v := verdict(r, metric(h.goal))
			goal = v[0] + "× baseline: " + v[1]
		} else if v := verdict(r, metric(h.key)); v[0] != "" {
			goal = strings.Replace(v[0], "×", "× Kafka", 1) + ": " + v[1]
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s | %s |\n",
			h.label, r.figure(h.key, Gregor), r.figure(h.key, KafkaDefault), standing, baseline, goal)
	}
	return b.String()
}

// The chart's measures, in pixels.
const (
	chartWidth = 920
	chartTop   = 56
	rowHeight  = 20
	labelEnd   = 320
	axis       = 530 // where gregor equals Kafka
	doubling   = 28
	longestBar = 5 * doubling
)

// Chart is an SVG image with a bar for each headline figure that both brokers have, on a logarithmic scale. It brings
// its own background, so it reads the same on a light and a dark page.
func Chart(r Results) string {
	var body strings.Builder
	text := func(x float64, y int, anchor, s string) {
		fmt.Fprintf(&body, "<text x=\"%.0f\" y=\"%d\" text-anchor=\"%s\">%s</text>\n", x, y, anchor, html.EscapeString(s))
	}
	text(chartWidth/2, 20, "middle", "gregor, which syncs before it acknowledges, beside Apache Kafka, which does not")
	text(axis-8, 44, "end", "← gregor is behind")
	text(axis+8, 44, "start", "gregor is ahead →")
	text(chartWidth-12, 44, "end", "gregor / Kafka")
	y := chartTop
	for _, h := range headlines() {
		times, ok := r.advantage(h.key)
		if !ok {
			continue
		}
		length := min(math.Abs(math.Log2(times))*doubling, longestBar)
		left, class, end, anchor := float64(axis), "ahead", axis+length+5, "start"
		if times < 1 {
			left, class, end, anchor, times = axis-length, "behind", axis-length-5, "end", 1/times
		}
		fmt.Fprintf(&body, "<rect class=\"%s\" x=\"%.1f\" y=\"%d\" width=\"%.1f\" height=\"14\"/>\n", class, left, y, length)
		text(labelEnd, y+11, "end", h.label)
		text(end, y+11, anchor, fmt.Sprintf("%.1f×", times))
		text(chartWidth-12, y+11, "end", format(r.median(h.key, Gregor))+" / "+r.figure(h.key, KafkaDefault))
		y += rowHeight
	}
	text(axis, y+16, "middle", "Logarithmic scale; bars end at 32×")
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" role="img">
<title>How many times gregor is ahead of Apache Kafka or behind it</title>
<style>
text { font: 12px sans-serif; fill: #1f2328 } .page { fill: #ffffff } .ahead { fill: #2f81f7 } .behind { fill: #db6d28 }
@media (prefers-color-scheme: dark) { text { fill: #e6edf3 } .page { fill: #0d1117 } }
</style>
<rect class="page" width="%[1]d" height="%[2]d" rx="6"/>
%[3]s<path d="M%[4]d 32V%[5]d" stroke="#848d97"/>
</svg>
`, chartWidth, y+28, body.String(), axis, y)
}
