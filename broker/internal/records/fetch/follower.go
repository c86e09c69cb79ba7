package fetch

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/wholelog"
	"gregor/internal/protocol"
	"gregor/log"
)

// followerState is what a request keeps for a partition that it reads for a follower.
type followerState struct {
	claimed bool // the fetch offset was passed on as the follower's position
	// knownStart and knownHigh are the log start and the high watermark that are no news to the follower.
	knownStart int64
	knownHigh  int64    // math.MaxInt64 unless the follower wants to hear of a new one at once
	highWatch  logWatch // for a high watermark above knownHigh
	seenStart  int64    // the log start before the last read
	// readOffset is above the fetch offset if the follower has records that it has not synced yet.
	readOffset int64
	syncWatch  logWatch // for a durable end above the fetch offset of such a follower
	// expiredBelow is the value of protocol.ExpiredBelowTag, or 0.
	expiredBelow int64
	// toldStart is the log start in the session's last response, or -1.
	toldStart int64
	// trimmedBelow is the value of protocol.TrimmedBelowTag, or 0.
	trimmedBelow int64
}

// readOffset returns the offset that the records of p are read from.
func (p *partitionFetch) readOffset() int64 {
	if p.isAhead() {
		return p.followed.readOffset
	}
	return p.FetchOffset
}

// isAhead reports whether p is read for a follower that fetches ahead of its sync.
func (p *partitionFetch) isAhead() bool {
	return p.forFollower() && p.followed.readOffset > max(p.FetchOffset, 0)
}

// wantsBacklog reports whether a follower has asked for protocol.BacklogTag, in r or earlier in its session.
func (f *fetch) wantsBacklog(r *kmsg.FetchRequest) bool {
	asks := f.sender.replicaID >= 0 && protocol.Tagged(&r.UnknownTags, protocol.BacklogTag) != nil
	if f.idle == nil {
		return asks
	}
	f.idle.wantsBacklog = f.idle.wantsBacklog || asks
	return f.idle.wantsBacklog
}

// readForFollower reads the i-th partition up to the log end, for another of its replicas.
func (f *fetch) readForFollower(i int) error {
	p := f.parts[i]
	if err := f.checkFollower(p); err != nil {
		return err
	}
	l := p.partition.Log
	proven := l.CompareStart(p.LogStartOffset, p.FetchOffset)
	if f.spreadsLoss(p, proven) {
		return kerr.ReplicaNotAvailable
	}
	state := f.followerState(i)
	// The log start is taken before the records, so that it is not above them: Kafka stops following a partition
	// whose log start it cannot adopt.
	state.seenStart = l.StartOffset()
	if below := l.TrimmedBelow(); below > min(state.toldStart, p.LogStartOffset) {
		state.trimmedBelow = below
	}
	if err := p.checkDivergence(); err != nil {
		return err
	}
	if p.diverging {
		p.readWatermarks()
	} else if err := f.replicate(p, state); err != nil {
		return err
	}
	p.logStart = min(state.seenStart, p.highWatermark) // Kafka cannot adopt a higher one either
	if !proven {
		p.logStart = min(p.logStart, max(p.LogStartOffset, 0))
	}
	if p.highWatermark > state.knownHigh || p.logStart > state.knownStart {
		f.urgent = true
	}
	if p.isAhead() && l.DurableEnd() > p.FetchOffset {
		f.urgent = true // the high watermark may now wait for this follower, which needs a new request to confirm more
	}
	// Once leadership has ended the log may be truncated and filled by another leader, whose records and high
	// watermark must not be passed on under the old epoch.
	if now := p.partition.Leadership(); !now.IsLeader || now.Epoch != p.leadership.Epoch {
		p.leadership = now
		return cmp.Or(p.checkLeader(), error(kerr.NotLeaderForPartition))
	}
	return nil
}

// readForComparison reads up to the log end for a replica that does not claim to agree with this one. It never waits.
func (f *fetch) readForComparison(p *partitionFetch) error {
	f.urgent = true
	if err := p.checkLeader(); err != nil {
		return err
	}
	return f.readRecords(p, int(p.MaxBytes))
}

// checkFollower returns why the sender cannot follow the partition from here.
func (f *fetch) checkFollower(p *partitionFetch) error {
	if err := p.checkLeader(); err != nil {
		return err
	}
	if id := f.sender.replicaID; id != p.leadership.Leader && slices.Contains(p.leadership.Replicas, id) {
		return nil
	}
	// The sender may have heard of a reassignment first. Followers retry after either error.
	if p.CurrentLeaderEpoch >= 0 {
		return kerr.UnknownLeaderEpoch
	}
	return kerr.NotLeaderForPartition
}

// spreadsLoss reports whether the follower has to wait. A new copy of a log with missing offsets would pass for a whole
// one, and a follower that ends below an unproven log start would delete its records.
func (f *fetch) spreadsLoss(p *partitionFetch, startProven bool) bool {
	l := p.partition.Log
	if l.HasCertainLoss() {
		return !slices.Contains(p.leadership.ISR, f.sender.replicaID)
	}
	if startProven || p.FetchOffset >= l.StartOffset() {
		return false
	}
	hasRecords := max(p.LogStartOffset, 0) < p.FetchOffset
	return hasRecords || !p.partition.AdmitEmpty(f.sender.replicaID)
}

