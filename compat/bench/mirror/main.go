package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"gregor/compat/bench/target"
)

const mirrorMakerVersion = "4.3.1"

type benchmark struct {
	megabytes          int
	load               float64
	limit, window      time.Duration
	partitions         []int
	copiers            []string
	cache, dir, gregor string
	sourceDir          string
}

func main() {
	cache, _ := os.UserCacheDir() // without one, the folder is below the working directory
	b := benchmark{partitions: []int{6, 1000, 10000}}
	flag.IntVar(&b.megabytes, "mb", 3000, "size of the backlog in MB")
	flag.Float64Var(&b.load, "load", 0, "MB/s at which the lag is measured (default: half of each copier's top rate)")
	flag.DurationVar(&b.limit, "limit", 2*time.Minute, "longest wait for a copy")
	flag.DurationVar(&b.window, "window", 4*time.Second, "how long the lag is measured")
	flag.StringVar(&b.cache, "cache", filepath.Join(cache, "gregor-bench"), "folder on a disk for the jars and the data")
	flag.StringVar(&b.sourceDir, "source-dir", "/dev/shm", "folder for the source, which should not share the disk")
	flag.StringVar(&b.gregor, "gregor", "", "gregor binary (default: build it)")
	copiers := flag.String("copiers", "gregor,mirrormaker", "what to measure")
	flag.Func("partitions", "partition counts, with commas (default 6,1000,10000)", b.setPartitions)
	flag.Parse()
	b.copiers = strings.Split(*copiers, ",")
	if err := b.run(); err != nil {
		fmt.Fprintln(os.Stderr, "mirror:", err)
		os.Exit(1)
	}
}

func (b *benchmark) setPartitions(list string) error {
	b.partitions = nil
	for text := range strings.SplitSeq(list, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return fmt.Errorf("%q is not a number above 0", text)
		}
		b.partitions = append(b.partitions, n)
	}
	return nil
}

func (b *benchmark) run() (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	b.cache, err = filepath.Abs(b.cache)
	if err = errors.Join(err, target.CheckDir(b.cache)); err != nil {
		return err
	}
	if b.dir, err = os.MkdirTemp(b.cache, "mirror-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	if b.sourceDir, err = os.MkdirTemp(b.sourceDir, "mirror-"); err != nil {
		return fmt.Errorf("%w; name another folder with -source-dir", err)
	}
	defer os.RemoveAll(b.sourceDir)
	if b.gregor == "" {
		b.gregor = filepath.Join(b.dir, "gregor")
		if err := target.Build(ctx, "../..", b.gregor); err != nil {
			return err
		}
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "partitions\tcopier\tMB/s\tCPU s/GB\tof it broker\tpeak RSS MB\tof it broker\tload MB/s\t"+
		"lag p50 ms\tlag p99 ms")
	for _, partitions := range b.partitions {
		for _, copier := range b.copiers {
			began, t := time.Now(), trial{benchmark: b, partitions: partitions}
			if failure := t.run(ctx, copier); failure != nil {
				err = errors.Join(err, fmt.Errorf("%s with %d partitions: %w", copier, partitions, failure))
				continue
			}
			fmt.Fprintf(os.Stderr, "%s with %d partitions took %.0f s\n", copier, partitions, time.Since(began).Seconds())
			fmt.Fprintf(table, "%d\t%s\t%.0f\t%.2f\t%.2f\t%d\t%d\t%.0f\t%.1f\t%.1f\n", partitions, copier, t.rate/1e6,
				t.cpuPerGB, t.brokerCPUPerGB, t.peakRSS/1e6, t.brokerPeakRSS/1e6, t.reachedLoad/1e6,
				t.lag.Quantile(0.5).Seconds()*1e3, t.lag.Quantile(0.99).Seconds()*1e3)
		}
	}
	return errors.Join(err, table.Flush())
}
