package report

import (
	"fmt"
	"slices"
)

// Names of the brokers that the table compares.
const (
	Gregor           = "gregor"
	GregorBase       = "gregor-base"        // another build of gregor
	GregorNoSync     = "gregor-nosync"      // acknowledges from the page cache, as Kafka does
	GregorBaseNoSync = "gregor-base-nosync" // both of these
	KafkaDefault     = "kafka"
	KafkaSynced      = "kafka-sync"
	KafkaOld         = "kafka-3.9" // the last that serves old clients
)

// Goal is a bound for gregor's figure.
type Goal struct {
	Limit    float64
	Least    bool   // at least Limit; else at most
	Absolute bool   // of the figure itself; else of its ratio to another broker's
	Against  string // that broker; empty: Kafka with its default
	Plus     string // key of the time of one durable write, which is added to that broker's figure
	Or       string // key of a metric whose goal may be met instead
}

// bareShare is the share of a bare server's rate that gregor has to reach where that server is behind Kafka.
const bareShare = 0.9

// Metric is one row of the table.
type Metric struct {
	Key   string // workload/figure
	Label string
	Unit  string
	Goal  *Goal // nil: none
}

func least(ratio float64) *Goal     { return &Goal{Limit: ratio, Least: true} }
func most(ratio float64) *Goal      { return &Goal{Limit: ratio} }
func leastOf39(ratio float64) *Goal { return &Goal{Limit: ratio, Least: true, Against: KafkaOld} }
func mostOf39(ratio float64) *Goal  { return &Goal{Limit: ratio, Against: KafkaOld} }
func atLeast(value float64) *Goal   { return &Goal{Limit: value, Least: true, Absolute: true} }
func lessThan(value float64) *Goal  { return &Goal{Limit: value, Absolute: true} }
func (g *Goal) met(v float64) bool  { return g.Least && v >= g.Limit || !g.Least && v <= g.Limit }
func (g *Goal) String() string {
	sign, unit := "≤", "×"
	if g.Least {
		sign = "≥"
	}
	if g.Absolute {
		unit = ""
	}
	if g.Plus != "" {
		return sign + " Kafka + 1 write"
	}
	if g.Or != "" {
		unit += " or " + format(metric(g.Or).Goal.Limit) + " of bare"
	}
	return sign + " " + format(g.Limit) + unit
}

// Metrics are all rows in the order of the table.
func Metrics() []Metric {
	return slices.Concat(steadyMetrics(), produceMetrics(), singleMetrics(), groupMetrics(), besideMetrics(),
		loadMetrics(), securityMetrics(), volumeMetrics(), clusterMetrics(), clusterSizeMetrics(), scaleMetrics(),
		featureMetrics(), commandMetrics(), mirrorMetrics(), tieredMetrics())
}

func produceMetrics() []Metric {
	var m []Metric
	for _, p := range []struct {
		name, size string
		rate, cpu  *Goal
	}{
		{"produce-1k", "1 KiB", least(1.28), most(0.5)}, // the rate is that before the commit log: 508 beside 396 MB/s
		{"produce-100b", "100 B", &Goal{Limit: 2, Least: true, Or: "produce-100b/share"}, nil},
	} {
		m = append(m,
			Metric{p.name + "/mb", "produce " + p.size + ", franz-go, 6 partitions", "MB/s", p.rate},
			Metric{p.name + "/cpu", "… broker CPU", "s/GB", p.cpu},
			Metric{p.name + "/bare", "… bare loops, which sync if the broker does", "MB/s", nil},
			Metric{p.name + "/bare-cpu", "… CPU of the bare loops", "s/GB", nil},
			Metric{p.name + "/share", "… share of the bare loop", "", atLeast(0.8)},
		)
	}
	return m
}

