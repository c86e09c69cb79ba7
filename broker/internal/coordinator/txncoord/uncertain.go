package txncoord

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/replication/replica"
)

// Below transaction version 2, the records that were open when a log lost its end are either those of the producer's
// running transaction, or those of an earlier one whose marker is lost. Unless the coordinator can tell which, nothing
// of that producer may follow them:
//
//   - Its writes to the partition fail, because one marker would then have to end two transactions.
//   - Its markers are left out. That loses nothing, since its transactions have no other records here, and lets them
//     end in all other partitions.
//
// Once a marker has come, the transaction of the records is decided, whichever it is. Only then may an operator end
// them in this partition alone. Before that, the producer could still give its other partitions the other outcome.

// ErrUncertain is what Guard.Enter returns for such a write. Produce has to translate it for the client.
var ErrUncertain = &kerr.Error{
	Message: kerr.InvalidTxnState.Message, Code: kerr.InvalidTxnState.Code,
	Description: "the partition has records of this producer whose outcome is not known",
}

// Doubt says what keeps a leader from ending the open transaction of a producer. Brokers exchange the numbers.
type Doubt int8

// The doubts.
const (
	NoDoubt Doubt = iota
	// MayBeRunning is for records of unknown outcome that may be those of the producer's running transaction.
	MayBeRunning
	// Decided is for records of unknown outcome whose transaction is over, even if the producer runs another one.
	Decided
)

func (f finding) doubt() Doubt {
	switch {
	case !f.lostEnd || f.verdict != verdictUnknown:
		return NoDoubt
	case f.decided:
		return Decided
	}
	return MayBeRunning
}

// admits reports whether a write or a marker belongs to the open records, although the log has lost its end.
func (f finding) admits(mayBeOwn bool) bool {
	return f.lostEnd && f.verdict == verdictRunning && mayBeOwn
}

// Doubt returns the doubt about the open transaction of a producer in a partition that this broker leads.
func (c *Coordinator) Doubt(p *replica.Partition, producerID int64) Doubt {
	open, _ := p.Log.Producer(producerID)
	t := c.recovery.find(p, open)
	if t == nil {
		return NoDoubt
	}
	c.recovery.mu.Lock()
	defer c.recovery.mu.Unlock()
	return t.finding.doubt()
}

// DoubtsChanged returns a channel, for one receiver, that is ready after any Doubt has begun, changed or ended.
func (r *MarkerRecovery) DoubtsChanged() <-chan struct{} { return r.changed }

// note keeps the latest finding. r.mu is held.
func (r *MarkerRecovery) note(t *inherited, f finding) {
	if f.doubt() != t.finding.doubt() {
		r.changed.Wake()
	}
	t.finding = f
}

// checkWriteAfterLoss does not hold back a producer that no coordinator claims, since no verdict would ever free it.
func (r *MarkerRecovery) checkWriteAfterLoss(t *inherited, mayBeOwn bool) *kerr.Error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch f := t.finding; {
	case f.admits(mayBeOwn), f.verdict == verdictUnclaimed:
		return nil
	case f.doubt() != NoDoubt:
		return ErrUncertain
	}
	r.askSoon()
	return kerr.CoordinatorNotAvailable
}

// checkMarkerAfterLoss leaves a marker out only after a question that has followed the decision. That may have settled
// the matter, if all transactions of the epoch have now ended the same way.
func (r *MarkerRecovery) checkMarkerAfterLoss(t *inherited, mayBeOwn bool) markerAction {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch f := t.finding; {
	case f.admits(mayBeOwn):
		return writeMarker
	case f.decided && (f.verdict == verdictUnknown || f.verdict >= verdictAborted):
		return omitMarker
	}
	t.decided = true
	r.askSoon()
	return retryMarker
}
