package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"text/tabwriter"

	"gregor/compat/bench/stats"
	"gregor/compat/bench/target"
)

type benchmark struct {
	megabytes, lineBytes, rounds int
	dir, gregor                  string
}

// tool is a client with its arguments. The address of the broker goes before them, the input file after produce.
type tool struct {
	name, program      string
	produce, consume   []string
	produced, consumed measurements
}

func main() {
	var b benchmark
	flag.IntVar(&b.megabytes, "mb", 1000, "size of the file in MB")
	flag.IntVar(&b.lineBytes, "line", 100, "size of a line in bytes, with its newline")
	flag.IntVar(&b.rounds, "rounds", 3, "runs of each tool")
	flag.StringVar(&b.dir, "dir", os.TempDir(), "directory on a disk with room for four times the file")
	flag.StringVar(&b.gregor, "gregor", "", "gregor binary (default: build it)")
	flag.Parse()
	if err := b.run(); err != nil {
		fmt.Fprintln(os.Stderr, "cli:", err)
		os.Exit(1)
	}
}

func (b *benchmark) run() (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if b.megabytes < 1 || b.rounds < 1 || b.lineBytes < 2 {
		return errors.New("-mb and -rounds must be 1 or more, and -line 2 or more")
	}
	kcat, err := exec.LookPath("kcat")
	if err = errors.Join(err, target.CheckDir(b.dir)); err != nil {
		return err
	}
	if b.dir, err = os.MkdirTemp(b.dir, "gregor-cli-bench"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	if b.gregor == "" {
		if b.gregor, err = filepath.Abs(b.path("gregor")); err != nil {
			return err
		}
		if err := target.Build(ctx, "../..", b.gregor); err != nil {
			return err
		}
	}
	if err := writeLines(b.path("input"), b.megabytes*1e6/b.lineBytes, b.lineBytes); err != nil {
		return err
	}
	kcatProduce, kcatConsume := []string{"-P", "-t", "t", "-l"}, []string{"-C", "-t", "t", "-e", "-q"}
	tools := []*tool{
		{name: "gregor", program: b.gregor, produce: []string{"produce", "t"}, consume: []string{"consume", "t", "--to=end"}},
		{name: "kcat", program: kcat, produce: kcatProduce, consume: kcatConsume},
		// By default kcat pauses whenever its queue is full, and waits for one empty fetch at the end.
		{name: "kcat, tuned consumer", program: kcat, produce: kcatProduce, consume: append(slices.Clone(kcatConsume),
			"-X", "queued.min.messages=10000000", "-X", "queued.max.messages.kbytes=2000000", "-X", "fetch.wait.max.ms=10")},
	}
	for _, t := range slices.Repeat(tools, b.rounds) {
		if err := b.roundTrip(ctx, t); err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
	}
	return b.print(tools)
}

func (b *benchmark) path(name string) string { return filepath.Join(b.dir, name) }

func (b *benchmark) roundTrip(ctx context.Context, t *tool) (err error) {
	broker, err := target.Gregor("gregor", b.gregor, nil).New(ctx, b.path("broker"), false)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, broker.Remove()) }()
	if err := broker.Start(); err != nil {
		return err
	}
	command := func(program string, args ...string) *exec.Cmd {
		return exec.CommandContext(ctx, program, append([]string{"-b", broker.Addr}, args...)...)
	}
	// An empty input only creates the topic, so that no tool is timed while it waits for that.
	if out, err := command(b.gregor, "produce", "t").CombinedOutput(); err != nil {
		return fmt.Errorf("creating the topic: %w: %s", err, out)
	}
	input, output := b.path("input"), b.path("output")
	if err := t.produced.add(command(t.program, append(t.produce, input)...), output); err != nil {
		return err
	}
	if err := t.consumed.add(command(t.program, t.consume...), output); err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, "cmp", input, output).CombinedOutput(); err != nil {
		return fmt.Errorf("comparing the output with the input: %w: %s", err, out)
	}
	return nil
}

func (b *benchmark) print(tools []*tool) error {
	fmt.Printf("%d MB in lines of %d bytes, median of %d; every output equals the input\n\n", b.megabytes, b.lineBytes, b.rounds)
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "task\ttool\tseconds\tMB/s\tCPU seconds\tpeak RSS MB")
	row := func(task, name string, m measurements) {
		seconds := stats.Median(m.seconds)
		fmt.Fprintf(w, "%s\t%s\t%.2f\t%.0f\t%.2f\t%d\n",
			task, name, seconds, float64(b.megabytes)/seconds, stats.Median(m.cpuSeconds), m.peakRSS/1e6)
	}
	for _, t := range tools[:2] { // the third differs only as a consumer
		row("produce", t.name, t.produced)
	}
	for _, t := range tools {
		row("consume", t.name, t.consumed)
	}
	return w.Flush()
}
