//go:build simulation

package simulation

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
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/broker/internal/testkit/simulation/campaign"
	"gregor/internal/testkit/seedtest"
)

var (
	// The Makefile sets these from TEST_SEED, TEST_SEEDS and TEST_DURATION.
	firstSeed = flag.Uint64("first-seed", 0, "the first seed of a campaign")
	seedCount = flag.Uint64("seeds", 0, "run a campaign of that many seeds, each in its own process")
	duration  = flag.Duration("duration", 0, "run a campaign that starts seeds for that long")

	onlyTest = flag.String("run", "", "the test that every seed of a campaign runs; by default the seed chooses")
	workers  = flag.Int("workers", runtime.GOMAXPROCS(0), "how many seeds of a campaign run at a time")
	scratch  = flag.String("scratch", "/dev/shm", "where the files of the quorum go, if that directory exists")
)

// seedTimeout ends a seed that does not end by itself, with the stacks of its goroutines.
const seedTimeout = 20 * time.Minute

// campaignFaults is how many faults a seed of a campaign has in the standard setup. All would cost 15 seeds.
const campaignFaults = 4

func TestMain(m *testing.M) {
	flag.Parse()
	if *seedCount == 0 && *duration == 0 {
		preferHugePages()
		m.Run()
		return
	}
	summary, err := runCampaign()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	fmt.Println(summary)
	if len(summary.Failed) > 0 || summary.Passed == 0 {
		os.Exit(1)
	}
}

// testOf returns the test that a seed of a campaign runs. The costly tests get few seeds.
func testOf(seed uint64) string {
	shares := []struct {
		test  string
		seeds int
	}{
		{"TestDrawnSetups", 333},
		{"TestClusterSurvivesFaults", 2},
		{"TestSoundCoreServes", 10},
		{"TestApplicationSurvivesFaultsOfASingleBroker", 4},
		{"TestApplicationSurvivesMoves", 12},
		{"TestApplicationSurvivesTheLossOfAllDisks", 6},
		{"TestApplicationStaysUpThroughASelfRestore", 2},
		{"TestBackupMakesFewRequests", 1},
	}
	var tests []string
	for _, share := range shares {
		tests = append(tests, slices.Repeat([]string{share.test}, share.seeds)...)
	}
	// The tests choose their cases by remainders of the seed, so this choice must not.
	return pick(seedtest.New(^seed), tests)
}

// seedFlags returns the flags of this process that change what a seed does.
func seedFlags() (args []string) {
	flag.Visit(func(f *flag.Flag) {
		if slices.Contains([]string{"run", "faults", "max-faults", "application", "standstill"}, f.Name) {
			args = append(args, fmt.Sprintf("-%s=%s", f.Name, f.Value))
		}
	})
	return args
}

func runCampaign() (none campaign.Summary, err error) {
	program, err := os.Executable()
	if err != nil {
		return none, err
	}
	if err := checkSelection(program); err != nil {
		return none, err
	}
	logs := *logDir
	if logs == "" {
		logs, err = os.MkdirTemp("", "gregor-simulation-logs-")
		defer os.Remove(logs) // unless a seed has failed
	} else {
		err = os.MkdirAll(logs, 0o700)
	}
	if err != nil {
		return none, err
	}
	// A seed that panics does not remove its files.
	files, err := makeScratchDir()
	if err != nil {
		return none, err
	}
	defer os.RemoveAll(files)

	measured := testing.CoverMode() != ""
	var coverage campaign.Coverage
	process := func(ctx context.Context, seed uint64) campaign.Exit {
		test := cmp.Or(*onlyTest, "^"+testOf(seed)+"$")
		args := []string{"-test.run", test, "-test.timeout", seedTimeout.String(), "-logs", logs, "-scratch", files}
		if *faults == "" {
			args = append(args, fmt.Sprint("-max-faults=", campaignFaults)) // unless the user's flag follows
		}
		profile := filepath.Join(files, fmt.Sprint(seed, ".cover"))
		if measured {
			args = append(args, "-test.coverprofile", profile)
		}
		c := exec.CommandContext(ctx, program, append(args, seedFlags()...)...)
		c.Env = append(os.Environ(), fmt.Sprint("TEST_SEED=", seed), "TEST_SEEDS=1")
		output, err := c.CombinedOutput()
		exit := campaign.Exit{Failure: err, Output: string(output)}
		if state := c.ProcessState; state != nil {
			exit.CPU = state.UserTime() + state.SystemTime()
		}
		if measured && err == nil {
			exit.Failure = addProfile(&coverage, profile)
		}
		return exit
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	summary := campaign.Run(ctx, campaign.Config{
		First: *firstSeed, Count: *seedCount, Duration: *duration, Workers: *workers, Logs: logs,
		Process: process, Repeat: repeatCommand, Excuses: allExcuses(), Out: os.Stdout,
	})
	if measured {
		fmt.Print(&coverage)
	}
	return summary, nil
}

func addProfile(coverage *campaign.Coverage, name string) error {
	profile, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	return errors.Join(coverage.Add(string(profile)), os.Remove(name))
}

// checkSelection refuses a -run that matches no test, with which every seed would pass.
func checkSelection(program string) error {
	if *onlyTest == "" {
		return nil
	}
	tests, err := exec.Command(program, "-test.list", *onlyTest).Output()
	if err != nil || len(tests) == 0 {
		return errors.Join(fmt.Errorf("-run %q matches no test of the simulation. Name one", *onlyTest), err)
	}
	return nil
}

func repeatCommand(seed uint64) string {
	command := fmt.Sprintf("make simulation TEST_SEED=%d TEST_SEEDS=1", seed)
	if args := seedFlags(); len(args) > 0 {
		command += fmt.Sprintf(" SIMULATION='%s'", strings.Join(args, " "))
	}
	return command
}

// makeScratchDir returns a new directory in which the syncs of the quorum take no real time, if the system has one.
func makeScratchDir() (string, error) {
	if dir, err := os.MkdirTemp(*scratch, "gregor-simulation-"); err == nil {
		return dir, nil
	}
	return os.MkdirTemp("", "gregor-simulation-")
}
