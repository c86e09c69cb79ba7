//go:build unix

package main

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

func TestExitWithAParentThatHasAlreadyEnded(t *testing.T) {
	gate, open, err := os.Pipe()
	noError(t, err)
	output, writer, err := os.Pipe()
	noError(t, err)
	defer output.Close()
	shell := []string{"-c", `(read line <&3; exec "$0" serve "$@") &`, os.Args[0]}
	parent := exec.Command("sh", append(shell, devFlags("--exit-with-parent")...)...)
	parent.Env = append(os.Environ(), asProgram+"=1")
	parent.Stdout, parent.Stderr, parent.ExtraFiles = writer, writer, []*os.File{gate}
	parent.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // the tests may share their session with PID 1
	noError(t, parent.Run())
	for _, f := range []*os.File{gate, writer, open} {
		noError(t, f.Close())
	}
	line, err := bufio.NewReader(output).ReadString('\n')
	if !strings.Contains(line, "the parent process has ended") {
		_ = syscall.Kill(-parent.Process.Pid, syscall.SIGTERM) // the broker is in the shell's process group
		t.Errorf("the broker starts: %s (%v)", line, err)
	}
}

func TestParentInAnotherSessionIsTheRealOneOfASessionLeader(t *testing.T) {
	broker := exec.Command(os.Args[0], append([]string{"serve"}, devFlags("--exit-with-parent")...)...)
	broker.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // as systemd and detached fixtures start it
	startProcess(t, broker)
	noError(t, broker.Process.Signal(syscall.SIGTERM))
	noError(t, broker.Wait())
}
