package replica

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Acknowledge notes that a client may take everything below end as written. It reports false if the leadership is
// about to move, or has moved. The response must then wait until the records are committed.
func (p *Partition) Acknowledge(end int64) bool {
	for old := p.acknowledged.Load(); end > old && !p.acknowledged.CompareAndSwap(old, end); {
		old = p.acknowledged.Load()
	}
	// This is read after the store above, so BeginTransfer either sees the write or is seen by it.
	return !p.InTransfer() && p.Leadership().IsLeader
}

// InTransfer reports whether the leadership is about to move, or has moved without this broker knowing it yet.
func (p *Partition) InTransfer() bool {
	ends := p.transferEnds.Load()
	if ends == nil {
		return false
	}
	// The passing of time shows that no move has happened only if this broker would have heard of one.
	behind := p.manager.behind
	return time.Now().Before(*ends) || (behind != nil && behind(*ends))
}

// BeginTransfer prepares a planned change of leader: Acknowledge reports false for the time d, and after that until the
// broker has caught up with the controller. Once the high watermark has reached the returned offset, every acknowledged
// record is on all in-sync replicas.
func (p *Partition) BeginTransfer(d time.Duration) (end int64) {
	p.transferEnds.Store(new(time.Now().Add(d)))
	return p.acknowledged.Load()
}

// AcknowledgedEnd returns the end of the partition that a request arriving now must see, and whether the high
// watermark is still below it. As in Kafka, readers of a replicated partition do not wait for its followers.
func (p *Partition) AcknowledgedEnd() (end int64, unsynced bool) {
	end, high := p.acknowledged.Load(), p.Log.HighWatermark()
	if p.Leadership().Replicated() {
		return high, false
	}
	end = max(end, p.inheritedEnd())
	return max(end, high), end > high
}

// inheritedEnd returns the end of the records that the only replica had when it began to lead. Any of them may have
// been acknowledged, but after a crash the high watermark passes them only with the first sync, which can fail.
func (p *Partition) inheritedEnd() int64 {
	// The log may have been truncated since, and nobody has seen what a mirror holds back.
	return min(p.inherited.Load(), p.Log.EndOffset(), p.Log.HeldAt())
}

// EndIsUnconfirmed reports whether the high watermark may be lower than it was under an earlier leader, or before a
// crash.
func (p *Partition) EndIsUnconfirmed() bool {
	high := p.Log.HighWatermark()
	if p.Leadership().Replicated() {
		return high < p.EpochStart()
	}
	return high < p.inheritedEnd()
}

// NoteStall ends the wait of a fetch, which then reads the partition and finds any error by itself. After a timeout,
// fetches stop waiting until the high watermark moves: a stuck disk must not keep delaying the synced records and the
// other partitions of its consumers.
func (p *Partition) NoteStall(err error) {
	if !errors.Is(err, kerr.RequestTimedOut) {
		return
	}
	end, _ := p.AcknowledgedEnd()
	if high := p.Log.HighWatermark(); high < end {
		p.stalledBelow.Store(high + 1)
	}
}

// Stalled reports whether a wait for a sync has timed out and the high watermark has not moved since.
func (p *Partition) Stalled() bool { return p.Log.HighWatermark() < p.stalledBelow.Load() }
