package fetch

import (
	"cmp"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/fetch/sessioncache"
	"gregor/broker/internal/records/leaderhint"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/wholelog"
	"gregor/internal/config"
	"gregor/log"
)

// partitionFetch is one partition of a fetch: what was requested and, after a read, the result.
type partitionFetch struct {
	// Partition is a copy, because the next request of the session may arrive before the response is encoded.
	sessioncache.Partition
	entry      *sessioncache.Entry
	topic      *replica.Topic      // nil if it does not exist
	partition  *replica.Partition  // nil if it does not exist or may not be read
	leadership *replica.Leadership // under which it was read last
	config     *config.Topic       // the same
	limit      log.ReadLimit       // of the last read
	errorCode  int16
	// hinted is set when the error comes with the current leader (KIP-951).
	hinted bool
	// current is set when the result of the last read still holds, so that the next can skip the partition.
	current bool
	// redirected is set when the consumer is to read from the replica preferred instead (KIP-392).
	redirected    bool
	preferred     int32
	leader        leaderhint.Leader
	highWatermark int64
	lastStable    int64
	logStart      int64
	// diverging is set when the client's log differs from ours. endEpoch and endOffset are then the end of the last
	// common epoch (KIP-595).
	diverging bool
	endEpoch  int32
	endOffset int64
	slice     log.Slice
	copied    []byte           // the records of slice, if it has given up its file
	aborted   []log.AbortedTxn // the aborted transactions that overlap slice
	// converted replaces slice for a client of an older format.
	converted *downConversion
	// resume is the end of the offsets that were passed because they have nothing that the client can read.
	resume int64
	// exhausted is set if the last read has found no batch up to its limit.
	exhausted bool
	// emptyBatch is sent in place of records; see delayEmpty. It is not part of size, so it does not end the wait.
	emptyBatch []byte
	// readable is the end offset that the last read could see.
	readable int64
	// acknowledged is the end of the acknowledged records that were not synced when the request arrived, or 0.
	acknowledged int64
	// withheld is why a consumer gets no records, although it may not have reached the end; see withheld.go.
	withheld error
	watch    logWatch
	followed followerState
	remote   remoteState
}

// fail sets the partition's error.
func (p *partitionFetch) fail(err error) {
	p.errorCode = kafkaerr.Code(err)
	p.highWatermark, p.lastStable, p.logStart = -1, -1, -1
}

// forFollower reports whether the last read was for another replica of the partition.
func (p *partitionFetch) forFollower() bool { return p.limit == log.ToLogEnd }

// fetch reads up to p.limit. The watermarks and aborted transactions of p become those of this read, so the response
// must not have the records of an earlier one.
func (p *partitionFetch) fetch(l wholelog.Log, r log.FetchRequest) (log.Slice, error) {
	r.Limit, r.Aborted = p.limit, p.limit == log.ToLastStable
	out, err := l.Fetch(r)
	p.setWatermarks(out.Watermarks)
	p.readable, p.aborted = out.End, out.Aborted
	p.exhausted = err == nil && out.File == nil
	return out.Slice, err
}

// readWatermarks is for a partition whose records are not read.
func (p *partitionFetch) readWatermarks() { p.setWatermarks(p.partition.Log.Watermarks()) }

// checkWatchable is for a partition that waits without being read. It fails for a log that is closed or offline, whose
// watch would fire again and again.
func (p *partitionFetch) checkWatchable() error {
	l := p.partition.Log
	nothing, err := l.Fetch(log.FetchRequest{Offset: l.EndOffset(), Limit: log.ToHighWatermark})
	nothing.Release()
	if errors.Is(err, log.ErrClosed) {
		return err
	}
	return l.Err()
}

func (p *partitionFetch) setWatermarks(w log.Watermarks) {
	p.logStart, p.lastStable, p.highWatermark = w.LogStart, w.LastStable, w.HighWatermark
}

// checkLeader returns why this broker cannot serve the partition as its leader. As in Kafka, one of several replicas
// compares the epochs first, so that the client learns which of the two is behind.
func (p *partitionFetch) checkLeader() error {
	switch l := p.leadership; {
	case !l.Replicated() || p.partition.Log == nil:
		return cmp.Or(p.partition.CheckLeader(), p.checkEpoch())
	case l.IsLeader:
		return p.checkEpoch()
	}
	return cmp.Or(p.checkEpoch(), error(kerr.NotLeaderForPartition))
}

// checkEpoch compares the client's leader epoch with that of p.leadership rather than the latest, so that a read and a
// follower's claim happen under the epoch that was checked.
func (p *partitionFetch) checkEpoch() error {
	switch {
	case p.CurrentLeaderEpoch == replica.NoEpoch || p.CurrentLeaderEpoch == p.leadership.Epoch:
		return nil
	case p.CurrentLeaderEpoch < p.leadership.Epoch:
		return kerr.FencedLeaderEpoch
	}
	return kerr.UnknownLeaderEpoch
}

// checkDivergence compares the client's last epoch with the log (KIP-595). A client that has records beyond the end of
// that epoch is diverging, and must truncate.
func (p *partitionFetch) checkDivergence() error {
	if p.LastFetchedEpoch < 0 {
		return nil
	}
	l := p.partition.Log
	epoch, end, ok := l.EpochEnd(p.LastFetchedEpoch)
	// Below the log start there is nothing left to agree on.
	if !ok || p.FetchOffset < l.StartOffset() {
		return kerr.OffsetOutOfRange
	}
	if epoch != p.LastFetchedEpoch || end < p.FetchOffset {
		p.diverging, p.endEpoch, p.endOffset = true, epoch, end
	}
	return nil
}

func (p *partitionFetch) release() {
	if p.slice.Size > 0 {
		p.slice.Release()
	}
	p.slice, p.copied, p.emptyBatch, p.aborted = log.Slice{}, nil, nil, nil
	if p.converted != nil {
		p.converted.release()
		p.converted = nil
	}
}

// size returns the bytes of records that p adds to the response.
func (p *partitionFetch) size() int {
	if p.converted != nil {
		return p.converted.size
	}
	return p.slice.Size
}

// inOlderSegment reports whether the records come from a segment that no longer grows.
func (p *partitionFetch) inOlderSegment() bool {
	if p.converted != nil {
		return p.converted.slice.Older
	}
	return p.slice.Older
}

func (p *partitionFetch) sameTopic(b *partitionFetch) bool {
	return p.Topic == b.Topic && p.TopicID == b.TopicID
}

// errorFor maps codes that clients of old versions do not know.
func (p *partitionFetch) errorFor(version int16) int16 {
	const storageError, notLeader = 56, 6
	if p.errorCode == storageError && version <= 5 {
		return notLeader
	}
	return p.errorCode
}