// followerState returns the state of the i-th partition. What the session has told the follower counts as known, so
// that one that is slow to adopt it does not get empty responses in a tight loop.
func (f *fetch) followerState(i int) *followerState {
	p, state := f.parts[i], &f.parts[i].followed
	if state.highWatch.fetch != nil {
		return state
	}
	state.highWatch.fetch, state.syncWatch.fetch = f, f
	toldHigh, toldStart := f.session.Told(i)
	state.toldStart = toldStart
	if toldStart < 0 {
		toldStart = p.partition.Log.StartOffset()
	}
	state.knownStart, state.knownHigh = max(p.LogStartOffset, toldStart), math.MaxInt64
	if f.client.Version >= highWatermarkVersion {
		state.knownHigh = max(p.HighWatermark, toldHigh)
	}
	return state
}

// replicate takes the fetch offset of a follower whose log agrees with ours as its claim to have everything below, and
// reads from its read offset.
func (f *fetch) replicate(p *partitionFetch, state *followerState) error {
	l := p.partition.Log
	from, end := p.entry.ReadOffset, l.EndOffset()
	if p.FetchOffset < state.seenStart || from < p.FetchOffset || from > end {
		return kerr.OffsetOutOfRange
	}
	state.readOffset, state.expiredBelow = from, 0
	if below := l.ProducersExpiredBelow(); from < below {
		state.expiredBelow = below
	}
	if wholelog.ForConsumer(p.partition).IsRemote(p.FetchOffset) {
		return kerr.OffsetMovedToTieredStorage
	}
	// A request that waits is no sign of life, so only its first read counts.
	if !state.claimed {
		state.claimed = true
		if err := p.partition.NoteFetch(f.claim(p), f.arrived); err != nil {
			return err
		}
	}
	if from < end && f.heldBack(p) {
		p.readable = end
		p.readWatermarks()
		return p.checkWatchable()
	}
	// Kafka rejects records that would not fit into one of its segments.
	return f.readRecords(p, min(int(p.MaxBytes), int(p.partition.Topic.Config().SegmentBytes)))
}

func (f *fetch) claim(p *partitionFetch) isr.Fetch {
	return isr.Fetch{
		Replica: f.sender.replicaID, BrokerEpoch: f.sender.brokerEpoch, LeaderEpoch: p.leadership.Epoch,
		Offset: p.FetchOffset, LogStart: p.LogStartOffset,
	}
}

// throttled reports whether leader.replication.throttled.replicas names the partition on this broker (KIP-73).
func (f *fetch) throttled(p *partitionFetch) bool {
	return p.partition.Topic.Config().LeaderThrottled.Has(p.partition.Index, f.handler.brokers.Self)
}

// heldBack reports whether the follower gets no records for now. One in the ISR always does, or it would drop out.
func (f *fetch) heldBack(p *partitionFetch) bool {
	return f.throttled(p) && !slices.Contains(p.leadership.ISR, f.sender.replicaID) &&
		f.handler.throttle.Exceeded(time.Now())
}

// noteReplicated accounts for records that go to a follower.
func (f *fetch) noteReplicated(p *partitionFetch) {
	now := time.Now()
	if f.throttled(p) {
		f.handler.throttle.Record(p.size(), now)
	}
	// Sendfile does not look at the records. A follower that finds them damaged can only ask again.
	to := destination{p.partition.ID(), f.sender.replicaID}
	if f.handler.repeats.count(to, p.readOffset(), now) == suspiciousRepeats {
		p.partition.Log.Verify(p.readOffset(), p.size()) //nolint:errcheck // the log reports damage for repair itself
	}
	// A follower that is rebuilt starts again from the beginning after a damaged batch.
	if !slices.Contains(p.leadership.ISR, f.sender.replicaID) {
		f.noteRefetch(p)
	}
}

// idleForFollower reports whether the last read found that the follower has the whole log and that all of it is
// committed. The high watermark then cannot move without an append.
func (p *partitionFetch) idleForFollower() bool {
	return p.forFollower() && p.errorCode == 0 && !p.diverging && p.size() == 0 &&
		p.FetchOffset == p.readable && p.highWatermark == p.readable
}

// changedForFollower reports whether the i-th partition may have a log start, a high watermark or a durable end that
// ends the wait.
func (f *fetch) changedForFollower(i int) bool {
	p := f.parts[i]
	l, state := p.partition.Log, &p.followed
	return state.knownHigh != math.MaxInt64 && state.highWatch.fires(l, state.knownHigh+1, log.ToHighWatermark) ||
		p.isAhead() && state.syncWatch.fires(l, p.FetchOffset+1, log.ToDurableEnd) ||
		l.StartOffset() != state.seenStart
}
