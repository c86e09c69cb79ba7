package log

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"

	"gregor/internal/invariants"
	"gregor/log/batch"
)

// Each case does to a log with the offsets 0 to 29 what a bug might do, and returns the error of the next operation.
func TestImpossibleStateTakesLogOffline(t *testing.T) {
	appendOne := func(t *testing.T, l *Log) error {
		_, err := appendTo(l, batchOf(t, 1, 10, 1, batch.Options{}), 0)
		return err
	}
	for _, c := range []struct {
		name, want string
		bug        func(*testing.T, *Log) error
	}{
		{"segment size", "has 7 bytes", func(t *testing.T, l *Log) error {
			l.list.Load().active().size.Store(7)
			return appendOne(t, l)
		}},
		{"high watermark", "ends at offset 30, but its high watermark is 31", func(t *testing.T, l *Log) error {
			l.high.store(logPosition{offset: 31})
			return appendOne(t, l)
		}},
		{"durable end", "its durable end 31", func(t *testing.T, l *Log) error {
			l.setDurable(logPosition{offset: 31})
			return appendOne(t, l)
		}},
		{"deletion", "without evidence, with the log start at 0", func(_ *testing.T, l *Log) error {
			_, err := l.deleteBelow(l.EndOffset())
			return err
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			o, reports := options(newFS(t)), 0
			o.Config.SegmentBytes = 1000
			o.Offline = func() { reports++ }
			l := mustOpen(t, o)
			l.stopsAtBug = false
			written := fill(t, l, 10)
			must(t, l.Flush())

			err := c.bug(t, l)
			if !errors.Is(err, ErrOffline) || reports != 1 {
				t.Fatalf("got %v and %d reports, want ErrOffline and one", err, reports)
			}
			for _, want := range []string{c.want, testDir, "restart the broker"} {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%q is missing from: %v", want, err)
				}
			}

			// The advice: a restart has every record, and takes more.
			if err := l.Close(); !errors.Is(err, ErrOffline) {
				t.Errorf("Close returned %v, so the stop would count as clean", err)
			}
			l = mustOpen(t, reopened(o, l, false))
			defer l.Abandon()
			sameBatches(t, readAll(t, l, 0, ToHighWatermark), written, 0, 30)
			must(t, appendOne(t, l))
		})
	}
}

func TestImpossibleStateEndsBuildWithAssertions(t *testing.T) {
	const variable = "GREGOR_TEST_IMPOSSIBLE_STATE"
	if os.Getenv(variable) != "" {
		l := mustOpen(t, options(newFS(t)))
		defer l.Abandon()
		l.high.store(logPosition{offset: 1})
		if _, err := appendTo(l, batchOf(t, 1, 10, 1, batch.Options{}), 0); !errors.Is(err, ErrOffline) {
			t.Errorf("got %v, want ErrOffline", err)
		}
		return
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), variable+"=1")
	output, err := child.CombinedOutput()
	ended := strings.Contains(string(output), "invariant violated: log "+testDir)
	if ended != invariants.Enabled || (err != nil) != invariants.Enabled {
		t.Errorf("with assertions %t, the program returned %v:\n%s", invariants.Enabled, err, output)
	}
}
