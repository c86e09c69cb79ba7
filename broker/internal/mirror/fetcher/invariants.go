package fetcher

import (
	"gregor/internal/invariants"
	"gregor/internal/protocol/mirrorapi"
	"gregor/log"
)

// The functions in this file run only behind invariants.Enabled. Once a writer is void, others may change its log. So a
// rule about the log reads it first, and counts only if the writer is still valid afterwards.

// assertMayWrite checks that only a leader which has confirmed the topic's state writes, and only in that state.
func (p *partition) assertMayWrite(state mirrorapi.State) {
	if confirmed := p.currentStatus().confirmed; !confirmed || p.state.State != state {
		invariants.Failf("mirror partition %s is written to as if it were %s, but it is %s, and confirmed is %t",
			p.ID(), state, p.state.State, confirmed)
	}
}

// assertContinues checks that records are copied only after the comparison with the source, and from the log end on.
func (c *cursor) assertContinues() {
	c.assertMayWrite(mirrorapi.Mirroring)
	if c.phase != copying {
		invariants.Failf("mirror partition %s stores records in phase %d", c.ID(), c.phase)
	}
	if end := c.Log.EndOffset(); c.At.Offset < end && c.writer.Err() == nil {
		invariants.Failf("mirror partition %s ends at offset %d, but copies from %d", c.ID(), end, c.At.Offset)
	}
}

// assertCopied checks that the records of a run which the log has taken completely have the source's offsets.
func (c *cursor) assertCopied(r run, taken int) {
	if r.last.end == 0 || taken < len(r.batches) { // an empty or converted run has no last batch
		return
	}
	if end := c.Log.EndOffset(); end != r.last.end && c.writer.Err() == nil {
		invariants.Failf("mirror partition %s has copied up to offset %d, but ends at %d", c.ID(), r.last.end, end)
	}
}

// assertStopped checks that the reported end of a stop is the log end. A promotion waits only for that offset to be
// committed.
func (p *partition) assertStopped(stopped log.Stopped) {
	if end := p.Log.EndOffset(); end != stopped.End && p.writer.Err() == nil {
		invariants.Failf("mirror partition %s ends at offset %d after the stop %+v", p.ID(), end, stopped)
	}
}
