package volume

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"sync"
	"testing"
)

// Hang makes the device stop answering, as a network disk does. Writes to the page cache still succeed, and syncs and
// reads from the device wait. Resume may be called more than once, and the end of the test calls it.
func (d *Disk) Hang(tb testing.TB) (resume func()) {
	tb.Helper()
	return hold(tb, `kill -STOP "$0"`, `kill -CONT "$0"`, fmt.Sprint(d.cache.server.Process.Pid))
}

// Freeze makes every change of the file system wait, as a snapshot does that is stuck. Resume is like that of Hang.
func (d *Disk) Freeze(tb testing.TB) (resume func()) {
	tb.Helper()
	d.requireMounted(tb)
	return hold(tb, `fsfreeze --freeze "$0"`, `fsfreeze --unfreeze "$0"`, d.Dir)
}

// hold runs the command begin, and the command end when it is told to. A shell does both, so that end also runs if the
// test is killed. Otherwise the processes that wait for the disk could never be killed.
func hold(tb testing.TB, begin, end, arg string) (release func()) {
	tb.Helper()
	var stderr bytes.Buffer
	shell := exec.Command("sh", "-c", "trap '' HUP INT QUIT TERM PIPE; "+begin+" || exit; echo; read -r _; "+end, arg)
	shell.Stderr = &stderr
	stdin, inErr := shell.StdinPipe()
	stdout, outErr := shell.StdoutPipe()
	if err := errors.Join(inErr, outErr, shell.Start()); err != nil {
		tb.Fatal(err)
	}
	release = sync.OnceFunc(func() {
		if err := errors.Join(stdin.Close(), shell.Wait()); err != nil {
			tb.Errorf("%v: %v: %s", shell.Args, err, &stderr)
		}
	})
	tb.Cleanup(release)
	if _, err := bufio.NewReader(stdout).ReadString('\n'); err != nil {
		release()
		tb.FailNow()
	}
	return release
}
