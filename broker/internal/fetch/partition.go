package fetch

import (
	"gregor/broker/fetchsession"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/replica"
	"gregor/log"
)

// partitionFetch is one partition of a fetch: what was requested and, after a read, the result.
type partitionFetch struct {
	// Partition is a copy, because the next request of the session may arrive before the response is encoded.
	fetchsession.Partition
	partition     *replica.Partition // nil if it does not exist
	errorCode     int16
	highWatermark int64
	lastStable    int64
	logStart      int64
	// diverging is set when the client's log differs from ours. endEpoch and endOffset are then the end of the last
	// common epoch (KIP-595).
	diverging bool
	endEpoch  int32
	endOffset int64
	slice     log.Slice
	aborted   []log.AbortedTxn // the aborted transactions that overlap slice
	// converted replaces slice for a client of an older format. There are no records for that client below resume.
	converted *downConversion
	resume    int64
	// readable is a lower bound of the end offset that the last read could see.
	readable int64
	watch    logWatch
}

// fail sets the partition's error.
func (p *partitionFetch) fail(err error) {
	p.errorCode = kafkaerr.Code(err)
	p.highWatermark, p.lastStable, p.logStart = -1, -1, -1
}

func (p *partitionFetch) release() {
	if p.slice.Size > 0 {
		p.slice.Release()
	}
	p.slice = log.Slice{}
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
