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
	baseline, of string // key and name of a figure without a broker, or without the load
	unsynced     string // key of the bare server's figure beside the gregor that does not sync
	cpu          string // key of the broker's CPU, if it has no row of its own
	goal         string // key of the metric whose goal is judged with this row
	also, as     string // key of a further figure of each broker, and the words before it
}

// emulated starts the label of each row that is not measured on the local disk.
const emulated = "Emulated volume: "

func headlines() []headline { return append(localHeadlines(), volumeHeadlines()...) }

func localHeadlines() []headline {
	const write, bulk, sendfile = "one durable write", "four bare writers that sync", "bare sendfile"
	judged := func(key, label string) headline { return headline{key: key, label: label, goal: key} }
	rate := func(name, figure, label string) headline {
		return headline{key: name + figure, label: label, cpu: name + "/cpu", goal: name + figure}
	}
	beside := func(h headline, baseline, of string) headline {
		h.baseline, h.of = baseline, of
		return h
	}
	bare := func(h headline) headline {
		h.unsynced = strings.Replace(h.key, "/", "/bare-", 1)
		return beside(h, h.unsynced, "bare server")
	}
	inBulk := beside(rate("produce-1k", "/mb", "Produce 1 KiB records in bulk"), "produce-1k/bare", bulk)
	inBulk.unsynced = inBulk.baseline
	h := []headline{
		beside(bare(judged("ack-6/p50", "Ack p50")), "ack-6/sync", write),
		bare(headline{key: "ack-6/p99", label: "Ack p99"}),
		bare(judged("end-to-end/p50", "End to end p50")),
		bare(headline{key: "end-to-end/p99", label: "End to end p99"}),
		judged("produce-wide/rate", "Produce 200 B records to 1,000 partitions"),
		inBulk,
	}
	for _, codec := range []string{"lz4", "zstd"} {
		name := "produce-" + codec
		h = append(h, bare(rate(name, "/mb", "Produce with "+codec)))
	}
	const light = "replication-ack-500"
	return append(h,
		bare(rate("produce-one-in-flight", "/mb", "Produce with one request of 1 MiB in flight, and consume")),
		bare(rate("tls-produce", "/mb", "Produce over TLS")),
		rate("tls-fetch", "/mb", "Fetch over TLS"),
		beside(judged("raw-fetch-8/gb", "Fetch from the page cache, 8 connections"), "raw-fetch-8/bare", sendfile),
		rate("transactions/10", "", "Transactions of 10 producers"),
		headline{key: light + "/p50", label: "Three nodes at 500 records/s: ack p50", cpu: light + "/cores"},
		headline{key: light + "/p99", label: "Three nodes at 500 records/s: ack p99", goal: light + "/tail"},
		rate("replication-produce", "/mb", "Three nodes: produce 1 KiB records in bulk"),
		headline{
			key: "replication-create/ms", label: "Three nodes: create a topic",
			also: "replication-create/written", as: "first write after ",
		},
		headline{key: "replication-kill-controller/ms", label: "Three nodes: pause after kill -9 of the controller"},
		headline{key: "start-empty/ms", label: "Start"},
		headline{key: "idle/rss", label: "Idle memory, resident"},
		headline{key: "idle/rss-anonymous", label: "Idle memory, anonymous"},
	)
}

func volumeHeadlines() []headline {
	rate := func(name, label string) headline {
		return headline{key: name + "/mb", label: emulated + label, also: name + "/burst", as: "in a burst "}
	}
	java := func(name, label, bound string) headline {
		h := rate(name, "ProducerPerformance, "+label)
		h.baseline, h.of, h.goal = name+"/bound", bound, name+"/share"
		return h
	}
	larger := java("volume-java-1-128k", "1 partition, `batch.size=131072`", "the volume's limit")
	larger.goal = ""
	return []headline{
		{
			key: "volume-ack/p50", label: emulated + "ack p50", baseline: "volume-ack/sync", of: "one durable write",
			goal: "volume-ack/writes", also: "volume-ack/operations",
		},
		{key: "volume-ack/p99", label: emulated + "ack p99"},
		java("volume-java-1", "1 partition", "80 KiB for each durable write"),
		larger,
		java("volume-java-6", "6 partitions", "the bandwidth"),
		rate("volume-replication", "three nodes, 1 partition"),
	}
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
	return grouped(r.median(key, broker)) + strings.NewReplacer(" records/s", "/s", " 1/s", "/s").Replace(" "+metric(key).Unit)
}

// spread is figure with the lowest and the highest of several rounds.
func (r Results) spread(key, broker string) string {
	rounds := r[key][broker]
	if len(rounds) < 2 {
		return r.figure(key, broker)
	}
	return fmt.Sprintf("%s (%s–%s)", r.figure(key, broker), grouped(slices.Min(rounds)), grouped(slices.Max(rounds)))
}

// grouped is format with commas between the thousands.
func grouped(v float64) string {
	s := format(v)
	for at := len(s) - 3; at > 0 && v >= 100; at -= 3 {
		s = s[:at] + "," + s[at:]
	}
	return s
}

// overlap reports whether the rounds of a gregor and Kafka leave open which is ahead.
func (r Results) overlap(key, broker string) bool {
	gregor, kafka := r[key][broker], r[key][KafkaDefault]
	return slices.Min(gregor) <= slices.Max(kafka) && slices.Min(kafka) <= slices.Max(gregor)
}

