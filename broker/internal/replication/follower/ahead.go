package follower

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/invariants"
	"gregor/log"
)

// A partition is ahead while it is in the session with records that are not durable. Its fetch offset is then its
// durable end, and it reads from its log end. It always watches its log, or has the event of that watch in the inbox.

const (
	// maxUnsyncedBytes is how much a fetcher may have waiting for syncs and still fetch ahead.
	maxUnsyncedBytes = 4 << 20
	// maxUnsyncedBacklog is the same for a backlog fetcher. It must copy faster than the records arrive, also if a sync
	// takes long, and its writes take turns on the disk.
	maxUnsyncedBacklog = 16 << 20
)

// unsyncedWrite is an append that was not durable when the fetcher last looked.
type unsyncedWrite struct {
	end   int64
	bytes int
}

// isAhead reports whether a partition of the session reads beyond its fetch offset.
func (p *partition) isAhead() bool { return p.At.ReadOffset > 0 }

// readOffset returns the offset that the records of the next response start at.
func (p *partition) readOffset() int64 { return max(p.At.Offset, p.At.ReadOffset) }

// mayFetchAhead reports whether a partition may join the session before its log is durable.
func (f *fetcher) mayFetchAhead(p *partition) bool {
	limit := invariants.Threshold("fetch-ahead", maxUnsyncedBytes, 512)
	if f.id.backlog {
		limit = invariants.Threshold("fetch-ahead", maxUnsyncedBacklog, 2<<10)
	}
	switch {
	case !f.gate.isOpen() || f.unsyncedBytes >= limit:
		return false
	case !p.agrees || !p.confirmed || p.answeredOn != f.connection || p.Log.NeedsRebuild():
		return false
	case p.At.LastEpoch == replica.NoEpoch || p.At.LastEpoch != p.lastEpoch():
		return false // the last epoch of the log would not be that of its durable end
	}
	return f.id.backlog || !p.isLate(time.Now())
}

// continuesLog reports whether a response has nothing but records that follow the log end, if it has any.
func (p *partition) continuesLog(r *kmsg.FetchResponseTopicPartition) bool {
	return r.ErrorCode == 0 && r.DivergingEpoch.EndOffset < 0 && !p.Log.NeedsRebuild() &&
		!p.hasGap(r.RecordBatches, r.HighWatermark)
}

// askAgainWhenDurable discards the response for a partition that is ahead. Truncations and copiers take the log end for
// durable, so they are left to the response to an ordinary fetch.
func (f *fetcher) askAgainWhenDurable(ctx context.Context, p *partition) {
	p.confirmed = false
	f.resume(ctx, p)
}

// awaitSync takes a partition that watches its log out of the session, until the log wakes it.
func (f *fetcher) awaitSync(p *partition) {
	f.awaitDisk(p)
	p.watching = true
}

// mustAwaitProgress reports whether the next fetch would only repeat the last, which the leader would answer at once.
func (f *fetcher) mustAwaitProgress() bool { return f.drained && len(f.ahead) > 0 && !f.hurry }

// noteWrite counts the bytes that were just appended as unsynced.
func (f *fetcher) noteWrite(p *partition, bytes int) {
	if len(p.unsynced) == 0 { // a later write also waits for the syncs before its own
		p.syncBegan = time.Now()
	}
	p.unsynced = append(p.unsynced, unsyncedWrite{end: p.Log.EndOffset(), bytes: bytes})
	f.unsyncedBytes += bytes
}

// noteWake times the sync that has woken a partition.
func (f *fetcher) noteWake(p *partition, at time.Time) {
	if !p.syncBegan.IsZero() && at.After(p.syncBegan) {
		f.gate.noteSync(at.Sub(p.syncBegan))
		p.syncBegan = time.Time{}
	}
}

// forgetWrites stops counting the writes that end at or below offset.
func (f *fetcher) forgetWrites(p *partition, offset int64) {
	n := 0
	for ; n < len(p.unsynced) && p.unsynced[n].end <= offset; n++ {
		f.unsyncedBytes -= p.unsynced[n].bytes
	}
	if n > 0 {
		p.unsynced = slices.Delete(p.unsynced, 0, n)
		p.endWait()
	}
}

// watchSync has the partition woken when its oldest unsynced write is durable, and returns the durable end. It returns
// end if there is nothing to wait for, which includes a log that is closed or offline.
func (f *fetcher) watchSync(p *partition, end int64) int64 {
	for {
		durable := p.Log.DurableEnd()
		f.forgetWrites(p, durable)
		if durable >= end {
			return end
		}
		next := end
		if len(p.unsynced) > 0 {
			next = min(next, p.unsynced[0].end)
		}
		if !p.Log.Watch(p, next, log.ToDurableEnd) {
			return durable
		}
		if p.Log.DurableEnd() < next {
			f.forgetWrites(p, end) // they will never be synced, and must not hold back other partitions
			return end
		}
	}
}
