package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"gregor/compat/bench/internal/disk"
	"gregor/compat/bench/internal/producerperf"
	"gregor/compat/bench/internal/steady"
	"gregor/compat/bench/report"
	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
)

// unwindLimit is how long an interrupted workload gets to notice that its brokers are gone.
const unwindLimit = 3 * time.Second

// sitting is one run of the program.
type sitting struct {
	options *options
	kinds   []*target.Kind
	dir     string // below options.dir, so that two sittings never touch each other's files
	peerDir string // the same below options.peerDir, or else below dir
	build   string // identifies gregor's binary
	settler *disk.Settler
	java    *producerperf.Client
	renewed map[[2]string]bool // workload and broker that this sitting has run
	record
}

func run(ctx context.Context, args []string) (err error) {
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
	s := &sitting{options: o, renewed: map[[2]string]bool{}, record: record{Results: report.Results{}}}
	if o.merge {
		r, err := load(o.save)
		if err != nil {
			return err
		}
		if strings.Contains(r.About, volumeIntro) && !strings.Contains(r.About, o.aboutVolume()) {
			return fmt.Errorf("%s was measured with another -volume than %v. Use the same one, or another file",
				o.save, o.volume)
		}
		if strings.Contains(r.About, scaleIntro) && !strings.Contains(r.About, o.aboutScale()) {
			return fmt.Errorf("%s was measured with another -scale than %g. Use the same one, or another file",
				o.save, o.scale)
		}
		s.record = *r
	}
	if s.kinds, err = o.kinds(ctx); err != nil {
		return err
	}
	if s.dir, err = os.MkdirTemp(o.dir, "run-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, disk.RemoveAll(s.dir)) }()
	if s.peerDir, err = os.MkdirTemp(cmp.Or(o.peerDir, s.dir), "gregor-bench-peer-"); err != nil {
		return fmt.Errorf("-peer-dir: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(s.peerDir)) }()
	if err := untilInterrupted(ctx, unwindLimit, func() error { return s.measureAll(ctx) }); err != nil {
		return err
	}
	err = errors.Join(s.checkpoint(), s.print(o))
	if len(s.Failed) > 0 {
		err = errors.Join(err, fmt.Errorf("%d runs failed", len(s.Failed)))
	}
	return err
}

// untilInterrupted returns the result of f, or an error at most limit after ctx has ended. The end of ctx kills the
// brokers, but a client may keep trying to reach them.
func untilInterrupted(ctx context.Context, limit time.Duration, f func() error) error {
	ended := make(chan error, 1)
	go func() { ended <- f() }()
	select {
	case err := <-ended:
		if ctx.Err() == nil {
			return err
		}
	case <-ctx.Done():
		select {
		case <-ended:
		case <-time.After(limit):
		}
	}
	return errors.New("interrupted; the file of -save has the runs that were complete, which -from reports and -merge keeps")
}

func (s *sitting) measureAll(ctx context.Context) (err error) {
	o, began := s.options, time.Now()
	s.java = &producerperf.Client{Dir: filepath.Join(s.dir, "java"), Fetch: func(ctx context.Context) (string, error) {
		return target.FetchTools(ctx, o.cache, target.KafkaNewest)
	}}
	defer s.java.Close()
	if o.settle > 0 {
		if err := target.Settle(s.dir); err != nil {
			return err
		}
		if s.settler, err = disk.NewSettler(s.dir, o.settle); err != nil {
			return err
		}
		defer s.settler.Close()
	}
	if err := s.describe(); err != nil {
		return err
	}
	if err := s.checkpoint(); err != nil {
		return err
	}
	if !o.quick && !o.noFill && o.suite.own == nil {
		fmt.Fprintln(os.Stderr, "filling the page cache, so that all memory is backed")
		remove, err := target.BackMemory(s.dir)
		if err != nil {
			return err
		}
		defer func() { _ = remove() }()
	}
	for _, stage := range []work.Stage{work.Stream, work.Shared, work.Secure, work.Partitions} {
		s.stage(ctx, stage)
	}
	s.clusterStage(ctx)
	s.stage(ctx, work.Start) // last, because deleting tens of thousands of partitions keeps the disk busy
	fmt.Fprintf(os.Stderr, "%v in all\n", time.Since(began).Round(time.Second))
	return nil
}

// checkpoint saves the results so far, if -save asks for it.
func (s *sitting) checkpoint() error {
	if s.options.save == "" {
		return nil
	}
	return s.save(s.options.save)
}

// describe records what the figures are measured on. Merged results keep their first description.
func (s *sitting) describe() error {
	o := s.options
	for _, name := range o.targets {
		if !slices.Contains(s.Targets, name) {
			s.Targets = append(s.Targets, name)
		}
	}
	if slices.Contains(o.targets, report.Gregor) || slices.Contains(o.targets, report.GregorNoSync) {
		var err error
		if s.build, err = identify(o.binary); err != nil {
			return err
		}
	}
	release, _ := os.ReadFile("/proc/sys/kernel/osrelease")
	about := fmt.Sprintf("%s: %d processors, Linux %s; disk under the data: %s", time.Now().Format(time.DateTime),
		runtime.NumCPU(), strings.TrimSpace(string(release)), disk.Describe(s.dir))
	if !o.quick && !o.manual {
		speed, _, err := target.DiskSpeed(s.dir)
		if err != nil {
			return err
		}
		about += fmt.Sprintf(", %.0f MB/s written and synced by one writer", speed)
	}
	if s.settler != nil {
		about += fmt.Sprintf(", %v on average for a durable write of 4 KiB", s.settler.Quiet.Round(time.Microsecond))
	}
	about += ".\n" + o.aboutRounds()
	if o.suite.own != nil {
		about += o.aboutScale()
	} else {
		about += o.aboutVolume()
	}
	if o.zooKeeper {
		about += "\nThree gregors keep their metadata in ZooKeeper."
	}
	fmt.Println(about)
	if slices.ContainsFunc(o.workloads(work.Start), steady.Has) {
		if s.Steady != "" && s.Steady != o.steady.Describe() {
			return fmt.Errorf("%s has another steady load: %s Use the same flags, or another file", o.save, s.Steady)
		}
		s.Steady = o.steady.Describe()
	}
	if s.About == "" {
		s.About, s.Setup = about, o.aboutSetup(s.dir)
	}
	return nil
}

// aboutSetup describes the run for a reader of the manual, in a list.
func (o *options) aboutSetup(dir string) string {
	text := fmt.Sprintf("- The machine has %d cores%s, which the clients share with the brokers. Its local disk has %s.\n",
		runtime.NumCPU(), processorModel(), disk.Describe(dir))
	if limits, _ := o.steady.Sustained(); o.manual && limits == o.volume {
		text += "- The single workloads have the volume of the steady load, without its burst credit.\n"
	} else {
		text += "- The emulated volume of the single workloads has XFS: " + o.volume.Describe() + ".\n"
	}
	if o.zooKeeper {
		text += "- Three gregors keep their metadata in ZooKeeper.\n"
	}
	return text + "- " + o.aboutRounds() + "\n"
}

// processorModel returns the model in parentheses, or nothing if the kernel names none.
func processorModel() string {
	info, _ := os.ReadFile("/proc/cpuinfo")
	if match := regexp.MustCompile(`(?m)^model name\s*: (.+)$`).FindSubmatch(info); match != nil {
		return " (" + string(match[1]) + ")"
	}
	return ""
}

// volumeIntro starts the line of a description that gives the limits of the emulated volume.
const volumeIntro = "\nThe emulated volume is XFS on a device in memory: "

func (o *options) aboutRounds() string {
	figures := func(rounds int) string {
		if rounds == 1 {
			return "from one round"
		}
		return fmt.Sprintf("medians of %d rounds", rounds)
	}
	if o.rounds == o.clusterRounds || o.suite.own != nil {
		return "The figures are " + figures(o.rounds) + "."
	}
	return "The figures are " + figures(o.rounds) + ", and on three nodes " + figures(o.clusterRounds) + "."
}

func (o *options) aboutVolume() string { return volumeIntro + o.volume.Describe() + "." }

// scaleIntro starts the line of a description that gives -scale.
const scaleIntro = "\nThe sizes are multiplied by "

// aboutScale is empty for workloads whose sizes are fixed.
func (o *options) aboutScale() string {
	if o.suite.own == nil {
		return ""
	}
	return fmt.Sprintf("%s%g (-scale).", scaleIntro, o.scale)
}

// identify names a binary by the start of its hash.
func identify(binary string) (string, error) {
	content, err := os.ReadFile(binary)
	return fmt.Sprintf("%.6x", sha256.Sum256(content)), err
}

// stage runs the workloads of a stage: each of them round by round, in each round one broker after another.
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
				allRounds := w.AllRounds || s.options.steady.PlaysAllRounds(w.Name, k)
				if ctx.Err() != nil || !s.options.runsOn(w, k.Name) || (allRounds && round > 0) {
					continue
				}
				s.runRound(w, round, k, func(t *trial) (values work.Values, err error) {
					if stage != work.Start && brokers[i] == nil {
						if brokers[i], err = s.start(t, stage); err != nil {
							return nil, fmt.Errorf("start: %w", err)
						}
					}
					if values, err = t.runOn(brokers[i]); failed(err) {
						remove(i) // it may be dead, or hold the topics of the failed run
					}
					return values, err
				})
			}
		}
	}
}

