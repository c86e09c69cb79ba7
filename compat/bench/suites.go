package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/compat/bench/internal/features"
	"gregor/compat/bench/internal/mirror"
	"gregor/compat/bench/internal/tiered"
	"gregor/compat/bench/work"
)

// suite is what -suite names. The zero value is the run without that flag.
type suite struct {
	names  []string        // selects from the workloads that also run without -suite
	own    []work.Workload // or has workloads that run only in this suite, and only on gregor
	rounds int             // by default
}

func suites() map[string]suite {
	return map[string]suite{
		"headline": {rounds: 1, names: strings.Fields(`
			produce-1k produce-100b produce-lz4 produce-snappy produce-zstd produce-gzip tail-10 backlog
			produce-one-in-flight beside-writer beside-unsynced beside-compaction beside-move beside-writer-1000
			fs-ext4-nojournal fs-xfs fs-ext4-journal tls-produce tls-fetch tls-idle acls-100000 file-limit`)},
		"steady": {rounds: 1, names: strings.Fields(`
			steady-timeline steady-rolls steady-return steady-stall steady-secure steady-crash steady-sweep`)},
		"summary": {rounds: 3, names: strings.Fields(`
			ack-6 end-to-end transactions produce-1k produce-wide produce-lz4 produce-zstd produce-one-in-flight
			raw-fetch start-empty tls-produce tls-fetch replication-produce replication-ack-500 replication-create
			replication-kill-controller volume-ack volume-java-1 volume-java-6 volume-replication`)},
		"manual": {rounds: 3, names: strings.Fields(`
			ack-6 end-to-end produce-1k produce-lz4 produce-one-in-flight raw-fetch start-empty tls-produce
			tls-fetch replication-produce replication-ack-500 replication-kill-controller volume-ack volume-java-1
			volume-java-1-128k volume-java-6 steady-timeline steady-stall steady-secure steady-sweep`)},
		"features": {rounds: 3, own: features.Workloads()},
		"cli":      {rounds: 3, own: features.Commands()},
		"mirror":   {rounds: 1, own: mirror.Workloads()},
		"tiered":   {rounds: 5, own: tiered.Workloads()},
		"backup":   {rounds: 5, own: tiered.BackupWorkloads()},
	}
}

func suiteNames() string { return strings.Join(slices.Sorted(maps.Keys(suites())), ", ") }

func (o *options) setSuite(name string) error {
	var known bool
	if o.suite, known = suites()[name]; !known {
		return fmt.Errorf("want one of %s", suiteNames())
	}
	o.manual = name == "manual"
	o.brief = name == "summary" || o.manual
	return nil
}

// workloads returns the workloads of a stage that were asked for.
func (o *options) workloads(stage work.Stage) []work.Workload {
	all, names := slices.Clone(o.suite.own), o.suite.names
	if all == nil {
		all = append(o.steady.Workloads(names != nil), work.All()...)
	}
	return slices.DeleteFunc(all, func(w work.Workload) bool {
		return w.Stage != stage || !o.pattern.MatchString(w.Name) || (w.Name == work.FullLoad && o.duration <= 0) ||
			(names != nil && !slices.Contains(names, w.Name))
	})
}
