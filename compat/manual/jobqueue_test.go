package manual

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestJobQueue replays the page's transcript, and then runs its worker on the same queue.
func TestJobQueue(t *testing.T) {
	t.Parallel()
	const name = "docs/job-queue.md"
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
