package shapes

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/compat/deps"
	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

// The file is the manual's page on queues, which also has the worker.
func TestFileAndQueueSurviveALostDisk(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(filepath.Join(harness.CompatDir(t), "..", "docs", "guides", "job-queue.md"))
	must(t, err)
	page := string(text)
	lines := strings.FieldsFunc(page, func(r rune) bool { return r == '\n' }) // kcat sends no empty line
	s := startSite(t)
	s.Create(t, 1, nil, "file")
	gregor(t, "queue", "create", "jobs", "--group", "workers", "-b", s.Addr())
	s.kcat(page, "-P", "-t", "file")
	s.kcat(page, "-P", "-t", "jobs", "-p", "0")
	t.Run("before", func(t *testing.T) { site{s.Broker, t}.work(page, lines, hangLimit) })

	s.loseDisk()
	must(t, s.checkEmptyBatch("jobs", int64(len(lines))))
	if got, want := s.kcat("", "-C", "-e", "-t", "file"), strings.Join(lines, "\n")+"\n"; got != want {
		t.Errorf("kcat has read %d bytes that differ from the %d of the file", len(got), len(want))
	}
	s.kcat("the next job\n", "-P", "-t", "jobs", "-p", "0")
	s.work(page, []string{"the next job"}, 25*time.Second) // before any lock could expire
	if letters := s.kcat("", "-C", "-e", "-t", "dlq.jobs", "-f", `%h\n`); letters != "" {
		t.Errorf("there are dead letters: %.500s", letters)
	}
	gregor(t, "health", "-b", s.Addr())
}

func (s site) kcat(input string, args ...string) string {
	s.t.Helper()
	path, err := deps.Kcat(s.t.Context())
	must(s.t, err)
	ctx, cancel := context.WithTimeout(s.t.Context(), hangLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, append(args, "-q", "-b", s.Addr())...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("kcat %v: %v: %s", args, err, out)
	}
	return string(out)
}

// work starts the Python worker of the page, and waits until it has finished exactly these jobs.
func (s site) work(page string, jobs []string, limit time.Duration) {
	t := s.t
	python, err := deps.Confluent(t.Context())
	must(t, err)
	_, source, _ := strings.Cut(page, "```python\n")
	source, _, _ = strings.Cut(source, "```")
	const manualAddr = "127.0.0.1:9092"
	if !strings.Contains(source, manualAddr) {
		t.Fatalf("the page has no Python worker that connects to %s", manualAddr)
	}
	source = strings.ReplaceAll(source, manualAddr, s.Addr())
	began := time.Now()
	worker := run(t, exec.CommandContext(t.Context(), python, "-u", "-X", "utf8", "-c", source))
	admin := kadm.NewClient(s.Client(t))
	poll.Until(t, limit, func() error {
		printed := worker.lines()
		if !slices.EqualFunc(printed, jobs, func(line, job string) bool { return line == "working on "+job }) {
			return fmt.Errorf("for %d jobs, the worker has printed %.500s", len(jobs), fmt.Sprint(printed))
		}
		groups, err := admin.DescribeShareGroupOffsets(t.Context(), "workers")
		if at, known := groups["workers"].Offsets.Lookup("jobs", 0); !known || at.Lag != 0 {
			return fmt.Errorf("the group is at %+v: %v", at, err)
		}
		return nil
	})
	t.Logf("the worker has done %d jobs in %v", len(jobs), time.Since(began))
}
