package simulation

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/testkit/simulation/campaign"
)

// journal is the log of all brokers and of the run itself, with the virtual time since the run began.
type journal struct {
	began time.Time
	file  io.Writer // gets a copy, or is nil
	// excused has each excuse that has been used.
	excused sync.Map

	mu     sync.Mutex
	text   bytes.Buffer
	closed bool
	// onWarning, if set, is called without the lock for each warning and error of a broker.
	onWarning func(line string)
}

// Write adds a line.
func (j *journal) Write(line []byte) (int, error) {
	n, err := j.add(line)
	j.mu.Lock()
	onWarning := j.onWarning
	j.mu.Unlock()
	if onWarning != nil && (bytes.HasPrefix(line, []byte("level=WARN")) || bytes.HasPrefix(line, []byte("level=ERROR"))) {
		onWarning(string(line))
	}
	return n, err
}

func (j *journal) watchWarnings(onWarning func(line string)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.onWarning = onWarning
}

func (j *journal) add(line []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return len(line), nil
	}
	start := j.text.Len()
	fmt.Fprintf(&j.text, "%9.3f %s", time.Since(j.began).Seconds(), line)
	if j.file != nil {
		if _, err := j.file.Write(j.text.Bytes()[start:]); err != nil {
			return 0, err
		}
	}
	return len(line), nil
}

// close drops all further lines.
func (j *journal) close() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.closed = true
}

func (j *journal) printf(format string, args ...any) {
	fmt.Fprintf(j, campaign.EventMark+format+"\n", args...)
}

// processLog is the output of one process. What its goroutines log after it was killed, a real one never would.
type processLog struct {
	journal *journal
	ended   *atomic.Bool
}

func (l processLog) Write(line []byte) (int, error) {
	if l.ended.Load() {
		return len(line), nil
	}
	return l.journal.Write(line)
}

func (j *journal) logger(host string, ended *atomic.Bool) *slog.Logger {
	withoutTime := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}
	handler := slog.NewTextHandler(processLog{j, ended}, &slog.HandlerOptions{ReplaceAttr: withoutTime})
	return slog.New(handler).With("on", host)
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.String()
}
