package tiered

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
	"gregor/compat/deps"
	"gregor/compat/internal/seaweed"
)

// distantStore is the time of a request to a store in a cloud.
const distantStore = 30 * time.Millisecond

// benchmark is one round of a workload, which has a new store.
type benchmark struct {
	*work.Env
	name  string
	load  float64 // MB/s at which latencies are measured
	store *seaweed.Server
}

// Workloads returns the workloads about tiered topics.
func Workloads() []work.Workload {
	return []work.Workload{
		workload("tiered-consume", func(b *benchmark) (work.Values, error) { return b.compareReads(0) }),
		workload("tiered-consume-30ms", func(b *benchmark) (work.Values, error) { return b.compareReads(distantStore) }),
		workload("tiered-produce", (*benchmark).compareTopRates),
		workload("tiered-ack", (*benchmark).compareLatencies),
	}
}

// BackupWorkloads returns the workloads about the continuous backup.
func BackupWorkloads() []work.Workload {
	return []work.Workload{
		workload("backup-load", (*benchmark).backUpToStore),
		workload("backup-sink", (*benchmark).backUpToSink),
		workload("backup-upload", (*benchmark).compareUpload),
		workload("backup-restore", (*benchmark).compareRestore),
	}
}

func workload(name string, measure func(*benchmark) (work.Values, error)) work.Workload {
	run := func(e *work.Env) (work.Values, error) {
		ctx, b := e.Kind.Context(), &benchmark{Env: e, name: name, load: cmp.Or(e.Rate, 50)}
		weed, err := deps.SeaweedFS(ctx)
		if err != nil {
			return nil, err
		}
		dir, err := os.MkdirTemp(e.PeerDir, "store-")
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(dir)
		if b.store, err = seaweed.Start(ctx, weed, dir); err != nil {
			return nil, err
		}
		defer b.store.Stop()
		for _, variable := range b.store.Env() { // the brokers inherit the credentials
			key, value, _ := strings.Cut(variable, "=")
			if err := os.Setenv(key, value); err != nil {
				return nil, err
			}
		}
		return measure(b)
	}
	return work.Workload{Name: name, Stage: work.Start, Alone: true, Run: run}
}

// withBroker runs a broker that tiers to a prefix of the bucket.
func (b *benchmark) withBroker(addr, prefix string, use func(*target.Broker, *raw.Conn) error) error {
	settings := []string{
		"gregor.remote.url=" + seaweed.URL(addr, prefix), "gregor.remote.cache.bytes=268435456",
		"gregor.backup.scope=tiered",
		"remote.log.manager.task.interval.ms=100", "log.retention.check.interval.ms=200", "log.initial.task.delay.ms=0",
	}
	return b.withSettings(settings, use)
}

// withSettings runs a broker on a new directory, and removes that afterwards.
func (b *benchmark) withSettings(settings []string, use func(*target.Broker, *raw.Conn) error) error {
	broker, err := b.Kind.With(settings...).New(b.Kind.Context(), filepath.Join(b.Dir, b.Name), false)
	if err != nil {
		return err
	}
	if err = broker.Start(); err == nil {
		err = broker.Do(func(c *raw.Conn) error { return use(broker, c) })
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "%.3000s", broker.Grep("ERROR", "WARN"))
	}
	return errors.Join(err, broker.Remove())
}

// compare measures both sides once. measure returns the figures in the order of their names.
func (b *benchmark) compare(measure func(tiered bool) ([]float64, error), figures ...string) (work.Values, error) {
	if err := b.Settle(); err != nil {
		return nil, err
	}
	var keys []string
	for _, figure := range figures {
		keys = append(keys, b.name+"/"+figure)
	}
	return b.Compare(1, measure, keys...)
}

// cpuPerGB returns the seconds of CPU that a process spends for each GB of some work.
func cpuPerGB(pid int, bytes int64, work func() error) (float64, error) {
	before, err := target.CPU(pid)
	if err = errors.Join(err, work()); err != nil {
		return 0, err
	}
	after, err := target.CPU(pid)
	return (after - before).Seconds() / float64(bytes) * 1e9, err
}

func megabytesPerSecond(bytes int64, since time.Time) float64 {
	return float64(bytes) / 1e6 / time.Since(since).Seconds()
}
