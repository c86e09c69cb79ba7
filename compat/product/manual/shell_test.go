package manual

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/compat/harness"
)

const (
	defaultAddr = "127.0.0.1:9092"
	// hangLimit catches a command that never ends; it measures nothing.
	hangLimit = 2 * time.Minute
)

// prelude gives every gregor command the test's address, so that none reaches a broker on the default port.
const prelude = `set -eu
gregor() {
	case $1 in
	serve) exec "$BINARY" "$@" --listen "$ADDR" ;;
	*) "$BINARY" "$@" -b "$ADDR" ;;
	esac
}
`

// securedPrelude is for a broker whose port is in the files of gregor security init.
const securedPrelude = `set -eu
gregor() {
	case "$1 $2" in
	serve*) exec "$BINARY" "$@" ;;
	"security init") "$BINARY" "$@" --port "${ADDR##*:}" ;;
	security*) "$BINARY" "$@" ;;
	*) "$BINARY" "$@" -b "$ADDR" ;;
	esac
}
kcat() { command kcat -m 100 "$@"; }
`

// shell runs commands as a reader of the manual would, in an empty directory.
type shell struct {
	t         *testing.T
	dir, addr string
	prelude   string
	broker    *exec.Cmd
	log       strings.Builder // the broker's standard error; read it only after stop
}

func newShell(t *testing.T) *shell {
	return &shell{t: t, dir: t.TempDir(), addr: harness.FreeAddr(t), prelude: prelude}
}

func (s *shell) command(line string) *exec.Cmd {
	env := []string{"PATH=" + os.Getenv("PATH"), "BINARY=" + harness.Binary(s.t), "ADDR=" + s.addr}
	ctx, cancel := context.WithTimeout(context.Background(), hangLimit)
	s.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "sh", "-c", s.prelude+strings.ReplaceAll(line, defaultAddr, s.addr))
	cmd.Dir, cmd.Env = s.dir, env
	// A process group lets the timeout end a whole pipeline.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// run returns the output of a command, which must succeed.
func (s *shell) run(line string) string {
	s.t.Helper()
	if strings.HasPrefix(line, "gregor serve") {
		return s.serve(line)
	}
	out, err := s.command(line).CombinedOutput()
	if err != nil {
		s.t.Fatalf("$ %s\n%s%v", line, out, err)
	}
	return string(out)
}

// runAsShown is run for replay. The output has the default address in place of the test's.
func (s *shell) runAsShown(line string) (output string, ran bool) {
	s.t.Helper()
	return strings.ReplaceAll(s.run(line), s.addr, defaultAddr), true
}

// serve starts or restarts the broker and returns its ready line.
func (s *shell) serve(line string) string {
	s.t.Helper()
	s.stop()
	cmd := s.command(line)
	cmd.Stderr = &s.log
	stdout, err := cmd.StdoutPipe()
	check(s.t, err)
	check(s.t, cmd.Start())
	s.broker = cmd
	s.t.Cleanup(s.stop)
	ready, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		s.t.Fatalf("$ %s\nended before it was ready", line)
	}
	return ready
}

// stop presses Ctrl-C.
func (s *shell) stop() {
	if s.broker == nil {
		return
	}
	_ = s.broker.Process.Signal(os.Interrupt) // if it has already ended, Wait says why
	if err := s.broker.Wait(); err != nil {
		s.t.Errorf("gregor serve: %v\n%s", err, s.log.String())
	}
	s.broker = nil
}
