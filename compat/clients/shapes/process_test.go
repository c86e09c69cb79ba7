package shapes

import (
	"bufio"
	"cmp"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
)

// output is what the processes of one client have printed.
type output struct {
	mu      sync.Mutex
	printed []string
}

// run starts processes that last until the end of the test.
func run(t *testing.T, commands ...*exec.Cmd) *output {
	o := new(output)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, cmd := range commands {
		stdout, err := cmd.StdoutPipe()
		must(t, err)
		cmd.Stderr = cmp.Or(cmd.Stderr, cmd.Stdout)
		must(t, cmd.Start())
		running.Go(func() {
			for lines := bufio.NewScanner(stdout); lines.Scan(); {
				o.add(lines.Text())
			}
			_ = cmd.Wait()
			o.add("the process has ended: " + cmd.ProcessState.String())
		})
	}
	return o
}

func (o *output) add(line string) {
	if strings.Contains(line, "|GETSUBSCRIPTIONS|") || strings.Contains(line, `is in "Preview"`) {
		return // librdkafka logs these at every start
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.printed = append(o.printed, line)
}

func (o *output) lines() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.printed)
}