// runsOn reports whether a workload is for a broker. One about old clients is for the Kafka that serves
// them, and the others are for the newest. To save time, the summary warms only one JVM of a Kafka that syncs.
func (o *options) runsOn(w work.Workload, broker string) bool {
	if o.brief && broker == report.KafkaSynced && (w.NoSyncs || w.Stage != work.Stream) {
		return false
	}
	switch broker {
	case report.Gregor, report.GregorBase:
		return true
	case report.GregorNoSync, report.GregorBaseNoSync:
		return !o.manual || !w.Alone // the manual shows only gregor's sweep
	}
	return !w.Alone && w.Old == (broker == report.KafkaOld)
}

// start brings up a broker that lives through a stage, warm and paused.
func (s *sitting) start(t *trial, stage work.Stage) (*target.Broker, error) {
	k, err := stage.Kind(t.env.Kind)
	if err != nil {
		return nil, err
	}
	b, err := k.New(k.Context(), filepath.Join(s.dir, k.Name), true)
	if err != nil {
		return nil, err
	}
	e := *t.env
	e.Name, e.Kind, e.Broker = "stage", k, b
	if err = b.Start(); err == nil {
		err = errors.Join(e.WarmUp(stage == work.Stream || stage == work.Secure), b.Pause())
	}
	if err != nil {
		return nil, errors.Join(err, b.Remove())
	}
	return b, nil
}
