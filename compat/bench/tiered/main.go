package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/stats"
	"gregor/compat/bench/target"
	"gregor/compat/deps"
	"gregor/compat/internal/seaweed"
)

type benchmark struct {
	megabytes, rounds  int
	load               float64
	delay, duration    time.Duration
	only, storeDir     string
	cache, dir, gregor string
	settings           []string
	sink               bool
	sinkFor            string

	store *seaweed.Server
	table *tabwriter.Writer
}

func main() {
	cache, _ := os.UserCacheDir() // without one, the folder is below the working directory
	b := benchmark{table: tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)}
	flag.IntVar(&b.megabytes, "mb", 600, "MB that a round reads or restores; a round of the producer writes half as much")
	flag.IntVar(&b.rounds, "rounds", 5, "rounds of each comparison")
	flag.Float64Var(&b.load, "load", 50, "MB/s at which the producer's latency is measured")
	flag.DurationVar(&b.delay, "delay", 30*time.Millisecond, "added to each request by -sink, and in the second reads")
	flag.DurationVar(&b.duration, "duration", 20*time.Second, "length of a round of -only backup")
	flag.StringVar(&b.only, "only", "", "consume, produce, backup, upload or restore (default: the first two)")
	flag.StringVar(&b.cache, "cache", filepath.Join(cache, "gregor-bench"), "folder on a disk for the data")
	flag.StringVar(&b.storeDir, "store-dir", "", "folder for the store, to keep it off the broker's disk")
	flag.StringVar(&b.gregor, "gregor", "", "gregor binary (default: build it)")
	flag.BoolVar(&b.sink, "sink", false, "with -only backup, use a stand-in for a store on another machine")
	flag.StringVar(&b.sinkFor, "serve-sink", "", "be that stand-in, in front of this address; -sink sets it")
	flag.Func("set", "a broker setting as key=value; may be repeated", func(setting string) error {
		b.settings = append(b.settings, setting)
		return nil
	})
	flag.Parse()
	if err := errors.Join(b.run(), b.table.Flush()); err != nil {
		fmt.Fprintln(os.Stderr, "tiered:", err)
		os.Exit(1)
	}
}

func (b *benchmark) run() (err error) {
	if b.sinkFor != "" {
		return serveSink(b.sinkFor, b.delay)
	}
	if b.megabytes < 400 || b.rounds < 1 || b.load < 1 || b.delay <= 0 {
		return errors.New("-mb must be at least 400, to exceed the broker's cache, and -rounds, -load and -delay above 0")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := target.CheckDir(b.cache); err != nil {
		return err
	}
	if b.dir, err = os.MkdirTemp(b.cache, "tiered-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	if b.storeDir, err = os.MkdirTemp(cmp.Or(b.storeDir, b.dir), "store-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.storeDir)
	if err := b.prepare(ctx); err != nil {
		return err
	}
	defer b.store.Stop()
	fmt.Fprintln(b.table, "figure\tbaseline\tmeasured\tratio\t±")
	switch b.only {
	case "":
		return errors.Join(b.compareReads(ctx, 0), b.compareReads(ctx, b.delay), b.compareProducers(ctx))
	case "consume":
		return errors.Join(b.compareReads(ctx, 0), b.compareReads(ctx, b.delay))
	case "produce":
		return b.compareProducers(ctx)
	case "backup":
		return b.compareBackup(ctx)
	case "upload":
		return b.compareUpload(ctx)
	case "restore":
		return b.compareRestore(ctx)
	}
	return fmt.Errorf("-only %s is not known; use consume, produce, backup, upload or restore", b.only)
}

// prepare builds gregor and starts the store. Brokers inherit its credentials.
func (b *benchmark) prepare(ctx context.Context) (err error) {
	if b.dir, err = filepath.Abs(b.dir); err == nil && b.gregor == "" {
		b.gregor = filepath.Join(b.dir, "gregor")
		err = target.Build(ctx, "../..", b.gregor)
	}
	weed, missing := deps.SeaweedFS(ctx)
	if err := errors.Join(err, missing); err != nil {
		return err
	}
	if b.store, err = seaweed.Start(ctx, weed, b.storeDir); err != nil {
		return err
	}
	for _, variable := range b.store.Env() {
		key, value, _ := strings.Cut(variable, "=")
		if err := os.Setenv(key, value); err != nil {
			b.store.Stop()
			return err
		}
	}
	return nil
}

// withBroker runs a broker on a new prefix of the bucket. Its cache is too small to help a second round.
func (b *benchmark) withBroker(
	ctx context.Context, addr, prefix string, use func(*target.Broker, *raw.Conn) error,
) error {
	settings := []string{
		"gregor.remote.url=" + seaweed.URL(addr, prefix), "gregor.remote.cache.bytes=268435456",
		"gregor.backup.scope=tiered",
		"remote.log.manager.task.interval.ms=100", "log.retention.check.interval.ms=200", "log.initial.task.delay.ms=0",
	}
	return b.withSettings(ctx, settings, use)
}

// withSettings runs a broker on a new directory, and removes that afterwards.
func (b *benchmark) withSettings(ctx context.Context, settings []string, use func(*target.Broker, *raw.Conn) error) error {
	kind := target.Gregor("gregor", b.gregor, append(settings, b.settings...))
	broker, err := kind.Until(ctx).New(ctx, filepath.Join(b.dir, "broker"), false)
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

// compare measures both sides in each round, each first in turn, and prints the medians of the named figures.
func (b *benchmark) compare(measure func(tiered bool) ([]float64, error), names ...string) error {
	values := make([][2][]float64, len(names))
	if err := target.Settle(b.dir); err != nil {
		return err
	}
	for turn := range 2 * b.rounds {
		side := (turn + turn/2) % 2
		figures, err := measure(side == 1)
		if err != nil {
			return fmt.Errorf("%s: %w", names[0], err)
		}
		for i, figure := range figures {
			values[i][side] = append(values[i][side], figure)
		}
	}
	for i, sides := range values {
		var ratios []float64
		for round, baseline := range sides[0] {
			ratios = append(ratios, sides[1][round]/baseline)
		}
		fmt.Fprintf(b.table, "%s\t%.2f\t%.2f\t%.2f\t%.2f\n",
			names[i], stats.Median(sides[0]), stats.Median(sides[1]), stats.Median(ratios), stats.MedianError(ratios))
	}
	return nil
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
