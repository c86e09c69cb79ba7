package unfinished

import (
	"context"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/wholelog"
	"gregor/broker/internal/storage/maintenance"
)

const (
	// maxSkipped limits the markers and aborted batches that one search for an unread record passes.
	maxSkipped = 10_000
	// maxCatchUp is how soon a consumer must be past the expiring records to get no warning. Otherwise every consumer
	// that reads a topic from its start would get one.
	maxCatchUp = 10 * time.Minute
)

// reader is the position of a group in a partition that this broker leads.
type reader struct {
	position
	group *groupState
}

// readers is one answer of the coordinators. It is immutable.
type readers struct {
	byPartition map[*replica.Partition][]reader
	unheard     []groupSet
	expiring    []expiringOffset
	taken       time.Time
	took        time.Duration
}

// readerCache lets the partitions of a retention check share an answer.
type readerCache struct {
	turn chan struct{} // a semaphore for last
	last readers
}

// canExpire leaves mirrors out, because their groups run at the source.
func canExpire(t *replica.Topic) bool {
	conf := t.Config()
	return !t.Internal && conf.CleanupPolicy.Delete && conf.Mirror == ""
}

// readersSince returns an answer from after the given time. It lacks the groups of the coordinators that are silent.
func (w *Watcher) readersSince(ctx context.Context, since time.Time) (readers, error) {
	select {
	case w.readers.turn <- struct{}{}:
		defer func() { <-w.readers.turn }()
	case <-ctx.Done():
		return readers{}, ctx.Err()
	}
	if !w.readers.last.taken.Before(since) {
		return w.readers.last, nil
	}
	began, self := time.Now(), w.Relay.Self()
	replies, _, err := relay.AskAll(ctx, self, askReaders, self.Cluster().Self)
	found := make(map[*replica.Partition][]reader, len(w.readers.last.byPartition))
	shards := 0
	if t := w.Catalog.ByName(replica.OffsetsTopic); t != nil {
		shards = len(t.Partitions())
	}
	var all readerState
	for _, r := range replies {
		all.Groups = append(all.Groups, r.Value.Groups...)
		all.Shards = append(all.Shards, r.Value.Shards...)
		all.Expiring = append(all.Expiring, r.Value.Expiring...)
	}
	groups, unheard := all.complete(shards)
	for i := range groups {
		w.addReaders(found, &groups[i])
	}
	w.readers.last = readers{found, unheard, all.Expiring, time.Now(), time.Since(began)}
	return w.readers.last, err
}

func (w *Watcher) addReaders(found map[*replica.Partition][]reader, g *groupState) {
	for name := range g.Topics {
		t := w.Catalog.ByName(name)
		if t == nil {
			continue
		}
		for _, at := range g.in(t).Positions {
			if p := t.Partition(at.Partition); leads(p) && at.Offset >= 0 {
				found[p] = append(found[p], reader{at, g})
			}
		}
	}
}

// anyBelow reports whether a group has yet to read an offset of p below the given one.
func (r readers) anyBelow(p *replica.Partition, offset int64) bool {
	return p.Log.StartOffset() < offset &&
		slices.ContainsFunc(r.byPartition[p], func(r reader) bool { return r.Offset < offset })
}

// unread counts the offsets from first to below. It is not known where the finished offsets of a share group lie, so
// for one this is an upper bound unless the whole backlog goes.
func (r reader) unread(p *replica.Partition, first, below int64) int64 {
	skips := p.Log.Skips()
	backlog := skips.Count(r.Offset, p.Log.HighWatermark()) - skips.Finished(r.Offset, r.Finished)
	return min(skips.Count(first, below), backlog)
}

// nextRecord skips what a consumer is never given, and so need not commit past. It waits for tiered storage until
// loading ends.
func nextRecord(ctx, loading context.Context, p *replica.Partition, offset int64) lag.NextRecord {
	l := wholelog.Searching(loading, p)
	next := lag.FindNextRecord(ctx, l, offset, new(maxSkipped))
	if !next.Known && l.IsRemote(next.Offset) {
		next.Offset++ // it may be the marker of the last transaction
	}
	return next
}

// BeforeExpiry is a maintenance.Witness that counts the unread records among those that retention deletes. Afterwards
// would be too late: a consumer resets its offset and commits within moments.
func (w *Watcher) BeforeExpiry(ctx context.Context, e maintenance.Expiry) (done func()) {
	p := e.Partition
	if !leads(p) || !canExpire(p.Topic) || !w.hasGroups() {
		return func() {}
	}
	behind, unheard := w.readersBehind(ctx, e)
	loading, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	from := p.Log.StartOffset()
	firsts := map[int64]int64{} // abandoned groups all stand at the log start, and share one search
	for _, r := range behind {
		at := max(r.Offset, from)
		if _, known := firsts[at]; !known {
			firsts[at] = nextRecord(ctx, loading, p, at).Offset
		}
	}
	return func() {
		below := p.Log.StartOffset()
		w.addLosses(p, behind, below, func(r reader) int64 { return firsts[max(r.Offset, from)] })
		w.uncounted.add(p, deletion{from, below, unheard})
	}
}

