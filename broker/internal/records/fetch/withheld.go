package fetch

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Sometimes a partition may have records for a consumer that cannot be sent yet: it is closed, they are in tiered
// storage, their damage may be repaired, or the high watermark has yet to pass acknowledged writes. No single response
// suits all clients then.
//
//   - Clients that fetch several partitions know that one can come without its records, because size limits have that
//     effect. But at any error KafkaJS and ruby-kafka discard the records of the others too. So they get no error.
//   - Clients that fetch one partition take a response without records for a gap or for the end: brod skips an offset.
//     So they get an error that clients retry. It comes at the end of the wait, since some retry without a pause.

// minErrorDelay is how long a fetch of one partition waits for withheld records even if its max wait is shorter. A max
// wait of 0 is kept, because such a client sets its own pace.
const minErrorDelay = 500 * time.Millisecond

// unknownOffset is a watermark that the broker cannot tell. Clients never take it for the end of a partition.
const unknownOffset = -1

func (f *fetch) isForOnePartition() bool { return f.session.Size() == 1 }

// withhold notes that p lacks records. reason is the error for a fetch of only that partition.
func (f *fetch) withhold(p *partitionFetch, reason error) {
	p.withheld = reason
	if f.kafkaGo { // it hands the other errors to the application, which usually stops
		p.withheld = kerr.NotLeaderForPartition
	}
	if f.isForOnePartition() && f.deadline.After(f.arrived) {
		f.patience = minErrorDelay
	}
}

// withholdClosed handles a partition that is closed for reading.
func (f *fetch) withholdClosed(p *partitionFetch, closed error) error {
	if p.topic.Hidden() { // Metadata does not name it, and its offsets mean nothing yet
		return closed
	}
	return f.withholdAll(p, closed)
}

// withholdAll lets p wait with its watermarks and no records. It fails if the log cannot be watched.
func (f *fetch) withholdAll(p *partitionFetch, reason error) error {
	p.readable = p.partition.Log.Readable(p.limit)
	p.readWatermarks()
	f.withhold(p, reason)
	return p.checkWatchable()
}

// withholdFalseEnd keeps a consumer that has read all that is readable from taking that for the end of the partition,
// if acknowledged records may lie above it.
func (f *fetch) withholdFalseEnd(p *partitionFetch) {
	high := max(p.highWatermark, p.readable)
	switch {
	case f.mayHaveSuccessor(p):
		f.withhold(p, kerr.NotLeaderForPartition)
	case high >= p.partition.Log.EndOffset(): // the usual case needs no lock
		return
	case high < p.acknowledged: // the wait for their sync has ended without it
		f.withhold(p, kerr.KafkaStorageError)
	case p.endIsUnconfirmed(high):
		f.withhold(p, kerr.NotLeaderForPartition)
	default:
		return
	}
	p.lastStable, p.highWatermark = unknownOffset, unknownOffset
}

// endIsUnconfirmed reports whether acknowledged records may lie above a new leader's high watermark. The last leader
// may have committed all that this one had when it was elected.
func (p *partitionFetch) endIsUnconfirmed(high int64) bool {
	return p.leadership.IsLeader && high < p.partition.EpochStart()
}

// settleWithheld chooses the error, if any, for a partition whose records are still withheld when the wait ends.
func (f *fetch) settleWithheld(p *partitionFetch) {
	switch {
	case f.hasWaitedInVain(p):
		p.fail(kerr.NotEnoughReplicas)
	case f.isForOnePartition():
		p.fail(p.withheld)
	}
}

// mayHaveSuccessor reports whether another broker may lead p by now, and have records that this one lacks.
func (f *fetch) mayHaveSuccessor(p *partitionFetch) bool {
	return p.leadership.Replicated() && f.handler.inDoubt != nil && f.handler.inDoubt()
}
