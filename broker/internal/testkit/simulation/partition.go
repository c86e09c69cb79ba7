package simulation

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

// ErrRecords is the violation of a record that was lost, changed or doubled.
var ErrRecords = errors.New("wrong records")

// partition names a partition. If it has a writer, it also tells how long that has waited.
type partition struct {
	topic string
	index int32
	rush  chan struct{} // wakes the writer

	mu      sync.Mutex
	sent    time.Time // when the last request was first sent
	lastErr error     // of the last attempt to send it
}

func (p *partition) String() string { return fmt.Sprint(p.topic, "-", p.index) }

// beginWait notes a request that is about to be sent for the first time.
func (p *partition) beginWait() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sent, p.lastErr = time.Now(), errors.New("no response")
}

// attempted notes the result of sending the last request.
func (p *partition) attempted(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastErr = err
}

// waiting returns since when the writer has been waiting for an acknowledgement and why, or a nil error.
func (p *partition) waiting() (since time.Time, cause error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent, p.lastErr
}
