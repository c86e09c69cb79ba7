package manual

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestJobQueue replays the page's transcript, and then runs its worker on the same queue.
func TestJobQueue(t *testing.T) {
	t.Parallel()
	const name = "docs/guides/job-queue.md"
	sh := newShell(t)
	replay(t, name, sh.runAsShown)

	source, worker := filepath.Join(sh.dir, "worker.go"), filepath.Join(sh.dir, "worker")
	check(t, os.WriteFile(source, []byte(strings.ReplaceAll(readCode(t, name, "go"), defaultAddr, sh.addr)), 0o644))
	if out, err := exec.CommandContext(t.Context(), "go", "-C", root, "build", "-o", worker, source).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	cmd := sh.command("exec ./worker")
	stderr, err := cmd.StderrPipe()
	check(t, err)
	check(t, cmd.Start())
	printed := bufio.NewScanner(stderr)
	expect := func(want string) {
		t.Helper()
		if !printed.Scan() || !strings.HasSuffix(printed.Text(), want) {
			t.Errorf("the worker printed %q, want %q", printed.Text(), want)
		}
	}

	sh.run(readCode(t, name, "sh")) // sends the transcript's dead letter again
	expect("done at attempt 2: resize b.png")
	sh.run("echo nonsense | gregor produce jobs")
	if got := sh.run("gregor consume dlq.jobs --count 2"); got != "resize b.png\nnonsense\n" {
		t.Errorf("the dead letters are %q", got)
	}
	check(t, cmd.Process.Signal(os.Interrupt))
	check(t, cmd.Wait())
}

// TestReplayKeepsJobs runs the page's line for dead letters on jobs that lines of text cannot carry.
func TestReplayKeepsJobs(t *testing.T) {
	t.Parallel()
	sh := newShell(t)
	sh.run("gregor serve")
	sh.run(`gregor queue create jobs --group workers
gregor produce jobs --format json <<'END'
{"key":"a","value":"one\ntwo\r\nthree","headers":[{"key":"trace","value":"7"},{"key":"trace","value":null}]}
{"key_base64":"/wA=","value_base64":"//4ACg0=","headers":[{"key":"sum","value_base64":"gA=="}]}
{"key":"","value":""}
{"key":"d","value":null}
END
gregor consume jobs --share workers --count 4 --ack reject
gregor consume dlq.jobs --count 4`)
	line := readCode(t, "docs/guides/job-queue.md", "sh")
	sh.run(line)
	sh.run(line) // sends nothing twice

	var jobs []string
	for printed := range strings.Lines(sh.run("gregor consume jobs --to end --format json")) {
		var job map[string]any
		check(t, json.Unmarshal([]byte(printed), &job))
		job["offset"], job["timestamp"] = nil, nil
		jobs = append(jobs, fmt.Sprintf("%q", job))
	}
	if len(jobs) != 8 {
		t.Fatalf("4 jobs and their replay are %d records:\n%s", len(jobs), strings.Join(jobs, "\n"))
	}
	sent, replayed := slices.Sorted(slices.Values(jobs[:4])), slices.Sorted(slices.Values(jobs[4:]))
	if !slices.Equal(sent, replayed) {
		t.Errorf("sent:\n%s\nreplayed:\n%s", strings.Join(sent, "\n"), strings.Join(replayed, "\n"))
	}
}
