package steady

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"time"

	"gregor/compat/bench/internal/volume"
	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
	"gregor/compat/internal/unitfilter"
)

// Options are the flags of the steady workloads.
type Options struct {
	disk       string
	limits     volume.Limits // of disk; zero for the local one
	seed       uint64
	fileSystem string
	unit       string // whose filter of system calls gregor runs under, or noUnit
	throttle   bool
	rate       float64 // MB/s
	partitions int     // 0: each workload's own number
	scale      float64
	manual     bool // the run is for the manual's page
}

const (
	localDisk = "local"
	noUnit    = "none"
	prefix    = "steady-"
)

// AddFlags declares the flags. Call Complete when they are parsed.
func (o *Options) AddFlags(fs *flag.FlagSet) {
	fs.StringVar(&o.disk, "disk", "standard", "disk of the steady- workloads: standard, slow, local, or limits as for -volume")
	fs.Uint64Var(&o.seed, "disk-seed", 1, "seed of the varying latency of that disk if it is emulated")
	fs.StringVar(&o.unit, "unit", "", "systemd unit whose filter of system calls gregor has in the steady- workloads, or "+
		noUnit+" (default: that of -repo)")
	fs.StringVar(&o.fileSystem, "disk-fs", "xfs", "file system of that disk if it is emulated: xfs or ext4")
	fs.BoolVar(&o.throttle, "disk-wbt", true, "let the kernel throttle writeback to that disk if it is emulated")
	fs.IntVar(&o.partitions, "partitions", 0, "partitions of the steady load (default 100; 1000 for rolls and the crash)")
}

// Complete checks the flags and fills in their defaults. A rate of 0 is the default.
func (o *Options) Complete(manual bool, repo string, rate, scale float64) (err error) {
	o.manual = manual
	o.unit = cmp.Or(o.unit, unitfilter.Unit(repo))
	if o.disk != localDisk {
		kinds := map[string]string{"standard": "500us-2ms,125,3000,1s", "slow": "2ms-8ms,60,1000,100ms"}
		if o.limits, err = volume.ParseLimits(cmp.Or(kinds[o.disk], o.disk)); err != nil {
			return fmt.Errorf("-disk: %w, or name standard, slow or local", err)
		}
	}
	if o.fileSystem != "xfs" && o.fileSystem != "ext4" {
		return fmt.Errorf("-disk-fs %s: want xfs or ext4", o.fileSystem)
	}
	if o.partitions < 0 {
		return fmt.Errorf("-partitions %d: it must not be negative", o.partitions)
	}
	o.rate, o.scale = cmp.Or(rate, o.bandwidth()/5), scale
	return nil
}

// Sustained returns the limits of the volume without its burst credit. It reports false for the local disk.
func (o *Options) Sustained() (volume.Limits, bool) {
	limits := o.limits
	limits.Credit = 0
	return limits, o.disk != localDisk
}

// PlaysAllRounds reports whether one run of a workload takes all rounds. For the manual it does so on a JVM, whose
// warm-up is longer than a round. The scenarios of that suite use rig.eachRound.
func (o *Options) PlaysAllRounds(workload string, k *target.Kind) bool {
	return o.manual && k.JVM() && strings.HasPrefix(workload, prefix)
}

// Describe returns what a reader of the results must know about the load, its disk and the filter.
func (o *Options) Describe() string {
	if o.unit == noUnit {
		return o.describeLoad()
	}
	return o.describeLoad() + " gregor runs under the system call filter of " + filepath.Base(o.unit) + "."
}

func (o *Options) describeLoad() string {
	text := fmt.Sprintf("The steady load is %g MB/s", o.rate)
	if o.partitions > 0 {
		text += fmt.Sprintf(" to %d partitions", o.partitions)
	}
	if o.disk == localDisk {
		return text + " on the local disk."
	}
	text += " on an emulated volume with " + o.fileSystem
	if !o.throttle {
		text += " and without writeback throttling"
	}
	return text + ": " + o.limits.Describe() + "."
}

// bandwidth is the MB/s that loads and backlogs are sized by. A disk without a limit gets those of the standard one.
func (o *Options) bandwidth() float64 { return float64(cmp.Or(o.limits.MB, 125)) }

// scaled returns the length of a phase in whole seconds, which the chart needs.
func (o *Options) scaled(seconds float64) time.Duration {
	return time.Duration(max(math.Round(seconds*o.scale), 1)) * time.Second
}

// Workloads returns the steady workloads. With brief, Kafka's start after a crash is left out, which is slow.
func (o *Options) Workloads(brief bool) []work.Workload {
	workload := func(name string, alone bool, scenario func(*rig) error) work.Workload {
		run := func(e *work.Env) (work.Values, error) {
			r := &rig{Options: o, env: e, name: prefix + name, values: work.Values{}, rounds: 1}
			if o.PlaysAllRounds(r.name, e.Kind) {
				r.rounds = e.Rounds
			}
			if err := errors.Join(scenario(r), r.close()); err != nil {
				return nil, err
			}
			// Only now, because a run that fails is repeated from its first round.
			for _, values := range r.earlier {
				e.Recorder.Round(values)
			}
			return r.values, nil
		}
		return work.Workload{Name: prefix + name, Stage: work.Start, Alone: alone, Run: run}
	}
	return []work.Workload{
		workload("load", false, undisturbed),
		workload("timeline", false, timeline),
		workload("rolls", false, rolls),
		workload("return", false, returningNode),
		workload("stall", false, stallingDisk),
		workload("secure", false, secured),
		workload("crash", brief, crash),
		workload("sweep", true, sweep),
	}
}

// Has reports whether a workload is one of this package.
func Has(w work.Workload) bool { return strings.HasPrefix(w.Name, prefix) }
