package fetch

import (
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/log/logdir"
	"gregor/wire"
)

// A new leader with too few replicas cannot confirm its end until more are back. Neither end is safe to report
// meanwhile: the high watermark may be short of acknowledged records, and the next leader may lack those above it.
//
// librdkafka finds the end in Fetch responses and retries the usual errors silently, so kcat -e would hang. It passes
// NOT_ENOUGH_REPLICAS to the application, but kcat exits at that even without -e, which no request shows. So only a
// reader that starts during the outage is told: it asks this leader for an offset before it fetches, whereas one that
// was running arrives with its offset. Other clients are never told, because Java would throw.

const (
	// maxEndWait is how long a reader waits before it is told. A follower that only restarts may be back by then.
	maxEndWait = 5 * time.Second
	// librdkafka is the software name of kcat. Bindings for other languages mostly send their own.
	librdkafka = "librdkafka"
	// maxEndWaits limits the partitions for which a connection has an endWait. It is never told about others.
	maxEndWaits = 1024
)

// endWait is a connection's wait for the end of one partition.
type endWait struct {
	high     int64     // the high watermark, which stands still during one outage
	starting bool      // the connection has asked for an offset before it waited
	since    time.Time // zero until it waits
}

// endWaits is the wire.ConnInfo.HandlerState of a consumer that has met an unconfirmed end.
type endWaits map[logdir.TopicPartition]*endWait

// endWaitOf returns a connection's wait in the current outage of p, and whether that is new. It returns nil if the end
// is confirmed, or the connection is never to be told.
func endWaitOf(conn *wire.ConnInfo, p *replica.Partition) (wait *endWait, created bool) {
	if conn.SoftwareName != librdkafka {
		return nil, false
	}
	high := p.Log.HighWatermark()
	if high >= p.EpochStart() {
		return nil, false
	}
	if conn.HandlerState == nil {
		conn.HandlerState = endWaits{}
	}
	waits, ok := conn.HandlerState.(endWaits)
	if !ok { // it is a producer's connection
		return nil, false
	}
	wait = waits[p.ID()]
	switch {
	case wait != nil && wait.high == high:
		return wait, false
	case wait == nil && len(waits) == maxEndWaits:
		return nil, false
	}
	wait = &endWait{high: high}
	waits[p.ID()] = wait
	return wait, true
}

// NoteOffsetLookup records that a consumer asks for an offset of p. It must run on the connection's goroutine.
func NoteOffsetLookup(conn *wire.ConnInfo, p *replica.Partition) {
	// A running reader may ask too, for its statistics or after a rebalance, but it has waited before.
	if wait, created := endWaitOf(conn, p); created {
		wait.starting = true
	}
}

// hasWaitedInVain reports whether a reader is to be told now that the end stays unconfirmed. One that goes on is told
// again after the next wait.
func (f *fetch) hasWaitedInVain(p *partitionFetch) bool {
	if p.highWatermark != unknownOffset {
		return false
	}
	wait, _ := endWaitOf(f.req.Conn, p.partition)
	if wait == nil || !wait.starting || p.partition.CanCommit() {
		return false
	}
	if wait.since.IsZero() {
		wait.since = f.arrived
	}
	// kcat exits at the error, so the records of the other partitions come first.
	if f.arrived.Sub(wait.since) < maxEndWait || f.bytesRead > 0 {
		return false
	}
	wait.since = time.Time{}
	return true
}
