package campaign

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// EventMark distinguishes what the simulation does from what the brokers log.
const EventMark = "=== "

// ExcuseMark precedes the name of an excuse that a seed has needed.
const ExcuseMark = "--- excused: "

// A failure prints this many lines from the beginning and from the end of its events, and of its output.
const headLines, tailLines = 60, 100

// Config describes a campaign. It ends when Count or Duration is reached, of which at least one must be set.
type Config struct {
	First uint64
	Count uint64
	// Duration is the time after which no further seed starts.
	Duration time.Duration
	// Workers is the number of seeds that run at a time.
	Workers int
	// Logs is the directory with the [LogFile] of each seed. Only those of failed seeds stay.
	Logs string
	// Process runs the process of a seed to its end, or to that of ctx.
	Process func(ctx context.Context, seed uint64) Exit
	// Repeat returns the shell command that runs a seed again.
	Repeat func(seed uint64) string
	// Excuses are the names of all that a seed may use.
	Excuses []string
	Out     io.Writer
}

// Exit is how the process of a seed has ended.
type Exit struct {
	// Failure is nil if the seed has passed.
	Failure error
	Output  string
	CPU     time.Duration
}

// LogFile returns where the process of a seed must write its log.
func LogFile(dir string, seed uint64) string {
	return filepath.Join(dir, fmt.Sprint("seed-", seed, ".log"))
}

// Summary is the result of a campaign.
type Summary struct {
	Passed int
	Failed []uint64
	// CPU is the time that the processes of all these seeds have used.
	CPU time.Duration
	// Excuses has the number of seeds that have needed each.
	Excuses map[string]int
}

// String returns lines of which the last is "P passed, F failed".
func (s Summary) String() string {
	var text strings.Builder
	byUse := func(a, b string) int { return cmp.Or(cmp.Compare(s.Excuses[a], s.Excuses[b]), cmp.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(s.Excuses), byUse) {
		fmt.Fprintf(&text, "%5d seeds needed the excuse: %s\n", s.Excuses[name], name)
	}
	if seeds := s.Passed + len(s.Failed); seeds > 0 {
		fmt.Fprintf(&text, "%.1f CPU seconds a seed\n", s.CPU.Seconds()/float64(seeds))
	}
	if len(s.Failed) > 0 {
		fmt.Fprintf(&text, "failed seeds: %v\n", s.Failed)
	}
	fmt.Fprintf(&text, "%d passed, %d failed", s.Passed, len(s.Failed))
	return text.String()
}

type campaign struct {
	Config
	began time.Time

	mu      sync.Mutex // also keeps the reports of two seeds apart
	started uint64
	summary Summary
}

// Run runs the seeds in their order. When ctx ends, it stops those that are running, and does not count them.
func Run(ctx context.Context, config Config) Summary {
	c := &campaign{Config: config, began: time.Now()}
	c.summary.Excuses = map[string]int{}
	for _, name := range c.Excuses {
		c.summary.Excuses[name] = 0
	}
	var workers sync.WaitGroup
	for range c.Workers {
		workers.Go(func() { c.work(ctx) })
	}
	workers.Wait()
	slices.Sort(c.summary.Failed)
	return c.summary
}

func (c *campaign) work(ctx context.Context) {
	for ctx.Err() == nil {
		seed, ok := c.nextSeed()
		if !ok {
			return
		}
		exit := c.Process(ctx, seed)
		if ctx.Err() != nil {
			return
		}
		c.finish(seed, exit)
	}
}

func (c *campaign) nextSeed() (seed uint64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	enough := c.Count > 0 && c.started == c.Count
	late := c.Duration > 0 && c.started > 0 && time.Since(c.began) >= c.Duration
	if enough || late {
		return 0, false
	}
	seed = c.First + c.started
	c.started++
	return seed, true
}

func (c *campaign) finish(seed uint64, exit Exit) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.summary.CPU += exit.CPU
	log := LogFile(c.Logs, seed)
	text, err := os.ReadFile(log)
	for line := range strings.Lines(string(text)) {
		if _, name, isExcuse := strings.Cut(line, ExcuseMark); isExcuse {
			c.summary.Excuses[strings.TrimSpace(name)]++
		}
	}
	if exit.Failure == nil {
		c.summary.Passed++
		fmt.Fprintf(c.Out, "seed %d passed in %.1f CPU seconds\n", seed, exit.CPU.Seconds())
		if err := os.Remove(log); err != nil && !errors.Is(err, fs.ErrNotExist) {
			fmt.Fprintln(c.Out, err)
		}
		return
	}
	c.summary.Failed = append(c.summary.Failed, seed)
	fmt.Fprintf(c.Out, "--- FAIL: seed %d: %v\n", seed, exit.Failure)
	if err != nil {
		fmt.Fprintf(c.Out, "    it has left no log: %v\n", err)
	}
	fmt.Fprint(c.Out, Events(string(text)))
	fmt.Fprint(c.Out, excerpt(slices.Collect(strings.Lines(exit.Output))))
	fmt.Fprintf(c.Out, "    the whole log: %s\n    to repeat it: %s\n", log, c.Repeat(seed))
}

// Events returns the first and the last events in a log, indented.
func Events(log string) string {
	var events []string
	for line := range strings.Lines(log) {
		if before, after, isEvent := strings.Cut(line, EventMark); isEvent {
			events = append(events, before+after)
		}
	}
	return excerpt(events)
}

// excerpt keeps the beginning, which has the draw or the cause of a panic, and the end, which has the violation.
func excerpt(lines []string) string {
	if omitted := len(lines) - headLines - tailLines; omitted > 0 {
		gap := []string{fmt.Sprintf("(%d more lines)", omitted)}
		lines = slices.Concat(lines[:headLines], gap, lines[len(lines)-tailLines:])
	}
	var text strings.Builder
	for _, line := range lines {
		fmt.Fprintf(&text, "    %s\n", strings.TrimSuffix(line, "\n"))
	}
	return text.String()
}
