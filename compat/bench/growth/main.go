package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"gregor/compat/bench/target"
)

type benchmark struct {
	dir, gregor, only string
	idle              time.Duration
	scale             float64
	port              int

	// bulk has a token for each trial that starts, fills or empties its brokers. Many of those at once could starve the
	// heartbeats of the others. There are more tokens than cores, because a start mostly waits for elections.
	bulk chan struct{}
}

func main() {
	b := benchmark{bulk: make(chan struct{}, 2*runtime.NumCPU())}
	flag.StringVar(&b.dir, "dir", "/dev/shm", "folder for the brokers' data")
	flag.StringVar(&b.gregor, "gregor", "", "gregor binary (default: build it)")
	flag.StringVar(&b.only, "run", "", "only the rows that match this expression, such as 'topics/3|users'")
	flag.DurationVar(&b.idle, "idle", time.Minute, "how long the idle brokers are measured")
	flag.Float64Var(&b.scale, "scale", 1, "multiplies each N")
	flag.IntVar(&b.port, "port", 19000, "the first of the 100 ports to use")
	flag.Parse()
	if err := b.run(); err != nil {
		fmt.Fprintln(os.Stderr, "growth:", err)
		os.Exit(1)
	}
}

func (b *benchmark) run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	only, err := regexp.Compile(b.only)
	if err != nil {
		return err
	}
	if b.dir, err = os.MkdirTemp(b.dir, "gregor-growth-"); err != nil {
		return fmt.Errorf("%w; name another folder with -dir", err)
	}
	defer os.RemoveAll(b.dir)
	if b.gregor == "" {
		b.gregor = filepath.Join(b.dir, "gregor")
		if err := target.Build(ctx, "../..", b.gregor); err != nil {
			return err
		}
	}
	var trials []*trial
	for _, k := range kinds() {
		k.n = max(int(float64(k.n)*b.scale)/100, 1) * 100
		for _, nodes := range []int{1, target.ClusterSize} {
			if t := (&trial{benchmark: b, kind: k, nodes: nodes}); only.MatchString(t.String()) {
				t.prepare(ctx)
				trials = append(trials, t)
			}
		}
	}
	for i, t := range trials {
		t.delay = b.idle / rounds * time.Duration(i) / time.Duration(len(trials))
	}
	runPhases(trials)
	return report(os.Stdout, trials)
}

// runPhases takes all trials through each phase together, so that no bulk work disturbs a measurement, and N and 10 N
// are measured under the same load.
func runPhases(trials []*trial) {
	all := phases()
	for i, phase := range all {
		began := time.Now()
		var running sync.WaitGroup
		for _, t := range trials {
			if t.err != nil {
				continue
			}
			running.Go(func() {
				if t.err = phase.run(t); t.err != nil || i == len(all)-1 {
					t.disconnect()
					t.err = errors.Join(t.err, t.cluster.Remove())
				}
			})
		}
		running.Wait()
		fmt.Fprintf(os.Stderr, "%d of %d, %s: %v\n", i+1, len(all), phase.name, time.Since(began).Round(time.Second))
	}
}

// figures are what is measured at one size. An operation that a kind does not have is 0.
type figures struct {
	add, change, remove, start, idle float64 // ms of CPU
	log                              float64 // kB
	heap                             float64 // MB
}

// resolution is the ms of CPU for each node below which an operation is lost in the noise of an idle broker.
const resolution = 0.25

// heapPerThing is the MB that may stay on each node for a thing that is gone. Go's maps keep their largest size, and
// the notifications of changes are kept for 15 minutes.
const heapPerThing = 0.002

type column struct {
	title string
	of    func(figures) float64
	limit func(t *trial, small float64) float64 // for the figure at 10 N
}

func columns() []column {
	times := func(factor float64) func(*trial, float64) float64 {
		return func(_ *trial, small float64) float64 { return factor * small }
	}
	twice := func(t *trial, small float64) float64 { return 2 * max(small, resolution*float64(t.nodes)) }
	return []column{
		{"Add, ms", func(f figures) float64 { return f.add }, twice},
		{"Change, ms", func(f figures) float64 { return f.change }, twice},
		{"Delete, ms", func(f figures) float64 { return f.remove }, twice},
		{"Start, ms", func(f figures) float64 { return f.start }, times(12)},
		{"Idle minute, ms", func(f figures) float64 { return f.idle }, times(12)},
		{"Log, kB", func(f figures) float64 { return f.log }, func(_ *trial, small float64) float64 { return 2 * max(small, 1) }},
		{"Heap afterwards, MB", func(f figures) float64 { return f.heap },
			func(t *trial, small float64) float64 { return small + heapPerThing*float64(9*t.n*t.nodes) }},
	}
}

// report prints a Markdown table, and returns the failed trials and the figures that exceed their limits.
func report(w io.Writer, trials []*trial) (err error) {
	titles := []string{"What", "N", "Nodes"}
	for _, c := range columns() {
		titles = append(titles, c.title)
	}
	fmt.Fprintf(w, "| %s |\n|%s\n", strings.Join(titles, " | "), strings.Repeat(" --- |", len(titles)))
	for _, t := range trials {
		if t.err != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", t, t.err))
			continue
		}
		fmt.Fprintf(w, "| %s | %d | %d |", t.name, t.n, t.nodes)
		for _, c := range columns() {
			small, large := c.of(t.small), c.of(t.large)
			cell := format(small) + " / " + format(large)
			switch {
			case small == 0 && large == 0:
				cell = "none"
			case large > c.limit(t, small):
				err = errors.Join(err, fmt.Errorf("%s: %s: %s exceeds %s", t, c.title, cell, format(c.limit(t, small))))
			}
			fmt.Fprintf(w, " %s |", cell)
		}
		fmt.Fprintln(w)
	}
	return err
}

// format gives a bound for a figure that is too small to tell from the noise, which can even make it negative.
func format(v float64) string {
	switch {
	case v < 0.1:
		return "< 0.1"
	case v < 9.95:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.0f", v)
}
