package follower

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"gregor/broker/internal/replication/fetchclient"
	"gregor/internal/limits/backoff"
	"gregor/internal/protocol"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/diskroom"
)

// A gap in the leader's offsets may have held a tombstone or a transaction marker for records that this replica has. So
// the fetcher never appends across one. It hands the partition to a copier, which asks the leader after every response
// whether anything that it needs was purged. If so, or if the leader cannot tell, the copier rebuilds the replica
// beside the old log, and replaces that only when the new one has all committed records.
//
// A copier also takes a partition past the records that the leader has only in the remote store. The new log then
// begins at the leader's first local segment, with the producers and leader epochs of a seed.

// copiersPerLeader bounds the copiers of one fetcher, each of which has a connection and a buffer.
const copiersPerLeader = 8

// copier brings one partition past the part of the leader's log that is compacted or rewritten.
type copier struct {
	*fetcher            // its own, for the connection
	p        *partition // its own too, since the fields of the original belong to another goroutine
	original *partition

	begun      bool
	start, end int64            // of the leader's local log when the copy began
	seed       *log.Seed        // nil if the leader's whole log is local
	epochs     []log.EpochStart // of the leader, those that are still ahead
	since      int64            // the generation of purges that the records so far are consistent with
	committed  int64            // no fetch offset below it gets the replica into the ISR
	expired    int64            // see protocol.ExpiredBelowTag
	rebuilding bool
	rebuild    *log.Rebuild   // nil until the first batch shows where it starts
	room       diskroom.Claim // of rebuild
	replaced   int64          // how much more of rebuild only replaces bytes of the old log
}

// hasGap reports whether compaction may have removed something from records that are to follow the log end. A
// compressed set of magic 0 or 1 does not show its first offset, so it is suspect wherever the cleaner can have been.
func (p *partition) hasGap(records []byte, leaderHigh int64) bool {
	compact := p.Topic.Config().CleanupPolicy.Compact
	for next := p.readOffset(); len(records) > 0; {
		e, err := batch.ReadEntry(records)
		if err != nil || e.Size > len(records) {
			break
		}
		gap := e.BaseOffset > next
		if e.Magic == 2 {
			h, _ := batch.ReadHeader(records) // ReadEntry has checked it
			// A restore from an archive writes empty batches without a timestamp for the offsets that it skips.
			skipped := !compact && h.Count == 0 && h.MaxTimestamp < 0 && h.ProducerID < 0
			gap = gap || int64(h.Count) <= e.LastOffset-e.BaseOffset && !skipped
		} else if e.Codec != batch.None {
			gap = gap && e.LastOffset < leaderHigh && compact
		}
		if gap {
			return true
		}
		next, records = e.LastOffset+1, records[e.Size:]
	}
	return false
}

// keepsOldState reports whether the records below the leader's log start must stay until this replica has all that the
// leader has committed. Coordinators move the start of their topics after they have written their state again.
func (p *partition) keepsOldState() bool { return p.Topic.Internal }

// hasRewrite reports whether the log has the rewrite that let the leader move its start. The high watermark of a new
// leader may be too low to tell, but records of its epoch come after all that was committed before.
func (p *partition) hasRewrite() bool {
	return p.Log.HighWatermark() >= p.leaderHigh.Load() && p.lastEpoch() == p.epoch
}

// cut truncates the log. Committed records may have made compaction or a coordinator remove older ones, which the
// leader still has. A log that loses such records is therefore rebuilt once it agrees with the leader's.
func (f *fetcher) cut(p *partition, offset int64) error {
	// After a change of leader, the previous fetcher may still be copying the records that this one is about to remove.
	defer f.cutting.Lock(p.ID().String())()
	if p.Leadership().Follower != p.follower {
		return log.ErrNotFollower
	}
	if err := f.Keeper.KeepTail(p.Partition, offset); err != nil {
		return err
	}
	replaces := p.keepsOldState() || p.Topic.Config().CleanupPolicy.Compact
	if replaces && offset < max(p.Log.HighWatermark(), p.Log.CleanBelow()) {
		if err := p.follower.SetNeedsRebuild(true); err != nil {
			return err
		}
	}
	return f.Dirs.Truncate(p.ID(), p.follower, offset)
}

// startCopier takes a partition out of the session until a copier has caught up.
func (f *fetcher) startCopier(ctx context.Context, p *partition) {
	p.confirmed, p.covered = false, false
	f.awaitDisk(p)
	c := &copier{fetcher: newFetcher(f.shared, f.id), original: p}
	c.interrupted = ctx
	c.p = &partition{Partition: p.Partition, follower: p.follower, epoch: p.epoch}
	c.p.Entry = fetchclient.NewEntry(p.Topic.Name, p.TopicID, p.Index, p.epoch)
	f.goroutines.Go(func() {
		select {
		case f.copierSlots <- struct{}{}:
			f.inbox.post(event{kind: truncated, partition: p, err: c.run(ctx)})
			<-f.copierSlots
		case <-ctx.Done():
		}
	})
}

