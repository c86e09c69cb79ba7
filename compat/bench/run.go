package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"gregor/compat/bench/internal/disk"
	"gregor/compat/bench/report"
	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
)

// sitting is one run of the program.
type sitting struct {
	options *options
	kinds   []*target.Kind
	record
}

func run(ctx context.Context, args []string) error {
	o, err := parse(args)
	if err != nil {
		return err
	}
	if o.from != "" {
		r, err := load(o.from)
		if err != nil {
			return err
		}
		return r.print(o)
	}
	debug.SetGCPercent(400) // the load generator shares the processors with the broker
	kinds, err := o.kinds(ctx)
	if err != nil {
		return err
	}
	about, err := machine(o)
	if err != nil {
		return err
	}
	fmt.Println(about)
	s := &sitting{options: o, kinds: kinds, record: record{About: about, Targets: o.targets, Results: report.Results{}}}
	if err := s.checkpoint(); err != nil {
		return err
	}
	if !o.quick && !o.noFill {
		fmt.Fprintln(os.Stderr, "filling the page cache, so that all memory is backed")
		remove, err := target.BackMemory(o.dir)
		if err != nil {
			return err
		}
		defer func() { _ = remove() }()
	}
	began := time.Now()
	for _, stage := range []work.Stage{work.Stream, work.Shared, work.Secure, work.Partitions, work.Start} {
		s.stage(ctx, stage)
	}
	if err := s.clusterStage(ctx); err != nil {
		s.fail(err)
	}
	if o.zooKeeper {
		s.About += "\nThree gregors keep their metadata in ZooKeeper."
	}
	s.About += fmt.Sprintf("\nMedians of %d round(s) on one broker and %d on three, %v in all.",
		o.rounds, o.clusterRounds, time.Since(began).Round(time.Second))
	err = errors.Join(s.checkpoint(), s.print(o), ctx.Err())
	if len(s.Failed) > 0 {
		err = errors.Join(err, fmt.Errorf("%d runs failed", len(s.Failed)))
	}
	return err
}

// checkpoint saves the results so far, if -save asks for it.
func (s *sitting) checkpoint() error {
	if s.options.save == "" {
		return nil
	}
	return s.save(s.options.save)
}

func (s *sitting) fail(err error) {
	s.Failed = append(s.Failed, err.Error())
	fmt.Fprintln(os.Stderr, "FAILED", err)
}

// machine says what the figures were measured on.
func machine(o *options) (string, error) {
	speed, sync, err := target.DiskSpeed(o.dir)
	if err != nil {
		return "", err
	}
	release, _ := os.ReadFile("/proc/sys/kernel/osrelease")
	return fmt.Sprintf("%s: %d processors, Linux %s; disk under the data: %s, %.0f MB/s written and synced, %v for a synced append of 4 KiB.",
		time.Now().Format(time.DateTime), runtime.NumCPU(), strings.TrimSpace(string(release)), disk.Describe(o.dir),
		speed, sync.Round(time.Microsecond)), nil
}

// stage runs the workloads of a stage: each of them round by round, in each round one broker after another. A failure
// is recorded and costs only its own run.
func (s *sitting) stage(ctx context.Context, stage work.Stage) {
	brokers := make([]*target.Broker, len(s.kinds))
	remove := func(i int) {
		if brokers[i] != nil {
			_ = brokers[i].Remove()
			brokers[i] = nil
		}
	}
	for i := range brokers {
		defer remove(i)
	}
	for _, w := range s.options.workloads(stage) {
		for round := range s.options.rounds {
			for i, k := range s.kinds {
				if ctx.Err() != nil || !runsOn(w, k.Name) {
					continue
				}
				if stage != work.Start && brokers[i] == nil {
					var err error
					if brokers[i], err = s.start(ctx, stage, k); err != nil {
						s.fail(fmt.Errorf("%s round %d: start of %s: %w", w.Name, round+1, k.Name, err))
						continue
					}
				}
				if !s.one(w, round, k, brokers[i]) {
					remove(i) // it may be dead, or hold the topics of the failed run
				}
			}
		}
	}
}

