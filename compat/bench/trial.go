package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"gregor/compat/bench/internal/steady"
	"gregor/compat/bench/report"
	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
)

// trial is one round of one workload on one kind of broker.
type trial struct {
	sitting  *sitting
	workload work.Workload
	round    int
	env      *work.Env
	began    time.Time
	repeated bool // the round has failed once, so its brokers are new
}

// runRound records one round. If that fails, it runs once more, so that no median lacks a round for one mishap.
func (s *sitting) runRound(w work.Workload, round int, k *target.Kind, run func(*trial) (work.Values, error)) {
	t := s.newTrial(w, round, k)
	values, err := run(t)
	// A run that records its own rounds would record the first ones twice.
	if failed(err) && !w.AllRounds && k.Context().Err() == nil {
		t.Doubt("it was repeated after a failure: " + err.Error())
		t = s.newTrial(w, round, k)
		t.repeated = true
		values, err = run(t)
	}
	t.finish(values, err)
}

func failed(err error) bool { return err != nil && !errors.Is(err, work.ErrSkipped) }

func (s *sitting) newTrial(w work.Workload, round int, k *target.Kind) *trial {
	o := s.options
	t := &trial{sitting: s, workload: w, round: round, began: time.Now()}
	t.env = &work.Env{
		Kind: k, Dir: s.dir, Warm: min(o.window/2, 2*time.Second), Window: o.window, WarmLimit: o.warm, Duration: o.duration,
		Quick: o.quick, Perf: o.perf, Name: fmt.Sprintf("%s-%s-%d", w.Name, k.Name, round+1), Keeper: o.keeper,
		ClusterConfig: s.clusterConfig(), Brief: o.brief, Rounds: o.rounds, Recorder: t, Settler: s.settler,
		Round: round, Volume: o.volume, Java: s.java, Scale: o.scale, Rate: o.rate, Cache: o.cache, PeerDir: s.peerDir,
		Unsynced: (k.JVM() && k.Name != report.KafkaSynced) || report.IsNoSync(k.Name),
	}
	if o.brief {
		t.env.Warm = min(t.env.Warm, time.Second)
	}
	if w.Long {
		t.env.Window = max(o.window, o.long)
	}
	return t
}

// runOn runs the workload on a paused broker and pauses it again. b is nil for a workload that starts its own.
func (t *trial) runOn(b *target.Broker) (work.Values, error) {
	if err := t.env.Settle(); err != nil {
		return nil, err
	}
	if b == nil {
		return t.workload.Run(t.env)
	}
	t.env.Broker, t.env.Kind = b, b.Kind
	if err := b.Resume(); err != nil {
		return nil, err
	}
	defer func() { _ = b.Pause() }()
	if t.round == 0 || t.repeated {
		if err := t.env.Rehearse(t.workload); err != nil {
			return nil, err
		}
	}
	values, err := t.workload.Run(t.env)
	if err == nil {
		t.env.AwaitDeletion()
	}
	return values, err
}

// finish records the figures or the failure of the run.
func (t *trial) finish(values work.Values, err error) {
	switch {
	case errors.Is(err, work.ErrSkipped):
		t.remark(&t.sitting.Skipped, err.Error())
	case err != nil:
		t.remark(&t.sitting.Failed, fmt.Sprintf("round %d failed: %v", t.round+1, err))
	case values != nil:
		t.Round(values)
	}
}

// Round records the figures of a round.
func (t *trial) Round(values work.Values) {
	t.update(func(r *record, workload, broker string) {
		r.add(workload, broker, values)
		switch broker {
		case report.Gregor:
			r.Builds[workload] = t.sitting.build
		case report.GregorNoSync: // -merge may replace only one of the two
			r.Builds[workload+" on "+broker] = t.sitting.build
		}
		line := progress(workload, t.round, broker, values, t.env.Used())
		fmt.Fprintf(os.Stderr, "%s (%v)\n", line, time.Since(t.began).Round(time.Second))
	})
	t.round, t.began = t.round+1, time.Now()
}

// Doubt records why the figures may not repeat.
func (t *trial) Doubt(reason string) {
	t.remark(&t.sitting.Doubts, fmt.Sprintf("round %d: %s", t.round+1, reason))
}

func (t *trial) remark(list *[]string, text string) {
	t.update(func(_ *record, workload, broker string) {
		line := subject(workload, broker) + text
		fmt.Fprintln(os.Stderr, "   ", line)
		if !slices.Contains(*list, line) {
			*list = append(*list, line)
		}
	})
}

// update changes the record and saves it. After an interruption it does nothing, because the brokers were killed.
func (t *trial) update(change func(r *record, workload, broker string)) {
	if t.env.Kind.Context().Err() != nil {
		return
	}
	s, workload, broker := t.sitting, t.workload.Name, t.env.Kind.Name
	if key := [2]string{workload, broker}; !s.renewed[key] {
		s.renewed[key] = true
		s.forget(workload, broker)
	}
	change(&s.record, workload, broker)
	if err := s.checkpoint(); err != nil {
		fmt.Fprintln(os.Stderr, "results not saved:", err)
	}
}

// progress is one line on a run; "other" is what the machine did besides, in processors: above a few hundredths plus
// what the kernel needs to write to the disk, something else was running.
func progress(name string, round int, broker string, values work.Values, u work.Usage) string {
	var keys []string
	for k := range values {
		if !strings.HasPrefix(k, steady.ChartKeys) {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	line := fmt.Sprintf("%-27s %d %-13s", name, round+1, broker)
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