// run keeps its progress when the connection fails, and gives up on any other error.
func (c *copier) run(ctx context.Context) error {
	defer c.disconnect()
	defer c.discard()
	for {
		if c.p.Leadership().Follower != c.p.follower {
			return log.ErrNotFollower
		}
		done, err := c.step(ctx)
		var lost connectionError
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.As(err, &lost):
			c.original.failed.Store(true)
			c.connectionFailed(ctx, lost.error)
		case c.rebuilding && diskroom.Lacks(err):
			return fmt.Errorf("rebuilding the replica beside its old log; if the disk cannot hold both, "+
				"remove this broker from the partition's replicas and add it again: %w", err)
		case err != nil || done:
			return err
		default:
			c.original.failed.Store(false)
		}
	}
}

// step copies one response, and reports whether the fetcher can take over again.
func (c *copier) step(ctx context.Context) (done bool, err error) {
	if c.rebuild != nil {
		if err := c.takeRoom(0); err != nil { // the copy also gives way while it waits for the leader
			return false, err
		}
	}
	if c.conn == nil {
		return false, asConnectionError(c.connect(ctx))
	}
	if !c.begun {
		return false, c.begin(ctx)
	}
	if c.rebuilding && c.seed != nil && c.p.Log.EndOffset() < c.start {
		return true, c.install() // the remote store has all records of the old log, so the disk need not hold both
	}
	offset := c.position()
	if c.rebuilding && offset >= max(c.committed, c.p.Log.EndOffset()) {
		return false, c.install() // before the leader sees a fetch offset that admits the old log to the ISR
	}
	if !c.rebuilding && offset >= max(c.committed, c.end) {
		_, _, _ = c.askPurged(ctx, math.MaxInt64, c.since) // ends the leader's hold, which would also expire
		return true, nil
	}
	r, err := c.fetch(ctx, offset)
	if err != nil {
		return false, err
	}
	purged, _, err := c.askPurged(ctx, offset, c.since)
	if err != nil {
		return false, err
	}
	if purged.Below > offset {
		c.begun = false
		c.discard()
		return false, nil
	}
	c.committed = max(c.committed, r.HighWatermark)
	c.expired = taggedOffset(r, protocol.ExpiredBelowTag)
	c.original.leaderHigh.Store(r.HighWatermark)
	if err := c.store(r.RecordBatches, r.HighWatermark); err != nil {
		return false, err
	}
	c.connectionWorks()
	c.pace(ctx, len(r.RecordBatches))
	return false, nil
}

// begin decides whether the log can be continued or must be rebuilt.
func (c *copier) begin(ctx context.Context) (err error) {
	if c.start, c.end, err = c.leaderRange(ctx); err != nil {
		return err
	}
	if err := c.checkLeaderStart(ctx, c.p, c.start); err != nil {
		return err
	}
	if c.seed, err = c.askSeed(ctx); err != nil {
		return err
	}
	if c.seed != nil {
		c.start = c.seed.Next
	}
	purged, known, err := c.askPurged(ctx, c.start, 0)
	if err != nil {
		return err
	}
	end := c.p.Log.EndOffset()
	empty := c.p.Log.StartOffset() == end && len(c.p.Log.Producers()) == 0 // a transaction can outlast its records
	c.rebuilding = end < c.start || c.p.Log.NeedsRebuild() || !empty && (!known || purged.Below > end)
	if c.rebuilding {
		replaced := end // the leader may have compacted any record
		if c.p.Log.NeedsRebuild() {
			replaced = c.start // a damaged log cannot be read to its end
		}
		if err := c.Keeper.KeepHead(c.p.Partition, replaced); err != nil {
			return err
		}
	}
	c.since, c.committed = purged.Generation, max(c.committed, c.start, purged.JoinFrom)
	if !known && c.start < c.end {
		c.committed = max(c.committed, c.start+1) // the first response brings the high watermark
	}
	if c.epochs, err = c.leaderEpochs(ctx, c.position()); err != nil {
		return err
	}
	if c.rebuilding && (c.seed == nil || end >= c.start) {
		c.logger.Info("rebuilding a replica, because it may differ from its compacted or rewritten leader; "+
			"the old log stays until the new one is complete", "partition", c.p.ID(), "end", end,
			"leader_start", c.start, "leader_end", c.end)
	}
	c.begun = true
	return nil
}

// position returns the next offset to fetch.
func (c *copier) position() int64 {
	switch {
	case c.rebuild != nil:
		return c.rebuild.Log.EndOffset()
	case c.rebuilding:
		return c.start
	}
	return c.p.Log.EndOffset()
}