// runsOn reports if a workload is for a broker: one about old clients is for the Kafka that serves them, and the others are for the newest.
func runsOn(w work.Workload, broker string) bool {
	return broker == report.Gregor || !w.Alone && w.Old == (broker == report.KafkaOld)
}

// start brings up a broker that lives through a stage, warm and paused.
func (s *sitting) start(ctx context.Context, stage work.Stage, k *target.Kind) (*target.Broker, error) {
	k, err := stage.Kind(k)
	if err != nil {
		return nil, err
	}
	b, err := k.New(ctx, filepath.Join(s.options.dir, k.Name), true)
	if err != nil {
		return nil, err
	}
	e := s.env(work.Workload{Name: "stage"}, 0, k)
	e.Broker = b
	if err = b.Start(); err == nil {
		err = errors.Join(e.WarmUp(stage == work.Stream || stage == work.Secure), b.Pause())
	}
	if err != nil {
		return nil, errors.Join(err, b.Remove())
	}
	return b, nil
}

// one is one run of one workload on one broker. It reports whether the run succeeded.
func (s *sitting) one(w work.Workload, round int, k *target.Kind, b *target.Broker) bool {
	e := s.env(w, round, k)
	err := target.Settle(s.options.dir)
	if b != nil {
		e.Broker, e.Kind = b, b.Kind
		err = errors.Join(err, b.Resume())
		defer func() { _ = b.Pause() }()
	}
	if err != nil {
		s.fail(fmt.Errorf("%s: %w", e.Name, err))
		return false
	}
	return s.measure(w, round, e)
}

func (s *sitting) env(w work.Workload, round int, k *target.Kind) *work.Env {
	o := s.options
	return &work.Env{
		Kind: k, Dir: o.dir, Warm: min(o.window/2, 2*time.Second), Window: o.window, WarmLimit: o.warm, Duration: o.duration,
		Quick: o.quick, Perf: o.perf, Name: fmt.Sprintf("%s-%s-%d", w.Name, k.Name, round+1), Keeper: o.keeper,
		ClusterConfig: o.clusterConfig(),
	}
}

// measure runs a workload and records its figures or its failure. It reports whether the run succeeded.
func (s *sitting) measure(w work.Workload, round int, e *work.Env) bool {
	broker, start := e.Kind.Name, time.Now()
	values, err := w.Run(e)
	switch {
	case errors.Is(err, work.ErrSkipped):
		s.Skipped = append(s.Skipped, fmt.Sprintf("%s on %s: %v", w.Name, broker, err))
		fmt.Fprintln(os.Stderr, s.Skipped[len(s.Skipped)-1])
	case err != nil:
		s.fail(fmt.Errorf("%s round %d on %s: %w", w.Name, round+1, broker, err))
	default:
		for key, v := range values {
			if !math.IsNaN(v) && !math.IsInf(v, 0) { // JSON has neither
				s.Results.Add(key, broker, v)
			}
		}
		fmt.Fprintf(os.Stderr, "%s (%v)\n", progress(w.Name, round, broker, values, e.Used()), time.Since(start).Round(time.Second))
	}
	if err := s.checkpoint(); err != nil {
		fmt.Fprintln(os.Stderr, "results not saved:", err)
	}
	return err == nil
}

// progress is one line on a run; "other" is what the machine did besides, in processors: above a few hundredths plus
// what the kernel needs to write to the disk, something else was running.
func progress(name string, round int, broker string, values work.Values, u work.Usage) string {
	var keys []string
	for k := range values {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	line := fmt.Sprintf("%-27s %d %-10s", name, round+1, broker)
	for _, k := range keys {
		figure := strings.TrimLeft(strings.TrimPrefix(k, name), "/-")
		line += fmt.Sprintf(" %s=%.4g", figure, values[k])
	}
	if u.Wall > 0 {
		share := func(d time.Duration) float64 { return d.Seconds() / u.Wall.Seconds() }
		line += fmt.Sprintf("  [processors: broker %.2f client %.2f other %.2f]", share(u.Broker), share(u.Client), share(u.Other))
	}
	return line
}
