package replica

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Acknowledge notes that a client may take everything below end as written.
func (p *Partition) Acknowledge(end int64) {
	for {
		old := p.acknowledged.Load()
		if end <= old || p.acknowledged.CompareAndSwap(old, end) {
			return
		}
	}
}

// AcknowledgedEnd returns the end of the partition that a request arriving now must see, and whether the high
// watermark is still below it.
func (p *Partition) AcknowledgedEnd() (end int64, unsynced bool) {
	end, high := p.acknowledged.Load(), p.Log.HighWatermark()
	return max(end, high), end > high
}

// NoteStall ends the wait of a fetch, which then reads the partition and finds any error by itself. After a timeout,
// fetches stop waiting until the high watermark moves: a stuck disk must not keep delaying the synced records and the
// other partitions of its consumers.
func (p *Partition) NoteStall(err error) {
	if !errors.Is(err, kerr.RequestTimedOut) {
		return
	}
	if high := p.Log.HighWatermark(); high < p.acknowledged.Load() {
		p.stalledBelow.Store(high + 1)
	}
}

// Stalled reports whether a wait for a sync has timed out and the high watermark has not moved since.
func (p *Partition) Stalled() bool { return p.Log.HighWatermark() < p.stalledBelow.Load() }
