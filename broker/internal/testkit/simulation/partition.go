package simulation

import (
	"bytes"
	"errors"
	"fmt"
	"sync"
	"time"

	"gregor/log/batch"
)

// ErrRecords is the violation of a record that was lost, changed or doubled.
var ErrRecords = errors.New("wrong records")

// partition is what the log of a partition must hold. Its only producer repeats each batch until it is acknowledged, so
// the log is exactly the batches that were sent, of which only the last few may be missing.
type partition struct {
	topic string
	index int32
	rush  chan struct{} // wakes the producer
	// served and stored count the batches that the last checks have found. They belong to the run's goroutine.
	served, stored int

	mu      sync.Mutex
	batches [][]byte // with the offsets that they must get
	acked   int
	sent    time.Time // when the last batch was first sent
	lastErr error     // of the last attempt to send it
}

func (p *partition) String() string { return fmt.Sprint(p.topic, "-", p.index) }

// add notes a batch that is about to be sent.
func (p *partition) add(b []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.batches, p.sent, p.lastErr = append(p.batches, b), time.Now(), errors.New("no response")
}

// attempted notes the result of sending the last batches.
func (p *partition) attempted(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lastErr = err; err == nil {
		p.acked = len(p.batches)
	}
}

// waiting returns since when the producer has been waiting for an acknowledgement and why, or a nil error.
func (p *partition) waiting() (since time.Time, cause error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent, p.lastErr
}

func (p *partition) acknowledged() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.acked
}

// offsetAfter returns the offset that follows a number of batches.
func (p *partition) offsetAfter(batches int) int64 {
	if batches == 0 {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	header, _ := batch.ReadHeader(p.batches[batches-1])
	return header.LastOffset() + 1
}

// verify checks that log, a copy of the partition without its first skipped batches, has the rest of the first acked
// batches and only what was sent.
func (p *partition) verify(log []byte, skipped, acked int) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	const epochStart, epochEnd = 12, 16 // the leader chooses the epoch
	for i, want := range p.batches[skipped:] {
		if len(log) == 0 && skipped+i >= acked {
			break
		}
		header, _ := batch.ReadHeader(want)
		if len(log) < len(want) {
			return fmt.Errorf("%s ends before offset %d", p, header.LastOffset())
		}
		if !bytes.Equal(log[:epochStart], want[:epochStart]) || !bytes.Equal(log[epochEnd:len(want)], want[epochEnd:]) {
			return fmt.Errorf("%s has %x at offset %d, but %x was sent", p, log[:len(want)], header.BaseOffset, want)
		}
		log = log[len(want):]
	}
	if len(log) > 0 {
		return fmt.Errorf("%s has %d bytes after the last batch that was sent", p, len(log))
	}
	return nil
}
