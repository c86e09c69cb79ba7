package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"gregor/compat/bench/internal/steady"
	"gregor/compat/bench/internal/tiered"
	"gregor/compat/bench/internal/volume"
	"gregor/compat/bench/report"
	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
)

func main() {
	var err error
	switch {
	case len(os.Args) > 1 && os.Args[1] == volume.Command:
		err = volume.Serve(os.Args[2:])
	case len(os.Args) == 3 && os.Args[1] == tiered.SinkCommand:
		err = tiered.ServeSink(os.Args[2])
	default:
		ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		err = run(ctx, os.Args[1:])
		cancel()
	}
	if errors.Is(err, flag.ErrHelp) {
		os.Exit(2)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// options are the command line.
type options struct {
	targets []string
	pattern *regexp.Regexp
	rounds  int
	quick   bool
	noFill  bool
	dir     string
	cache   string
	repo    string
	binary  string
	base    string // binary of report.GregorBase
	out     string
	perf    string
	set     []string
	keeper  string // folder of the Kafka whose ZooKeeper is used

	suite   suite
	scale   float64
	rate    float64 // MB/s; 0: each workload's own
	peerDir string
	warm    time.Duration // bound of a JVM's warm-up
	window  time.Duration
	save    string
	from    string
	summary string
	page    string
	readme  string
	merge   bool
	settle  time.Duration // bound of the wait for a quiet disk
	brief   bool          // the suite is summary or manual
	manual  bool          // the suite is manual
	long    time.Duration // window of a workload that is Long
	volume  volume.Limits
	steady  steady.Options

	clusterRounds int
	zooKeeper     bool          // three gregors use ZooKeeper, and not the built-in quorum
	duration      time.Duration // 0 leaves out work.FullLoad
}

func parse(args []string) (*options, error) {
	o := &options{volume: volume.Limits{Latency: time.Millisecond, MB: 250}}
	fs := flag.NewFlagSet("bench", flag.ContinueOnError)
	targets := fs.String("target", strings.Join([]string{report.Gregor, report.KafkaSynced, report.KafkaDefault, report.KafkaOld}, ","), "brokers to measure, in this order in each round")
	pattern := fs.String("run", ".", "only workloads that match this regular expression; see README.md for their names")
	fs.IntVar(&o.rounds, "rounds", 0, "rounds of each workload (default: 3, or the suite's number; "+
		"1 with -quick, and on a cluster outside the summary)")
	fs.DurationVar(&o.duration, "duration", 0, "how long the workload "+work.FullLoad+" lasts, "+
		"which is left out without this flag, and each load of -suite backup (default 20s)")
	fs.BoolVar(&o.zooKeeper, "zookeeper", false, "run three gregors on ZooKeeper instead of their built-in quorum")
	fs.BoolVar(&o.quick, "quick", false, "one round of half the length: a look, not a measurement")
	fs.BoolVar(&o.noFill, "no-fill", false, "do not fill the page cache first; for machines that take unused memory back")
	fs.StringVar(&o.dir, "dir", "", "folder on a disk for the brokers' data (default: in the cache folder)")
	fs.StringVar(&o.cache, "cache", "", "folder for Kafka's jars and the built broker (default: gregor-bench in the user's cache folder)")
	fs.StringVar(&o.repo, "repo", "../..", "the repository whose gregor is built")
	fs.StringVar(&o.binary, "gregor", "", "measure this binary; do not build")
	fs.StringVar(&o.base, "base", "", "also measure this binary of gregor in each round, as "+report.GregorBase)
	fs.Func("volume", "latency, MB/s, operations/s and burst credit for the volume- workloads (default 1ms,250; "+
		"with -suite manual, those of -disk without the credit)", o.setVolume)
	o.steady.AddFlags(fs)
	fs.StringVar(&o.out, "out", "", "also write the table as Markdown to this file")
	fs.StringVar(&o.perf, "perf", "", "write a `perf record -g` profile of the broker for each run into this folder")
	fs.DurationVar(&o.warm, "warm", 0, "longest warm-up of a JVM with small requests, and half of that with large ones (default 40s; 10s with -quick; 100s in the summary)")
	fs.DurationVar(&o.window, "window", 0,
		"how long each load is measured (default 5s; 2s with -quick; 2s to 5s in the summary)")
	fs.DurationVar(&o.settle, "settle", 0, "longest wait for a quiet disk before a load (default 5s; none with -quick)")
	fs.StringVar(&o.save, "save", "", "write the results to this JSON file after each run")
	fs.BoolVar(&o.merge, "merge", false, "keep the results in the file of -save, except those that this run measures again")
	fs.StringVar(&o.page, "page", "", "put the headline rows into this Markdown page, and benchmark.svg beside it")
	fs.StringVar(&o.readme, "readme", "", "put a short table of the results into this Markdown page")
	fs.StringVar(&o.from, "from", "", "measure nothing; report the results in this file, which -save wrote")
	fs.StringVar(&o.summary, "summary", "", "write the headline rows to benchmark.md and benchmark.svg in this folder")
	fs.Func("suite", "only the workloads of one of "+suiteNames()+"; see README.md", o.setSuite)
	fs.Float64Var(&o.scale, "scale", 0, "factor for the steady load's phases and backlogs, and for the sizes in "+
		"the suites without Kafka (default 1; 0.3 with -quick; 0.4 with -suite manual)")
	fs.Float64Var(&o.rate, "rate", 0, "MB/s of the steady load, and of the loads in the suites mirror, tiered "+
		"and backup; README.md has the defaults")
	fs.StringVar(&o.peerDir, "peer-dir", "", "folder for a mirror's source or an object store, to keep it off "+
		"the broker's disk, such as /dev/shm (default: in -dir)")
	fs.Func("set", "key=value for gregor's --set; may be repeated", func(kv string) error {
		if !strings.Contains(kv, "=") {
			return errors.New("want key=value")
		}
		o.set = append(o.set, kv)
		return nil
	})
	if err := fs.Parse(args); err != nil {
		return nil, err
	}
	if fs.NArg() > 0 {
		return nil, fmt.Errorf("unexpected argument %q: workloads are named with -run", fs.Arg(0))
	}
	var err error
	if o.pattern, err = regexp.Compile(*pattern); err != nil {
		return nil, fmt.Errorf("-run: %w", err)
	}
	o.targets = strings.Split(*targets, ",")
	if err := o.completeLoad(); err != nil {
		return nil, err
	}
	o.fillDefaults(fs)
	if o.base == "" && slices.Contains(o.targets, report.GregorBase) && o.from == "" {
		return nil, fmt.Errorf("-target %s has no binary. Name it with -base", report.GregorBase)
	}
	if o.merge && o.save == "" {
		return nil, errors.New("-merge needs the file of results: name it with -save")
	}
	if err := o.checkPages(); err != nil { // now, and not after the measurement
		return nil, err
	}
	if o.from != "" {
		return o, nil
	}
	return o, o.folders()
}

// completeLoad checks the flags that size the loads, and fills in their defaults.
func (o *options) completeLoad() error {
	if o.rate < 0 || o.scale < 0 {
		return fmt.Errorf("-rate %g, -scale %g: neither may be negative", o.rate, o.scale)
	}
	if o.quick {
		o.scale = cmp.Or(o.scale, 0.3)
	}
	if o.manual {
		o.scale = cmp.Or(o.scale, 0.4)
	}
	o.scale = cmp.Or(o.scale, 1)
	return o.steady.Complete(o.manual, o.repo, o.rate, o.scale)
}

func (o *options) setVolume(text string) (err error) {
	o.volume, err = volume.ParseLimits(text)
	return err
}

// fillDefaults sets the defaults that depend on other flags.
func (o *options) fillDefaults(fs *flag.FlagSet) {
	given := map[string]bool{}
	fs.Visit(func(f *flag.Flag) { given[f.Name] = true })
	if o.suite.own != nil && !given["target"] {
		o.targets = []string{report.Gregor}
	}
	if o.suite.names != nil && !given["target"] {
		o.targets = []string{report.Gregor, report.KafkaDefault}
		if o.manual {
			o.targets = slices.Insert(o.targets, 1, report.GregorNoSync)
		} else if o.brief {
			o.targets = append(o.targets, report.KafkaSynced)
		}
	}
	// The manual has one volume. A single workload is too short to outlast its burst credit.
	if limits, emulated := o.steady.Sustained(); emulated && o.manual && !given["volume"] {
		o.volume = limits
	}
	if o.base != "" {
		o.addBases()
	}
	warm, window, settle, rounds := 40*time.Second, 5*time.Second, 5*time.Second, cmp.Or(o.suite.rounds, 3)
	switch {
	case o.quick:
		warm, window, settle, rounds = 10*time.Second, 2*time.Second, 0, 1
	case o.brief:
		warm, window, o.long = 100*time.Second, 2*time.Second, 5*time.Second
	}
	if !given["warm"] {
		o.warm = warm
	}
	if !given["settle"] {
		o.settle = settle
	}
	if o.window > 0 {
		o.long = 0
	} else {
		o.window = window
	}
	o.clusterRounds = max(o.rounds, 1)
	if o.rounds == 0 {
		o.rounds = rounds
	}
	if o.brief {
		o.clusterRounds = o.rounds
	}
}

// addBases puts the brokers of -base after all of this build, so that each follows the same kind of run as its
// counterpart. Where a machine takes unused memory back, a run is faster after one that has used much of it.
func (o *options) addBases() {
	var bases []string
	last := -1
	for i, own := range o.targets {
		base := map[string]string{report.Gregor: report.GregorBase, report.GregorNoSync: report.GregorBaseNoSync}[own]
		if base != "" && !slices.Contains(o.targets, base) {
			bases, last = append(bases, base), i
		}
	}
	o.targets = slices.Insert(o.targets, last+1, bases...)
}

// folders fills in the defaults of the folders and makes them absolute, since brokers run elsewhere.
func (o *options) folders() error {
	if o.cache == "" {
		base, err := os.UserCacheDir()
		if err != nil {
			return fmt.Errorf("no cache folder, name one with -cache: %w", err)
		}
		o.cache = filepath.Join(base, "gregor-bench")
	}
	if o.dir == "" {
		o.dir = filepath.Join(o.cache, "data")
	}
	for _, p := range []*string{&o.cache, &o.dir, &o.peerDir, &o.perf, &o.binary, &o.base} {
		if *p == "" {
			continue
		}
		abs, err := filepath.Abs(*p)
		if err != nil {
			return err
		}
		*p = abs
	}
	if o.perf != "" {
		if err := os.MkdirAll(o.perf, 0o755); err != nil {
			return err
		}
	}
	return target.CheckDir(o.dir)
}

// deleteSoon keeps the files of a deleted topic from staying for a minute, and from being deleted during a later run.
const deleteSoon = "log.segment.delete.delay.ms=100"

// noSyncs is Kafka's default, which leaves the writing to the operating system.
const noSyncs = "log.flush.interval.messages=9223372036854775807"

// kinds brings the brokers that were asked for.
func (o *options) kinds(ctx context.Context) ([]*target.Kind, error) {
	var kinds []*target.Kind
	onZooKeeper := func(w work.Workload) bool { return strings.HasPrefix(w.Name, "zookeeper-") }
	if slices.ContainsFunc(o.workloads(work.Start), onZooKeeper) || o.zooKeeper {
		var err error
		if o.keeper, err = target.FetchKafka(ctx, o.cache, target.KafkaOld); err != nil {
			return nil, err
		}
	}
	for _, name := range o.targets {
		switch name {
		case report.Gregor, report.GregorNoSync:
			bin := o.binary
			if bin == "" {
				bin = filepath.Join(o.cache, "bin", "gregor")
				if err := target.Build(ctx, o.repo, bin); err != nil {
					return nil, err
				}
			}
			o.binary = bin
			kinds = append(kinds, target.Gregor(name, bin, o.settingsOf(name)).Until(ctx))
		case report.GregorBase, report.GregorBaseNoSync:
			if _, err := exec.LookPath(o.base); err != nil {
				return nil, fmt.Errorf("-base: %w", err)
			}
			kinds = append(kinds, target.Gregor(name, o.base, o.settingsOf(name)).Until(ctx))
		case report.KafkaDefault, report.KafkaSynced, report.KafkaOld:
			version := target.KafkaNewest
			if name == report.KafkaOld {
				version = target.KafkaOld
			}
			lib, err := target.FetchKafka(ctx, o.cache, version)
			if err != nil {
				return nil, err
			}
			set := []string{deleteSoon, "log.initial.task.delay.ms=1000"} // or it would delete nothing for 30 seconds
			if o.brief {
				set = append(set, "log.retention.check.interval.ms=300000") // Kafka's default; no workload here needs retention
			}
			if name == report.KafkaSynced {
				set = append(set, "log.flush.interval.messages=1")
			}
			kinds = append(kinds, target.Kafka(name, lib, set).Until(ctx))
		default:
			return nil, fmt.Errorf("-target %s: want %s, %s, %s, %s, %s or %s", name,
				report.Gregor, report.GregorNoSync, report.GregorBase, report.KafkaSynced, report.KafkaDefault, report.KafkaOld)
		}
	}
	return kinds, nil
}

// settingsOf returns the settings of a gregor.
func (o *options) settingsOf(broker string) []string {
	set := append([]string{deleteSoon}, o.set...)
	if report.IsNoSync(broker) {
		set = append(set, noSyncs)
	}
	return set
}
