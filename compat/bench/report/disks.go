package report

import (
	"fmt"
	"strings"
)

// neighbours are the names and descriptions of the broker's own work in the workloads beside-*.
func neighbours() [][2]string {
	return [][2]string{{"unsynced", "an unsynced topic"}, {"compaction", "compaction"}, {"move", "a log move"}}
}

func filesystems() [][2]string {
	return [][2]string{
		{"fs-ext4-nojournal", "ext4 without a journal"}, {"fs-xfs", "XFS"}, {"fs-ext4-journal", "ext4 with a journal"},
	}
}

func codecs() []string { return []string{"lz4", "snappy", "zstd", "gzip"} }

// besideMetrics are the rows about acknowledgements on a shared disk and on other file systems.
func besideMetrics() []Metric {
	var m []Metric
	for _, on := range [][2]string{{"", "6"}, {"-1000", "1,000"}} {
		label := func(what string) string { return fmt.Sprintf("ack on %s partitions beside %s, p99", on[1], what) }
		name := "beside-writer" + on[0]
		m = append(m,
			Metric{name + "/p99", label("another writer"), "ms", nil},
			Metric{name + "/quiet", "… without it", "ms", nil},
			Metric{name + "/bare", "… bare write+fdatasync loop beside it", "ms", nil},
			Metric{name + "/bare-call", "… one write+fdatasync of that loop", "ms", nil},
			Metric{name + "/ratio", "… multiple of the bare loop", "", lessThan(2)},
		)
		for _, n := range neighbours() {
			name := "beside-" + n[0] + on[0]
			m = append(m,
				Metric{name + "/p99", label(n[1]), "ms", nil},
				Metric{name + "/quiet", "… without it", "ms", nil},
				Metric{name + "/ratio", "… multiple of that", "", lessThan(3)},
			)
		}
	}
	for _, fs := range filesystems() {
		goal := &Goal{Limit: 1, Plus: fs[0] + "/sync"}
		m = append(m,
			Metric{fs[0] + "/p50", "ack on 6 partitions, loop device with " + fs[1] + ", p50", "ms", goal},
			Metric{fs[0] + "/p99", "… p99", "ms", nil},
			Metric{fs[0] + "/sync", "… one durable write, p50", "ms", nil},
		)
	}
	return append(m,
		Metric{"limited-disk/p50", "5,000 records/s on 200 partitions, 3,000 disk operations/s, p50", "ms", nil},
		Metric{"limited-disk/p99", "… p99", "ms", lessThan(10)},
		Metric{"limited-disk/operations", "… operations used", "1/s", nil},
	)
}

// bulkMetrics are the rows of a workload that also runs on the bare server for large requests. cpu may be nil.
func bulkMetrics(name, label string, cpu *Goal) []Metric {
	return []Metric{
		{name + "/mb", label, "MB/s", least(1)},
		{name + "/cpu", "… broker CPU", "s/GB", cpu},
		{name + "/bare-mb", "… a bare server that checks, and syncs if the broker does", "MB/s", nil},
		{name + "/share", "… share of that", "", nil},
	}
}

// bulkBaseline returns the key of the bare server's rate if key is a rate of bulkMetrics, or else "".
func bulkBaseline(key string) string {
	name, isRate := strings.CutSuffix(key, "/mb")
	if isRate && (name == "tls-produce" || strings.HasPrefix(name, "produce-")) {
		return name + "/bare-mb"
	}
	return ""
}

// loadMetrics are the rows about compression, consumers and many partitions.
func loadMetrics() []Metric {
	var m []Metric
	for _, codec := range codecs() {
		name := "produce-" + codec
		m = append(m, bulkMetrics(name, "produce JSON with "+codec+", bytes before compression", most(1))...)
	}
	m = append(m, bulkMetrics("produce-lz4-40", "produce JSON with lz4, 40 requests in flight", nil)...)
	m = append(m, bulkMetrics("produce-one-in-flight", "one request of 1 MiB in flight, 16 partitions, a consumer", nil)...)
	m = append(m,
		Metric{"tail-10/mb", "10 consumers at the tail, all together", "MB/s", nil},
		Metric{"tail-10/cpu", "… broker CPU", "s/GB", most(0.2)},
		Metric{"tail-10/bare-cpu", "… CPU of a bare server", "s/GB", nil},
		Metric{"backlog/mb", "fetch of a backlog that is not in the page cache", "MB/s", nil},
		Metric{"backlog/bare", "… bare sequential read of the same files", "MB/s", nil},
		Metric{"backlog/share", "… share of the bare read", "", atLeast(0.9)},
		Metric{"backlog/quiet", "… a producer's p99 before", "ms", nil},
		Metric{"backlog/p99", "… and during the fetch", "ms", nil},
		Metric{"backlog/bare-p99", "… p99 of a bare write+fdatasync loop beside the bare read", "ms", nil},
		Metric{"backlog/ratio", "… multiple of before", "", lessThan(2)},
	)
	for _, n := range [][2]string{{"file-limit-10000", "10,000"}, {"file-limit-100000", "100,000"}} {
		m = append(m,
			Metric{n[0] + "/rss", n[1] + " partitions with 4,096 files, memory (RSS)", "MB", nil},
			Metric{n[0] + "/create", "… creation and first record, per partition", "ms", nil},
			Metric{n[0] + "/clean", "… start after a clean stop", "ms", nil},
			Metric{n[0] + "/killed", "… start after kill -9", "ms", nil},
		)
	}
	return append(m,
		Metric{"file-limit/rss-growth", "100,000 partitions ÷ 10,000: memory", "", lessThan(10)},
		Metric{"file-limit/clean-growth", "… start after a clean stop", "", lessThan(10)},
		Metric{"file-limit/killed-growth", "… start after kill -9", "", lessThan(10)},
	)
}

func securityMetrics() []Metric {
	return append(bulkMetrics("tls-produce", "TLS: prebuilt requests of 8 × 64 KiB", most(0.5)), []Metric{
		{"tls-fetch/mb", "TLS: fetch from page cache, 8 connections", "MB/s", least(1.5)},
		{"tls-fetch/cpu", "… broker CPU", "s/GB", most(0.5)},
		{"tls-idle/connection", "TLS: memory of an idle connection, of 2,000", "kB", lessThan(25)},
		{"acls-100000/rate", "small unsynced requests with 100,000 ACLs", "1/s", nil},
		{"acls-100000/none", "… without an authorizer", "1/s", nil},
		{"acls-100000/share", "… share of that, median of 20 pairs", "", atLeast(0.97)},
		{"acls-100000/error", "… standard error of the share", "", nil},
	}...)
}
