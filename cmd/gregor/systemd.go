package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"gregor/broker"
	"gregor/cmd/gregor/internal/serve"
	"gregor/internal/config"
	"gregor/internal/files/ownership"
)

const (
	// exitWrongSetting is EX_CONFIG, after which the unit does not restart. Only systemd gets it; scripts get 1.
	exitWrongSetting = 78
	// peerPatience is how long a start that waits for other machines may hold up the boot.
	peerPatience = 10 * time.Second
)

// wrongSetting marks an error that every further start would have too.
type wrongSetting struct{ error }

func (w wrongSetting) Unwrap() error { return w.error }

// systemdStatus tells systemd what a start or a stop waits for, and why the broker has failed.
type systemdStatus struct {
	notify func(state string)

	mu      sync.Mutex
	shown   bool
	started bool
	waiting *time.Timer // set while the start waits for other machines
}

// show also puts off the timeout. The other nodes need one that starts to be running when they come, and a broker that
// stops may have the only copy of what it is uploading.
func (s *systemdStatus) show(step string) {
	s.mu.Lock()
	s.shown = true
	switch {
	case s.started:
	case step == broker.StepRecovering, step == broker.StepRestoring: // these end by themselves
		s.stopWaiting()
	case s.waiting == nil:
		s.waiting = time.AfterFunc(peerPatience, func() { s.notify(daemon.SdNotifyReady) })
	}
	s.mu.Unlock()
	s.notify(fmt.Sprintf("%s\nEXTEND_TIMEOUT_USEC=%d", statusLine(step), time.Minute.Microseconds()))
}

func (s *systemdStatus) stopWaiting() {
	if s.waiting != nil {
		s.waiting.Stop()
		s.waiting = nil
	}
}

// endStart is called when the start has succeeded or failed.
func (s *systemdStatus) endStart() {
	s.mu.Lock()
	s.started = true
	s.stopWaiting()
	shown := s.shown
	s.mu.Unlock()
	if shown {
		s.notify(statusLine(""))
	}
}

// statusLine cuts the text, because systemd drops a message that is longer than 4 KiB, or a status that is not UTF-8.
func statusLine(text string) string {
	text = strings.ToValidUTF8(text[:min(len(text), 2000)], "")
	return "STATUS=" + strings.NewReplacer("\n", " ", "\r", " ", "\x00", "").Replace(text)
}

// reportFailure completes an error of serve, and leaves it in the status of the unit.
func reportFailure(err error) error {
	if err = ownership.Explain(err); err != nil {
		_, _ = daemon.SdNotify(false, statusLine(err.Error())) // the error is printed too
	}
	return err
}

// isService reports whether systemd has started this very process, and not a script that calls it.
func isService() bool {
	pid := os.Getenv("SYSTEMD_EXEC_PID") // older releases of systemd do not set it
	return os.Getenv("NOTIFY_SOCKET") != "" && (pid == "" || pid == strconv.Itoa(os.Getpid()))
}

// classifyStart marks an error of Broker.Start that is due to the settings.
func classifyStart(err error, layers []config.Layer, logger *slog.Logger) error {
	if err != nil && isService() && serve.CausedBySettings(err, layers, logger) {
		return wrongSetting{err}
	}
	return err
}

// failsUnit reports whether systemd should not try again after err.
func failsUnit(err error) bool {
	return isService() && errors.As(err, new(wrongSetting)) && !serve.NamesLateFile(err.Error())
}

// notifySystemd does nothing unless NOTIFY_SOCKET is set.
func notifySystemd(state string, logger *slog.Logger) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		logger.Warn("systemd cannot be notified", "state", state, "error", err)
	}
}

// withPriorities wraps a writer to standard error, if that is the journal.
func (s streams) withPriorities(w io.Writer) io.Writer {
	if serve.IsJournal(s.err, s.environ) {
		return serve.Journal{Out: w}
	}
	return w
}