func singleMetrics() []Metric {
	m := []Metric{
		{"raw-produce-8x64k/mb", "prebuilt requests of 8 × 64 KiB", "MB/s", least(1.5)},
		{"raw-produce-8x64k/cpu", "… broker CPU", "s/GB", nil},
		{"raw-produce-1x1k/mb", "prebuilt requests of 1 × 1 KiB", "MB/s", least(3)},
		{"raw-produce-1x1k/cpu", "… broker CPU", "s/GB", nil},
		{"raw-produce-1x1k/bare-mb", "… a bare server", "MB/s", nil},
		{"ack/p50", "ack at 2,000 records/s, p50", "ms", most(1)},
		{"ack/p99", "… p99", "ms", most(0.5)},
		{"ack/p999", "… p99.9", "ms", nil},
		{"ack/bare", "… p99 of a bare write+fdatasync loop", "ms", nil},
		{"ack-6/p50", "ack on 6 partitions, p50", "ms", &Goal{Limit: 1, Plus: "ack-6/sync"}},
		{"ack-6/p99", "… p99", "ms", nil},
		{"ack-6/cpu", "… broker CPU of a record", "µs", most(2.0 / 3)},
		{"ack-6/sync", "… one durable write, p50", "ms", nil},
		{"ack-6/bare-p50", "… a bare server, p50", "ms", nil},
		{"ack-6/bare-p99", "… a bare server, p99", "ms", nil},
		{"ack-6/bare-cpu", "… a bare server, CPU of a record", "µs", nil},
		{"producers-2000/p50", "2,000 producers with a record a second each, p50", "ms", nil},
		{"producers-2000/p99", "… p99", "ms", nil},
		{"producers-2000/cpu", "… broker CPU of a record", "µs", most(2.0 / 3)},
		{"produce-wide/rate", "produce 200 B, franz-go, 1,000 partitions", "records/s", least(2)},
		{"produce-wide/cpu", "… broker CPU of a record", "µs", nil},
		{"end-to-end/p50", "end to end at 2,000 records/s, p50", "ms", most(1)},
		{"end-to-end/p99", "… p99", "ms", most(1.0 / 3)},
		{"end-to-end/p999", "… p99.9", "ms", nil},
		{"end-to-end/bare-p50", "… a bare server, p50", "ms", nil},
		{"end-to-end/bare-p99", "… a bare server, p99", "ms", nil},
	}
	for _, conns := range []int{1, 8} {
		name := fmt.Sprintf("raw-fetch-%d", conns)
		m = append(m,
			Metric{name + "/gb", fmt.Sprintf("fetch from page cache, %d connection(s)", conns), "GB/s", least(1)},
			Metric{name + "/cpu", "… broker CPU", "s/GB", most(1)},
			Metric{name + "/bare", "… bare sendfile loop of the same files", "GB/s", nil},
			Metric{name + "/ratio", "… share of the bare loop", "", atLeast(0.85)},
		)
	}
	for _, size := range [][2]string{{"16k", "16 KiB"}, {"1m", "1 MiB"}} {
		name := "old-backlog-" + size[0]
		m = append(m,
			Metric{name + "/gb", "fetch of old records from page cache, batches of " + size[1], "GB/s", nil},
			Metric{name + "/cpu", "… broker CPU", "s/GB", most(1)},
			Metric{name + "/fresh-cpu", "… broker CPU while they were fresh", "s/GB", nil},
		)
	}
	for _, codec := range []string{"none", "gzip"} {
		for _, conns := range []int{1, 8} {
			name := fmt.Sprintf("fetch-v2-%s-%d", codec, conns)
			m = append(m,
				Metric{name + "/mb", fmt.Sprintf("Fetch v2, converted, %s, %d connection(s)", codec, conns), "MB/s", leastOf39(1)},
				Metric{name + "/cpu", "… broker CPU", "s/GB", mostOf39(1)},
				Metric{name + "/rss", "… broker memory above before, per connection", "MB", nil},
			)
		}
	}
	m = append(m,
		Metric{"groups-1000/heartbeats", "1,000 groups of 3 members, heartbeats", "1/s", nil},
		Metric{"groups-1000/heartbeat-cpu", "… broker CPU of a heartbeat", "µs", nil},
		Metric{"groups-1000/commits", "… commits", "1/s", nil},
		Metric{"groups-1000/commit-cpu", "… broker CPU of a commit", "µs", nil},
		Metric{"groups-1000/commit/p50", "… a commit at 2,000 commits/s, p50", "ms", nil},
		Metric{"groups-1000/commit/p99", "… p99", "ms", nil},
		Metric{"groups-1000/commit/p999", "… p99.9", "ms", nil},
		Metric{"transactions/1", "transactions of 10 records of 1 KiB over 3 partitions, 1 producer", "1/s", least(1)},
		Metric{"transactions/1/cpu", "… broker CPU of one", "µs", nil},
		Metric{"transactions/10", "… 10 producers", "1/s", least(1.5)},
		Metric{"transactions/10/cpu", "… broker CPU of one", "µs", nil},
		Metric{"transactions/100", "… 100 producers", "1/s", least(1)},
		Metric{"transactions/100/cpu", "… broker CPU of one", "µs", nil},
	)
	m = append(m,
		Metric{"partitions-1000/first", "1,000 new partitions, first 3 batches to each", "ms", nil},
		Metric{"partitions-1000/p50", "1,000 partitions at 5,000 records/s, p50", "ms", nil},
		Metric{"partitions-1000/p99", "… p99", "ms", lessThan(10)},
		Metric{"partitions-1000/flood", "1,000 partitions, flood", "records/s", atLeast(100_000)},
		Metric{"compact-10m/mb", "compaction of 10 million keys, 3 records each", "MB/s", leastOf39(1)},
		Metric{"compact-10m/cpu", "… broker CPU", "s/GB", mostOf39(1)},
		Metric{"compact-10m/rss", "… broker memory above before", "MB", nil},
		Metric{"compact-10m/left", "… bytes that are left", "of 1", nil},
		Metric{"retention-1000/alone/p99", "ack at 2,000 records/s beside 1,000 idle partitions, p99", "ms", nil},
		Metric{"retention-1000/p99", "… while retention empties them, p99", "ms", most(1)},
		Metric{"retention-1000/p999", "… p99.9", "ms", nil},
		Metric{"retention-1000/took", "… until they are empty", "ms", nil},
		Metric{"start-empty/ms", "start on an empty directory", "ms", lessThan(20)},
		Metric{"start-1000/clean", "start on 1,000 partitions, clean", "ms", nil},
		Metric{"start-1000/killed", "… after kill -9, all of them ready", "ms", lessThan(150)},
		Metric{"zookeeper-start-2000/ms", "start on ZooKeeper with 2,000 topics, until clients see all led", "ms", mostOf39(1)},
		Metric{"zookeeper-start-2000/rss", "… memory (RSS) then", "MB", nil},
		Metric{"zookeeper-create-1000/batch", "1,000 topics on ZooKeeper, one request, until all are led", "ms", mostOf39(1)},
		Metric{"zookeeper-create-1000/single", "… one by one", "ms", mostOf39(1)},
		Metric{"zookeeper-create-1000/p99", "… p99 of one", "ms", nil},
		Metric{"idle/rss", "idle memory (RSS)", "MB", lessThan(15)},
		Metric{"idle/rss-anonymous", "… without pages of files", "MB", nil},
		Metric{"idle/cpu", "idle CPU", "% of a core", lessThan(0.1)},
		Metric{"idle/connection", "memory of an idle connection, of 2,000", "kB", lessThan(20)},
	)
	return m
}