// addLosses notes that the offsets from first to below were deleted before the readers had read them.
func (w *Watcher) addLosses(p *replica.Partition, readers []reader, below int64, first func(reader) int64) {
	var running, others []Unread
	for _, r := range readers {
		lost := Unread{Group: r.group.ID, First: first(r)}
		if lost.Records = r.unread(p, lost.First, below); lost.Records <= 0 {
			continue
		}
		if w.reports.add(subscription{p.Topic, lost.Group}, lost.Records, w.Now()) {
			wake(w.saveDue)
		}
		switch {
		case r.group.Type == shareType || r.group.Type == "": // a share partition logs and counts for itself
		case r.group.in(p.Topic).Members > 0 || r.Rate > 0:
			running = append(running, lost)
		default:
			others = append(others, lost)
		}
	}
	w.Losses.AddDeleted(p, append(running, others...))
}

// readersBehind returns the groups that may lose records. No error holds retention up: Check meets and reports those
// of the coordinators, and retention those of the log.
func (w *Watcher) readersBehind(ctx context.Context, e maintenance.Expiry) (behind []reader, unheard []groupSet) {
	p := e.Partition
	known, _ := w.readersSince(ctx, e.Began)
	if e.Below == 0 && known.anyBelow(p, p.Log.HighWatermark()) && !wholelog.ForConsumer(p).HasRemote() {
		e.Below, _ = w.Maintenance.ExpiringBelow(ctx, p)
	}
	if !known.anyBelow(p, e.Below) {
		return nil, known.unheard
	}
	// A check can take minutes, in which a consumer reads on. At most a fifth of the time goes into asking again.
	known, _ = w.readersSince(ctx, time.Now().Add(-max(time.Second, 4*known.took)))
	behind = slices.DeleteFunc(slices.Clone(known.byPartition[p]), func(r reader) bool { return r.Offset >= e.Below })
	return behind, known.unheard
}

// findExpiring counts the unread records that retention will soon delete, and those behind offsets that expire. It
// returns how many offsets it looked at.
func (w *Watcher) findExpiring(ctx context.Context) (offsets int, err error) {
	known, err := w.readersSince(ctx, time.Now())
	if err != nil {
		return 0, err
	}
	w.countLate(known)
	loading, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	expiring, searches := map[subscription]int64{}, map[lag.Position]lag.NextRecord{}
	search := func(at lag.Position) lag.NextRecord {
		next, searched := searches[at]
		if !searched {
			next = w.resumeSearch(ctx, loading, at)
			searches[at] = next
		}
		return next
	}
	for p, all := range known.byPartition {
		offsets += len(all)
		if !known.anyBelow(p, p.Log.HighWatermark()) {
			continue
		}
		below, _ := w.Maintenance.ExpiringBelow(ctx, p) // retention reports a log that cannot be read
		for _, r := range all {
			at := lag.Position{Partition: p, Offset: max(r.Offset, p.Log.StartOffset())}
			if at.Offset >= below || r.passesSoon(p, below) {
				continue
			}
			if records := r.unread(p, search(at).Offset, below); records > 0 {
				expiring[subscription{p.Topic, r.group.ID}] += records
			}
		}
	}
	w.reports.setExpiring(expiring, w.judgeExpiringOffsets(ctx, known.expiring, search))
	w.searches = searches
	return offsets + len(known.expiring), nil
}

// resumeSearch is nextRecord with what the last check has found.
func (w *Watcher) resumeSearch(ctx, loading context.Context, at lag.Position) lag.NextRecord {
	switch last := w.searches[at]; {
	case !last.Known:
		return nextRecord(ctx, loading, at.Partition, at.Offset)
	case !last.Exists:
		return nextRecord(ctx, loading, at.Partition, last.Offset)
	default:
		return last
	}
}

// passesSoon reports whether r reaches an offset at its present rate, in a small part of the topic's retention.
func (r reader) passesSoon(p *replica.Partition, offset int64) bool {
	millis := maxCatchUp.Milliseconds()
	if retention := p.Topic.Config().RetentionMs; retention >= 0 {
		millis = min(millis, retention/20)
	}
	return float64(r.Rate)*float64(millis)/1000 >= float64(p.Log.Skips().Count(r.Offset, offset))
}
