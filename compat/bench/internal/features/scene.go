package features

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
)

// scene is a new broker with a folder for files. It keeps the first error, after which its steps do nothing, so a row
// reads as a script.
type scene struct {
	*work.Env
	console, registry string // URLs, once start has been called
	names             int    // how many newName has given out
	err               error
}

// play runs a script on a scene whose broker has not started.
func play(e *work.Env, script func(*scene) (work.Values, error)) (work.Values, error) {
	if _, err := exec.LookPath("kcat"); err != nil {
		return nil, fmt.Errorf("%w: %w", work.ErrSkipped, err)
	}
	return e.OnBroker(func(*target.Broker) (work.Values, error) {
		s := &scene{Env: e}
		values, err := script(s)
		return values, cmp.Or(s.err, err)
	})
}

func (s *scene) fail(err error) { s.err = cmp.Or(s.err, err) }

func (s *scene) do(step func() error) {
	if s.err == nil {
		s.fail(step())
	}
}

func (s *scene) expect(holds bool, format string, args ...any) {
	if !holds {
		s.fail(fmt.Errorf(format, args...))
	}
}

// start starts the broker with its HTTP API and its registry.
func (s *scene) start() {
	s.do(func() (err error) {
		s.Broker.Kind, s.console, s.registry, err = s.Kind.WithHTTP()
		return err
	})
	s.do(s.Broker.Start)
}

// restart leaves the records in synced segments, where all but the newest are on a broker that has run for a while.
func (s *scene) restart() {
	s.do(s.Broker.Stop)
	s.do(s.Broker.Start)
}

func (s *scene) newName() string {
	s.names++
	return fmt.Sprint("bench-", s.names)
}

func (s *scene) path(name string) string { return filepath.Join(s.Broker.Dir, name) }

// gregor returns a command of the measured build that talks to the broker.
func (s *scene) gregor(args ...string) []string {
	return slices.Concat([]string{s.Kind.Binary}, args, []string{"-b", s.Broker.Addr})
}

// kcat returns a command that runs on one core. On several, kcat's threads contend and its CPU time varies threefold.
func (s *scene) kcat(args ...string) []string {
	var allowed unix.CPUSet
	s.fail(unix.SchedGetaffinity(0, &allowed))
	core := 0
	for allowed.Count() > 0 && !allowed.IsSet(core) {
		core++
	}
	return append([]string{"taskset", "-c", fmt.Sprint(core), "kcat", "-b", s.Broker.Addr}, args...)
}

// readAll returns a kcat that prints a topic and ends.
func (s *scene) readAll(topic string, args ...string) []string {
	return s.kcat(append([]string{"-C", "-t", topic, "-e", "-q", "-X", "fetch.wait.max.ms=50"}, args...)...)
}

// input writes the lines that later commands read, and returns the name of their file.
func (s *scene) input(count int, line func(i int) string) string {
	s.do(func() error {
		file, err := os.Create(s.path("input"))
		if err != nil {
			return err
		}
		w := bufio.NewWriterSize(file, 1<<20)
		for i := range count {
			fmt.Fprintln(w, line(i)) // Flush returns the error
		}
		return errors.Join(w.Flush(), file.Close())
	})
	return s.path("input")
}

// cost is what some work has taken.
type cost struct {
	wall, broker, command time.Duration
	peakRSS               int64 // of the command, in bytes
}

// timed measures work that this program does with the broker. Its own CPU does not count.
func (s *scene) timed(work func()) (c cost) {
	s.do(func() error {
		before, errBefore := target.PreciseCPU(s.Broker.PID())
		began := time.Now()
		work()
		c.wall = time.Since(began)
		after, errAfter := target.PreciseCPU(s.Broker.PID())
		c.broker = after - before
		return errors.Join(errBefore, errAfter)
	})
	return c
}

// patience bounds each wait, so that a command that hangs fails its row.
func (s *scene) patience() time.Duration { return max(time.Duration(s.Scaled(120)), 120) * time.Second }

// run measures a command that must succeed. expectLines and output read what it has printed.
func (s *scene) run(command []string) (c cost) {
	s.do(func() error {
		out, err := os.Create(s.path("output"))
		if err != nil {
			return err
		}
		defer out.Close()
		ctx, cancel := context.WithTimeout(s.Kind.Context(), s.patience())
		defer cancel()
		var complaints strings.Builder
		cmd := exec.CommandContext(ctx, command[0], command[1:]...)
		cmd.Stdout, cmd.Stderr = out, &complaints
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that all of a pipeline can be ended
		cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
		var peakRSS int64
		c = s.timed(func() { peakRSS, err = runWatched(cmd) })
		if err != nil {
			return fmt.Errorf("%v: %w: %.500s", cmd, err, &complaints)
		}
		c.command = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		c.peakRSS = peakRSS
		return nil
	})
	return c
}

// runWatched runs a command and reads its peak memory while it lives. The figure that the kernel reports at its exit is
// at least that of this program, whose memory the child shares until the exec.
func runWatched(cmd *exec.Cmd) (peakRSS int64, err error) {
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for tick := time.Tick(10 * time.Millisecond); ; {
		select {
		case err := <-ended:
			return peakRSS, err
		case <-tick:
			peak, _ := target.PeakRSS(cmd.Process.Pid) // fails once the command has ended
			peakRSS = max(peakRSS, peak)
		}
	}
}

// output returns what the last command has printed.
func (s *scene) output() string {
	text, err := os.ReadFile(s.path("output"))
	s.fail(err)
	return string(text)
}

// expectLines checks that the last command has printed so many lines, and that each is right.
func (s *scene) expectLines(count int, right func(i int, line string) bool) {
	s.do(func() error {
		file, err := os.Open(s.path("output"))
		if err != nil {
			return err
		}
		defer file.Close()
		lines, seen := bufio.NewScanner(file), 0
		for ; lines.Scan(); seen++ {
			if seen < count && !right(seen, lines.Text()) {
				return fmt.Errorf("line %d of the output is wrong: %.300s", seen+1, lines.Text())
			}
		}
		s.expect(seen == count, "the output has %d lines instead of %d", seen, count)
		return lines.Err()
	})
}

// call sends a body as JSON unless it is nil, and decodes the response into result.
func (s *scene) call(method, url string, body, result any) {
	s.do(func() (err error) {
		var text []byte
		if body != nil {
			if text, err = json.Marshal(body); err != nil {
				return err
			}
		}
		request, err := http.NewRequestWithContext(s.Kind.Context(), method, url, bytes.NewReader(text))
		if err != nil {
			return err
		}
		request.Header.Set("Content-Type", "application/json")
		response, err := (&http.Client{Timeout: s.patience()}).Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if text, err = io.ReadAll(response.Body); err != nil || response.StatusCode != http.StatusOK {
			return errors.Join(err, fmt.Errorf("%s %s: %s: %.300s", method, url, response.Status, text))
		}
		return json.Unmarshal(text, result)
	})
}