// clusterMetrics are the rows about three brokers, with three replicas and min.insync.replicas=2.
func clusterMetrics() []Metric {
	return []Metric{
		{"replication-kill-leader/ms", "3 replicas: no acks after kill -9 of the leader", "ms", most(1.0 / 6)},
		{"replication-kill-follower/ms", "… after kill -9 of a follower", "ms", most(0.1)},
		{"replication-pause-follower/ms", "… after a follower is paused", "ms", most(0.2)},
		{"replication-stop-leader/ms", "… after SIGTERM of the leader", "ms", most(0.5)},
		{"replication-kill-controller/ms", "… after kill -9 of a leader that is the controller", "ms", most(0.25)},
		{"replication-create/ms", "3 replicas: create a topic of 3 partitions, not on the controller", "ms", most(1.0 / 3)},
		{"replication-create/written", "… until each partition has acknowledged a record", "ms", nil},
		{"replication-produce/mb", "3 replicas: produce 1 KiB, franz-go, 6 partitions", "MB/s", least(2)},
		{"replication-produce/cpu", "… CPU of the three brokers", "s/GB", most(0.25)},
		{"replication-produce/rss", "… memory (RSS) of the three brokers", "MB", most(0.1)},
		{"replication-produce/zookeeper-rss", "… memory (RSS) of ZooKeeper", "MB", nil},
		{"replication-ack/p50", "3 replicas: ack at 2,000 records/s, p50", "ms", nil},
		{"replication-ack/p99", "… p99", "ms", most(0.25)},
		{"replication-ack/tail", "… as a multiple of p50", "", lessThan(5)},
		{"replication-ack/p999", "… p99.9", "ms", nil},
		{"replication-ack/cores", "… CPU of the three brokers", "cores", nil},
		{"replication-ack-500/p50", "3 replicas: ack at 500 records/s, p50", "ms", nil},
		{"replication-ack-500/p99", "… p99", "ms", nil},
		{"replication-ack-500/tail", "… as a multiple of p50", "", lessThan(5)},
		{"replication-ack-500/cores", "… CPU of the three brokers", "cores", nil},
		{"full-load/mb", "3 replicas: lasting full load, with retention", "MB/s", nil},
		{"full-load/cpu", "… CPU of the three brokers", "s/GB", nil},
		{"full-load/epochs", "… changes of leader epoch", "", lessThan(0)},
		{"full-load/isr", "… changes of ISR", "", lessThan(0)},
	}
}