// store durably appends a response, one leader epoch at a time.
func (c *copier) store(records []byte, high int64) error {
	for first := true; len(records) > 0; first = false {
		e, err := batch.ReadEntry(records)
		if err != nil || e.Size > len(records) {
			if first {
				return cmp.Or(err, errNoBatch)
			}
			break
		}
		begun := 0
		for begun < len(c.epochs) && c.epochs[begun].Epoch <= e.LeaderEpoch {
			begun++
		}
		size, end := epochRun(records, e.LeaderEpoch)
		if err := c.append(records[:size], e.BaseOffset, end, c.epochs[:begun], high); err != nil {
			return err
		}
		records, c.epochs = records[size:], c.epochs[begun:]
	}
	if c.rebuild != nil {
		return c.rebuild.Log.Flush()
	}
	return c.p.Log.Flush()
}

// epochRun returns the size and the end offset of the whole batches of one epoch at the start of records.
func epochRun(records []byte, epoch int32) (size int, end int64) {
	for {
		e, err := batch.ReadEntry(records[size:])
		if err != nil || e.Size > len(records)-size || e.LeaderEpoch != epoch {
			return size, end
		}
		size, end = size+e.Size, e.LastOffset+1
	}
}

// append writes batches with the offsets from base up to end.
func (c *copier) append(records []byte, base, end int64, epochs []log.EpochStart, high int64) error {
	if !c.rebuilding {
		if err := c.p.follower.ExpectCompacted(end, epochs); err != nil {
			return err
		}
		c.p.follower.ExpireProducersBelow(c.expired)
		defer c.p.Log.Commit(false)
		return c.apply(write{partition: c.p, records: records, high: high, first: true, backlog: true})
	}
	if err := c.AdmitCopy(c.p.Partition, len(records)); err != nil {
		return err
	}
	if err := c.open(min(base, c.start)); err != nil { // the leader's log start may lie inside its first batch
		return err
	}
	if err := c.takeRoom(int64(len(records))); err != nil {
		return err
	}
	to := c.rebuild.Follower
	if err := to.ExpectCompacted(end, epochs); err != nil {
		return err
	}
	to.ExpireProducersBelow(c.expired)
	taken, err := to.Append(records, log.CopyOptions{Backlog: true})
	c.DiskAlarm.NoteAppend(err)
	c.fetchedBytes.Add(int64(taken))
	return cmp.Or(err, to.SetHighWatermark(high))
}

// open creates the new log, unless it exists.
func (c *copier) open(start int64) (err error) {
	if c.rebuild != nil {
		return nil
	}
	if c.seed != nil {
		start = c.seed.Start
	}
	if c.rebuild, err = c.p.follower.Rebuild(start); err != nil {
		return err
	}
	use := diskroom.Replacement
	if c.p.Topic.Internal {
		use = diskroom.Rescue // groups and transactions may need this replica
	}
	c.replaced = c.p.Log.Size()
	c.room = c.p.Log.Room().Open(use, c.replaced)
	if c.seed != nil {
		return c.rebuild.Log.Seed(*c.seed)
	}
	return nil
}

// takeRoom asks for room for the next bytes of the new log. What exceeds the size of the old log is live data, like
// any other records of a follower, so only AdmitCopy limits it.
func (c *copier) takeRoom(bytes int64) error {
	bytes = min(bytes, c.replaced)
	c.replaced -= bytes
	return c.room.Take(c.interrupted, bytes)
}

// install replaces the old log with the new one.
func (c *copier) install() error {
	if err := c.open(c.start); err != nil {
		return err
	}
	if err := c.Dirs.Checkpoint(); err != nil { // the old cleaner checkpoint must not apply to the new log
		return err
	}
	isNew := c.seed != nil && c.p.Log.StartOffset() == c.p.Log.EndOffset()
	c.room.Free() // the old log is at least that large
	if err := c.rebuild.Install(); err != nil {
		return err
	}
	c.discard()
	if err := c.Dirs.Checkpoint(); err != nil { // nor must the old log start and recovery point
		return err
	}
	if err := c.p.follower.SetNeedsRebuild(false); err != nil {
		return err
	}
	if isNew {
		c.logger.Info("a new replica skips the records that are in the remote store", "partition", c.p.ID(),
			"start", c.seed.Start, "local_start", c.seed.Next)
		return nil
	}
	c.truncations.Add(1)
	c.logger.Info("replaced a replica with a new copy of the leader's log", "partition", c.p.ID(),
		"start", c.p.Log.StartOffset(), "end", c.p.Log.EndOffset())
	return nil
}

// discard ends a rebuild.
func (c *copier) discard() {
	if c.rebuild != nil {
		c.room.Free()
		c.rebuild.Discard()
	}
	c.rebuild, c.rebuilding = nil, false
}

// pace applies follower.replication.throttled.rate after a response of the given size.
func (c *copier) pace(ctx context.Context, size int) {
	if !c.throttled(c.p) {
		return
	}
	c.throttle.Record(size, time.Now())
	for c.position() < c.committed && !c.inSync(c.original) && c.throttle.Exceeded(time.Now()) && ctx.Err() == nil {
		_ = backoff.Sleep(ctx, throttlePause)
	}
}
