package peer

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/compat/internal/poll"
)

const (
	startLimit = poll.Limit
	stopLimit  = 60 * time.Second
)

// daemon is a process that listens.
type daemon struct {
	name string
	cmd  *exec.Cmd
	done chan struct{}
	log  string
}

// startDaemon starts a process and waits until it listens on addr. The test's end stops it.
func startDaemon(tb testing.TB, name, addr string, cmd *exec.Cmd) *daemon {
	tb.Helper()
	d := &daemon{name: name, cmd: cmd, done: make(chan struct{}), log: filepath.Join(tb.TempDir(), "log")}
	out, err := os.Create(d.log)
	if err != nil {
		tb.Fatal(err)
	}
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	go func() {
		_ = cmd.Wait()
		close(d.done)
	}()
	tb.Cleanup(func() { d.stop(tb) })
	poll.Until(tb, startLimit, func() error {
		c, err := net.DialTimeout("tcp", addr, time.Second)
		if err == nil {
			return c.Close()
		}
		err = fmt.Errorf("%s does not listen on %s: %w\n%s", name, addr, err, d.output())
		select {
		case <-d.done:
			tb.Fatal(err)
		default:
		}
		return err
	})
	return d
}

// stop ends it by SIGTERM and waits. It does nothing the second time.
func (d *daemon) stop(tb testing.TB) {
	tb.Helper()
	_ = d.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-d.done:
	case <-time.After(stopLimit):
		_ = d.cmd.Process.Kill()
		tb.Errorf("%s did not end within %v", d.name, stopLimit)
	}
}

// output is the end of what it printed.
func (d *daemon) output() string {
	s := d.fullOutput()
	return s[max(0, len(s)-4000):]
}

func (d *daemon) fullOutput() string {
	text, err := os.ReadFile(d.log)
	if err != nil {
		return err.Error()
	}
	return strings.ToValidUTF8(string(text), "?")
}
