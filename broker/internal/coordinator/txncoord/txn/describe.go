package txn

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Producer is the id's present producer.
func (t *Txn) Producer() Producer { return t.meta.producer }

// Version returns the transaction version of the client of the latest transaction (KIP-890).
func (t *Txn) Version() int16 { return t.meta.client }

// Includes reports whether a partition belongs to a transaction that is open or being ended.
func (t *Txn) Includes(p Partition) bool {
	_, running := t.RunsSince()
	return running && contains(t.meta.partitions, p)
}

// Partitions returns those of the running transaction. The caller must not change them.
func (t *Txn) Partitions() []Partition { return t.meta.partitions }

// RunsSince is when the transaction began, in milliseconds since 1970; ok is false when there is none.
func (t *Txn) RunsSince() (millis int64, ok bool) {
	return t.meta.started, t.meta.state == Ongoing || t.meta.state.prepared()
}

// Describe is the id as DescribeTransactions shows it.
func (t *Txn) Describe() kmsg.DescribeTransactionsResponseTransactionState {
	out := kmsg.NewDescribeTransactionsResponseTransactionState()
	out.TransactionalID, out.State, out.TimeoutMillis = t.id, t.meta.state.String(), t.meta.timeout
	out.StartTimestamp, out.ProducerID, out.ProducerEpoch = t.meta.started, t.meta.producer.ID, t.meta.producer.Epoch
	out.Topics = []kmsg.DescribeTransactionsResponseTransactionStateTopic{}
	for _, p := range t.meta.partitions {
		n := len(out.Topics)
		if n == 0 || out.Topics[n-1].Topic != p.Topic {
			topic := kmsg.NewDescribeTransactionsResponseTransactionStateTopic()
			topic.Topic = p.Topic
			out.Topics = append(out.Topics, topic)
			n++
		}
		out.Topics[n-1].Partitions = append(out.Topics[n-1].Partitions, p.Number)
	}
	return out
}

// Deadline returns when Tick aborts the open transaction, on the clock of Instant.Timer, or math.MaxInt64 if no
// timeout is running. twoPhase reports whether the transaction has no timeout or was kept by an Init (KIP-939).
func (t *Txn) Deadline() (at time.Duration, twoPhase bool) {
	return t.deadline, t.meta.state == Ongoing && (t.meta.timeout == endless || t.meta.kept())
}