// advantage is how many times better a gregor's figure is than Kafka's: below 1 where gregor is behind.
func (r Results) advantage(key, broker string) (times float64, ok bool) {
	times = r.median(key, KafkaDefault) / r.median(key, broker)
	if strings.HasSuffix(metric(key).Unit, "/s") {
		times = 1 / times
	}
	return times, times > 0 && !math.IsInf(times, 0)
}

const equal = "equal"

// factor writes an advantage without its direction.
func factor(times float64) string {
	if s := fmt.Sprintf("%.1f×", max(times, 1/times)); s != "1.0×" {
		return s
	}
	return equal
}

// standing compares a gregor with Kafka at its defaults.
func (r Results) standing(key, broker string) string {
	times, ok := r.advantage(key, broker)
	if !ok {
		return ""
	}
	s := factor(times)
	switch {
	case s == equal:
		return s
	case times < 1:
		s = "**" + s + " behind**"
	default:
		s += " ahead"
	}
	if r.overlap(key, broker) {
		s += ", within the spread"
	}
	return s
}

// cell is all that a row shows of one broker.
func (r Results) cell(h headline, broker string) string {
	text := r.spread(h.key, broker)
	if cpu := r.figure(h.cpu, broker); cpu != "" {
		text += " at " + cpu
	}
	if also := r.figure(h.also, broker); also != "" {
		text += "; " + h.as + also
	}
	return text
}

// Summary is a Markdown table of the headline figures of gregor and Kafka, with their spread and their baselines.
func Summary(r Results) string {
	var b strings.Builder
	measured := func(broker string) bool {
		return slices.ContainsFunc(headlines(), func(h headline) bool { return len(r[h.key][broker]) > 0 })
	}
	noSync := measured(GregorNoSync)
	shown := []bool{true, true, noSync, true, true, noSync, measured(KafkaSynced), true}
	row := func(cells ...string) {
		for i, cell := range cells {
			if shown[i] {
				b.WriteString("| " + cell + " ")
			}
		}
		b.WriteString("|\n")
	}
	row("Workload", "gregor", "gregor without syncs", "Kafka", "gregor is", "Without syncs, it is",
		"Kafka with `flush.messages=1`", "Baseline")
	row("---", "--:", "--:", "--:", "---", "---", "--:", "---")
	for _, h := range headlines() {
		if len(r[h.key][Gregor]) == 0 {
			continue
		}
		var baseline string
		if figure := r.spread(h.baseline, Gregor); figure != "" {
			baseline = h.of + ": " + figure
		}
		if figure := r.spread(h.unsynced, GregorNoSync); figure != "" {
			baseline += "; bare without syncs: " + figure
		}
		row(h.label, r.cell(h, Gregor), r.cell(h, GregorNoSync), r.cell(h, KafkaDefault),
			r.standing(h.key, Gregor), r.standing(h.key, GregorNoSync), r.cell(h, KafkaSynced), baseline)
	}
	return b.String()
}

// Goals is the header and a row for each goal of the headline figures, in the form of Table.
func Goals(r Results) [][]string {
	rows := [][]string{{"", "unit", Gregor, KafkaDefault, "÷ " + KafkaDefault, "baseline", "goal", ""}}
	add := func(label, key, baseline string) {
		gregor, kafka, m := r.median(key, Gregor), r.median(key, KafkaDefault), metric(key)
		row := []string{label, m.Unit, format(gregor), format(kafka), format(gregor / kafka), format(r.median(baseline, Gregor))}
		rows = append(rows, append(row, verdict(r, m)...))
	}
	for _, h := range headlines() {
		if len(r[h.key]) == 0 {
			continue
		}
		if h.goal == h.key {
			add(h.label, h.goal, h.baseline)
		} else if h.goal != "" {
			add(h.label+" "+metric(h.goal).Label, h.goal, "")
		}
		if h.cpu != "" {
			add("… CPU", h.cpu, "")
		}
	}
	return rows
}

// The chart's measures, in pixels.
const (
	chartWidth = 960
	chartTop   = 56
	rowHeight  = 20
	labelEnd   = 360
	axis       = 570 // where gregor equals Kafka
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
	y, note := chartTop, "Logarithmic scale; bars end at 32×"
	onVolume := false
	for _, h := range headlines() {
		times, ok := r.advantage(h.key, Gregor)
		if !ok {
			continue
		}
		if !onVolume && strings.HasPrefix(h.label, emulated) {
			onVolume, y = true, y+rowHeight/2
			note += ". On the emulated volume, Kafka's rates are those that it sustains."
		}
		length := min(math.Abs(math.Log2(times))*doubling, longestBar)
		left, class, end, anchor := float64(axis), "ahead", axis+length+5, "start"
		if times < 1 {
			left, class, end, anchor = axis-length, "behind", axis-length-5, "end"
		}
		fmt.Fprintf(&body, "<rect class=\"%s\" x=\"%.1f\" y=\"%d\" width=\"%.1f\" height=\"14\"/>\n", class, left, y, length)
		text(labelEnd, y+11, "end", h.label)
		text(end, y+11, anchor, factor(times))
		text(chartWidth-12, y+11, "end", grouped(r.median(h.key, Gregor))+" / "+r.figure(h.key, KafkaDefault))
		y += rowHeight
	}
	text(chartWidth/2, y+16, "middle", note)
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
