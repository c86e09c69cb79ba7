//go:build simulation

package simulation

import (
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/testkit/simulation/campaign"
	"gregor/broker/internal/testkit/virtualtime"
	"gregor/internal/testkit/seedtest"
)

var (
	faults    = flag.String("faults", "", "the faults of each run, separated by commas; all by default")
	maxFaults = flag.Int("max-faults", 0, "end each run in the standard setup after that many faults; 0 is no limit")
	logDir    = flag.String("logs", "", "a directory that gets the whole log of each seed")
)

// heapLimit is the soft limit of the memory of a run.
const heapLimit = 1 << 30

// simulate does one run in a bubble of its own.
func simulate(t *testing.T, run func(Options) Result, o Options) (result Result) {
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(heapLimit))
	dir, err := makeScratchDir()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	o.Dir = dir
	if *logDir != "" {
		log, err := os.Create(campaign.LogFile(*logDir, o.Seed))
		if err != nil {
			t.Fatal(err)
		}
		defer log.Close()
		o.Log = log
	}
	var dog watchdog
	ended := make(chan struct{})
	defer close(ended)
	go dog.watch(ended)
	virtualtime.Test(t, func(*testing.T) {
		done := make(chan struct{})
		defer close(done)
		go dog.count(done)
		result = run(o)
	})
	return result
}

// mustPass is simulate for a run that must have no violation.
func mustPass(t *testing.T, run func(Options) Result, o Options) Result {
	t.Helper()
	result := simulate(t, run, o)
	if result.Violation != nil {
		report(t, o.Seed, result)
	}
	return result
}

// faultsOr returns those of the flag -faults, or else the usual ones.
func faultsOr(usual []string) []string {
	if *faults == "" {
		return usual
	}
	return strings.Split(*faults, ",")
}

func report(t *testing.T, seed uint64, result Result) {
	t.Helper()
	if *logDir == "" {
		lines := strings.Split(result.Log, "\n")
		t.Logf("the events:\n%s", campaign.Events(result.Log))
		t.Logf("the end of the log:\n%s", strings.Join(lines[max(0, len(lines)-200):], "\n"))
	}
	t.Errorf("seed %d after %v: %v", seed, result.Lifetime, result.Violation)
}

// survivedAlone returns the faults for which the standard setup keeps its promises.
func survivedAlone() []string {
	return append(passingFaults(), strings.Fields(`hung-writes hung-disks slow-disk degraded-disk stalling-disk
		cut-from-peers cut-link kill-without-dns flipped-bit damaged-file damaged-file removed-file removed-directory
		topics-while-down new-disk new-node lost-node moving-leaders storm`)...)
}

func TestClusterSurvivesFaults(t *testing.T) {
	var lifetime time.Duration
	count, longest := 0, map[string]time.Duration{}
	for seed := range seedtest.Range(t, 1) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			o := Options{Seed: seed, Application: true, Readers: true, Faults: faultsOr(survivedAlone()), MaxFaults: *maxFaults}
			result := mustPass(t, Run, o)
			allFaults := *faults == "" && *maxFaults == 0
			if result.Violation == nil && allFaults && (result.Compacted == 0 || !result.Offloaded) {
				t.Error("the run has not exercised both compaction and the remote store")
			}
			if result.Violation == nil && allFaults && result.FetchesAhead == 0 {
				t.Error("no follower has fetched ahead of its sync")
			}
			holes := strings.Count(result.Log, "are dropped from the commit log")
			t.Logf("%+v, %d fetches ahead, %d commit logs with a hole", result.Totals, result.FetchesAhead, holes)
			t.Logf("%d responses were checked", result.Responses)
			lifetime += result.Lifetime
			count += len(result.Faults)
			for _, f := range result.Faults {
				longest[f.Name] = max(longest[f.Name], f.LongestWait.Round(time.Millisecond))
			}
		})
	}
	t.Logf("%d faults in %v of virtual time; the longest waits of a producer: %v", count, lifetime.Round(time.Second), longest)
}

func TestPowerCutIsSurvivedThroughTheCommitLog(t *testing.T) {
	result := mustPass(t, Run, Options{Seed: seedtest.One(t), Faults: []string{"blackout", "blackout"}})
	if !strings.Contains(result.Log, "records are restored from the commit log") {
		t.Error("no start has needed the commit log")
	}
}

func TestASeedChoosesTheSameFaultsAndNodes(t *testing.T) {
	choices := func() (chosen []string) {
		result := mustPass(t, Run, Options{Seed: seedtest.One(t), Faults: []string{"blackout", "new-node", "kill"}})
		for _, f := range result.Faults {
			chosen = append(chosen, fmt.Sprint(f.Name, " of node ", f.Node))
		}
		return chosen
	}
	if first, second := choices(), choices(); len(first) != 3 || !slices.Equal(first, second) {
		t.Errorf("the first run had %q, the second %q", first, second)
	}
}
