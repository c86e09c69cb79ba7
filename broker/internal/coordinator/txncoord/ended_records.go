package txncoord

import (
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
)

// Below transaction version 2, the transactions of a running producer share one epoch. To tell them apart, a leader
// reports which records each marker has ended, and the coordinator keeps that in memory. A later leader that finds the
// same records open can then learn their outcome, whatever the producer has done since.

// maxRuns limits the runs of a transactional id in one partition. A producer that only commits needs one for each
// leader epoch.
const maxRuns = 64

// openRecords identifies the records that a producer has in a partition after its last marker. The zero value is none.
type openRecords struct {
	Known         bool
	Topic         [16]byte
	ProducerEpoch int16
	// LeaderEpoch and FirstOffset name the first batch. Replicas that have diverged may agree on the offset alone.
	LeaderEpoch  int32
	FirstOffset  int64
	LastSequence int32
}

// openRecordsOf describes the open transaction of a producer. Offsets of groups have no sequence numbers that would
// show where a transaction ends, so they are never described.
func openRecordsOf(p *replica.Partition, open log.ProducerInfo) openRecords {
	if p.Topic.Name == replica.OffsetsTopic || open.TxnFirstOffset < p.Log.StartOffset() || open.LastSequence < 0 {
		return openRecords{}
	}
	epoch, known := p.Log.LatestEpoch()
	for known && epoch > 0 {
		earlier, end, ok := p.Log.EpochEnd(epoch - 1)
		if ok && end <= open.TxnFirstOffset {
			break
		}
		epoch, known = earlier, ok
	}
	if !known {
		return openRecords{}
	}
	return openRecords{
		Known: true, Topic: p.Topic.ID, ProducerEpoch: open.Epoch,
		LeaderEpoch: epoch, FirstOffset: open.TxnFirstOffset, LastSequence: open.LastSequence,
	}
}

// encode returns the value of protocol.EndedTag.
func (r openRecords) encode() []byte {
	b := kbin.AppendUuid(make([]byte, 0, 34), r.Topic)
	b = kbin.AppendInt16(b, r.ProducerEpoch)
	b = kbin.AppendInt32(b, r.LeaderEpoch)
	b = kbin.AppendInt64(b, r.FirstOffset)
	return kbin.AppendInt32(b, r.LastSequence)
}

func decodeOpenRecords(b []byte) openRecords {
	in := kbin.Reader{Src: b}
	r := openRecords{
		Topic: in.Uuid(), ProducerEpoch: in.Int16(),
		LeaderEpoch: in.Int32(), FirstOffset: in.Int64(), LastSequence: in.Int32(),
	}
	r.Known = in.Ok()
	return r
}

// sameWriters reports whether one producer epoch and one leader have written the first batches of r and other.
func (r openRecords) sameWriters(other openRecords) bool {
	return r.Topic == other.Topic && r.ProducerEpoch == other.ProducerEpoch && r.LeaderEpoch == other.LeaderEpoch
}

// run is a series of transactions in one partition, between which the producer has had no other outcome anywhere.
type run struct {
	firstOffset int64       // of the first transaction
	last        openRecords // of the last one
	commit      bool
	turn        int // history.turns while it grew
}

// covers reports whether all the records belong to transactions of the run. One leader writes in the order of offsets,
// which places the first batch. The sequence shows that no later transaction has joined it.
func (r run) covers(open openRecords) bool {
	begins := r.last.sameWriters(open) && r.firstOffset <= open.FirstOffset && open.FirstOffset <= r.last.FirstOffset
	behind := (r.last.LastSequence - open.LastSequence) & math.MaxInt32 // sequences wrap around
	return open.Known && begins && behind < math.MaxInt32/2
}

// precedes reports whether the first batch of r was written before that of other.
func (r openRecords) precedes(other openRecords) bool {
	if !other.Known || r.Topic != other.Topic {
		return false
	}
	return r.LeaderEpoch < other.LeaderEpoch || (r.LeaderEpoch == other.LeaderEpoch && r.FirstOffset < other.FirstOffset)
}

// endedRecords has the runs of the latest producer epoch that has ended a transaction.
type endedRecords struct {
	producer txn.Producer
	runs     map[txn.Partition][]run // oldest first
	// unreported counts the transactions that have been decided since the latest report of a partition.
	unreported map[txn.Partition]int
}

// use forgets what is known of any other producer epoch than p.
func (e *endedRecords) use(p txn.Producer) {
	if e.runs == nil || e.producer != p {
		*e = endedRecords{producer: p, runs: map[txn.Partition][]run{}, unreported: map[txn.Partition]int{}}
	}
}

// expect takes a transaction that has just been decided.
func (e *endedRecords) expect(writer txn.Producer, partitions []txn.Partition) {
	e.use(writer)
	for _, at := range partitions {
		e.unreported[at]++
	}
}

// rulesOutEarlier reports whether the open records cannot be those of a transaction before the running one. decided is
// set if expect has taken that one, and whole if it has taken all before it.
func (e *endedRecords) rulesOutEarlier(open openTxn, decided, whole bool) bool {
	if e.producer != open.Producer {
		return whole && !decided
	}
	own := 0
	if decided {
		own = 1
	}
	if e.unreported[open.At] != own {
		return false // nobody has said which records an earlier transaction had here
	}
	if runs := e.runs[open.At]; len(runs) > 0 {
		return runs[len(runs)-1].last.precedes(open.Records)
	}
	return whole
}

// add takes the run of a single transaction.
func (e *endedRecords) add(producerID int64, at txn.Partition, next run) {
	writer := txn.Producer{ID: producerID, Epoch: next.last.ProducerEpoch}
	if writer.ID == e.producer.ID && writer.Epoch < e.producer.Epoch {
		return // the marker has ended the records of an earlier epoch, which must not displace the counts of this one
	}
	e.use(writer)
	delete(e.unreported, at)
	runs := e.runs[at]
	if n := len(runs); n > 0 {
		latest := &runs[n-1]
		sameOutcome := latest.commit == next.commit && latest.turn == next.turn
		if sameOutcome && latest.last.sameWriters(next.last) && latest.last.FirstOffset <= next.firstOffset {
			latest.last = next.last
			return
		}
	}
	if len(runs) == maxRuns {
		runs = slices.Delete(runs, 0, 1)
	}
	e.runs[at] = append(runs, next)
}

// outcome reports how the records of a transaction have been ended, if a leader has reported that.
func (e *endedRecords) outcome(open openTxn) (commit, known bool) {
	if e.producer != open.Producer {
		return false, false
	}
	for _, r := range e.runs[open.At] {
		if r.covers(open.Records) {
			return r.commit, true
		}
	}
	return false, false
}

// noteEnded takes a leader's report. The marker need not be committed, since the decision is. It must be called before
// the delivery ends, while the history is still at this transaction.
func (d *delivery) noteEnded(records openRecords) {
	if !records.Known || d.marker.Version >= 2 {
		return
	}
	all := &d.shard.histories
	all.mu.Lock()
	defer all.mu.Unlock()
	if h := all.byID[d.slot.Key]; h != nil {
		one := run{firstOffset: records.FirstOffset, last: records, commit: d.marker.Commit, turn: h.turns}
		h.ended.add(d.marker.ProducerID, d.at, one)
	}
}
