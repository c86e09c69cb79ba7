package campaign

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// scripted returns a campaign whose seeds write a log, and of which only seed 11 fails.
func scripted(t *testing.T, out *strings.Builder) Config {
	logs := t.TempDir()
	return Config{
		First: 10, Workers: 2, Logs: logs, Out: out,
		Process: func(_ context.Context, seed uint64) Exit {
			err := os.WriteFile(LogFile(logs, seed), []byte("1.0 === kill node1\n1.5 level=INFO\n2.0 "+ExcuseMark+"used\n"), 0o600)
			if seed == 11 {
				return Exit{Failure: errors.New("exit status 2"), Output: "panic: broken\n"}
			}
			return Exit{Failure: err}
		},
		Repeat: func(seed uint64) string { return fmt.Sprint("again ", seed) },
	}
}

func TestAFailureEndsOneSeedAndLeavesItsLog(t *testing.T) {
	var out strings.Builder
	config := scripted(t, &out)
	config.Count = 4
	summary := Run(t.Context(), config)
	if !slices.Equal(summary.Failed, []uint64{11}) || !strings.HasSuffix(summary.String(), "\n3 passed, 1 failed") {
		t.Errorf("got the summary %q, want only seed 11 of four to fail", summary)
	}
	for _, want := range []string{"--- FAIL: seed 11", "1.0 kill node1", "panic: broken", "again 11"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
	if logs, err := os.ReadDir(config.Logs); err != nil || len(logs) != 1 || logs[0].Name() != "seed-11.log" {
		t.Errorf("got the logs %v and the error %v, want only that of seed 11", logs, err)
	}
}

func TestExcusesAreCountedBySeed(t *testing.T) {
	config := scripted(t, &strings.Builder{})
	config.Count = 3
	config.Excuses = []string{"used", "unused"}
	const want = "    0 seeds needed the excuse: unused\n    3 seeds needed the excuse: used\n"
	if got := Run(t.Context(), config).String(); !strings.HasPrefix(got, want) {
		t.Errorf("got the summary %q, want it to begin with %q", got, want)
	}
}

func TestNoSeedStartsAfterTheDuration(t *testing.T) {
	config := scripted(t, &strings.Builder{})
	config.Workers = 1
	config.Duration = time.Nanosecond
	if summary := Run(t.Context(), config); summary.Passed != 1 || len(summary.Failed) != 0 {
		t.Errorf("got the summary %q, want only the first seed", summary)
	}
}

func TestAnInterruptedSeedDoesNotFail(t *testing.T) {
	config := scripted(t, &strings.Builder{})
	config.Duration = time.Hour
	ctx, interrupt := context.WithCancel(t.Context())
	config.Process = func(context.Context, uint64) Exit {
		interrupt()
		return Exit{Failure: errors.New("signal: killed")}
	}
	if summary := Run(ctx, config); summary.String() != "0 passed, 0 failed" {
		t.Errorf("got the summary %q, want no seed", summary)
	}
}
