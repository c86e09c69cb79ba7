package campaign

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
)

// Coverage is what the seeds of a campaign have reached together. The zero value is ready for any goroutine.
type Coverage struct {
	mu      sync.Mutex
	reached map[block]bool
}

// block is a run of statements without a branch.
type block struct {
	file                   string
	firstLine, firstColumn int
	lastLine, statements   int
}

// Add adds a profile that -test.coverprofile has written.
func (c *Coverage) Add(profile string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reached == nil {
		c.reached = map[block]bool{}
	}
	for line := range strings.Lines(profile) {
		if strings.HasPrefix(line, "mode:") {
			continue
		}
		file, numbers, _ := strings.Cut(line, ":")
		b := block{file: file}
		var lastColumn, count int
		_, err := fmt.Sscanf(numbers, "%d.%d,%d.%d %d %d",
			&b.firstLine, &b.firstColumn, &b.lastLine, &lastColumn, &b.statements, &count)
		if err != nil {
			return fmt.Errorf("reading the line %q of a coverage profile: %w", line, err)
		}
		c.reached[b] = c.reached[b] || count > 0
	}
	return nil
}

// String lists the lines of each file that no seed has reached, and then the share that was reached of each package.
func (c *Coverage) String() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	blocks := slices.SortedFunc(maps.Keys(c.reached), func(a, b block) int {
		return cmp.Or(cmp.Compare(a.file, b.file), a.firstLine-b.firstLine, a.firstColumn-b.firstColumn)
	})
	missed := map[string][]string{}
	total, reached := map[string]int{}, map[string]int{}
	for _, b := range blocks {
		total[path.Dir(b.file)] += b.statements
		if c.reached[b] {
			reached[path.Dir(b.file)] += b.statements
		} else if b.statements > 0 {
			missed[b.file] = append(missed[b.file], fmt.Sprint(b.firstLine, "-", b.lastLine))
		}
	}
	var text strings.Builder
	fmt.Fprintln(&text, "lines that no seed has reached:")
	for _, file := range slices.Sorted(maps.Keys(missed)) {
		fmt.Fprintf(&text, "    %s: %s\n", file, strings.Join(missed[file], " "))
	}
	fmt.Fprintln(&text, "statements that were reached:")
	for _, pkg := range slices.Sorted(maps.Keys(total)) {
		fmt.Fprintf(&text, "    %3d%% of %5d in %s\n", 100*reached[pkg]/max(total[pkg], 1), total[pkg], pkg)
	}
	return text.String()
}
