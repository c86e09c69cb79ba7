package serve

import (
	"io"
	"sync"
	"time"
)

// Standard error may be a file on a disk that hangs, or a pipe that nobody reads, and then every goroutine that logs
// would hang too. LogWriter.mu is a leaf. One goroutine runs while there are lines to write.

const (
	// patience is how long a line may take before its caller goes on.
	patience = 100 * time.Millisecond
	// maxWaiting bounds the bytes that are kept for an output that hangs. Later lines are dropped.
	maxWaiting = 1 << 20
)

// LogWriter passes lines on in order. While the output works, a line has been written when Write returns, so that a
// crash loses none.
type LogWriter struct {
	out     io.Writer
	dropped func(lines int)

	mu      sync.Mutex
	waiting []byte
	lost    int
	idle    chan struct{} // closed when all is written; nil while no goroutine runs
	hung    bool          // a caller has given up since then
}

// NewLogWriter returns a writer to out. dropped is called, and may write, once the output works again after lines were
// lost.
func NewLogWriter(out io.Writer, dropped func(lines int)) *LogWriter {
	return &LogWriter{out: out, dropped: dropped}
}

// Write never fails, because nothing could be done about it.
func (w *LogWriter) Write(line []byte) (int, error) {
	w.mu.Lock()
	if len(w.waiting) < maxWaiting {
		w.waiting = append(w.waiting, line...)
	} else {
		w.lost++
	}
	if w.idle == nil {
		w.idle = make(chan struct{})
		go w.drain()
	}
	hung := w.hung
	w.mu.Unlock()
	if !hung {
		w.Flush(patience)
	}
	return len(line), nil
}

// Flush waits until all lines are written, but no longer than limit.
func (w *LogWriter) Flush(limit time.Duration) {
	w.mu.Lock()
	idle := w.idle
	w.mu.Unlock()
	if idle == nil {
		return
	}
	select {
	case <-idle:
	case <-time.After(limit):
		w.mu.Lock()
		w.hung = w.hung || w.idle == idle
		w.mu.Unlock()
	}
}

func (w *LogWriter) drain() {
	for {
		w.mu.Lock()
		lines, lost := w.waiting, w.lost
		if w.waiting = nil; len(lines) == 0 {
			close(w.idle)
			w.idle, w.hung, w.lost = nil, false, 0
		}
		w.mu.Unlock()
		if len(lines) == 0 {
			if lost > 0 {
				w.dropped(lost)
			}
			return
		}
		_, _ = w.out.Write(lines)
	}
}