func clusterSizeMetrics() []Metric {
	idle := func(name string, rss, cpu *Goal) []Metric {
		return []Metric{
			{name + "/rss", "… memory (RSS) of an idle node, highest", "MB", rss},
			{name + "/rss-lowest", "… lowest", "MB", nil},
			{name + "/rss-anonymous", "… without pages of files, highest", "MB", nil},
			{name + "/cpu", "… CPU of an idle node, highest", "% of a core", cpu},
			{name + "/cpu-lowest", "… lowest", "% of a core", nil},
		}
	}
	m := []Metric{{"cluster-empty/ms", "3 empty nodes: from the start to the first ack", "ms", most(0.2)}}
	m = append(m, idle("cluster-empty", lessThan(30), lessThan(3))...)
	for _, size := range []struct{ name, label string }{{"cluster-1000", "1,000"}, {"cluster-10000", "10,000"}} {
		m = append(m,
			Metric{size.name + "/create", "3 nodes, " + size.label + " partitions: create them and write to each", "ms", nil},
			Metric{size.name + "/write", "… write to each again", "ms", nil},
			Metric{size.name + "/failover", "… write to each after kill -9 of the controller", "ms", nil})
		m = append(m, idle(size.name, nil, nil)...)
	}
	for _, size := range [][2]string{{"idle-partitions-3000", "3,000"}, {"idle-partitions-30000", "30,000"}} {
		m = append(m,
			Metric{size[0] + "/p50", "3 nodes, ack at 500 records/s beside " + size[1] + " idle partitions, p50", "ms", nil},
			Metric{size[0] + "/p99", "… p99", "ms", nil},
			Metric{size[0] + "/alone", "… p50 without them", "ms", nil},
			Metric{size[0] + "/ratio", "… as a multiple of the p50 alone", "", lessThan(1.5)})
	}
	return m
}

// IsNoSync reports whether a broker is a gregor that does not sync.
func IsNoSync(broker string) bool { return broker == GregorNoSync || broker == GregorBaseNoSync }
