package integration_test

import (
	"encoding/hex"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
)

// lastEpochSettings let a test write the records of a transaction past its coordinator.
func lastEpochSettings() []string {
	return []string{
		"transaction.state.log.num.partitions", "1", "offsets.topic.num.partitions", "1",
		"transaction.partition.verification.enable", "false",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms", "100",
	}
}

// storedBy06 returns the values that release 0.6 wrote for a transactional id, and the producer id in the first.
func storedBy06(t testing.TB, id string) (values [][]byte, producerID int64) {
	text, err := os.ReadFile("testdata/highest-epoch.txt")
	brokertest.Must(t, err)
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); fields[0] == id {
			value, err := hex.DecodeString(fields[2])
			brokertest.Must(t, err)
			values = append(values, value)
		}
	}
	var first kmsg.TxnMetadataValue
	brokertest.Must(t, first.ReadFrom(values[0]))
	return values, first.ProducerID
}

// storeState appends to __transaction_state what the next coordinator loads.
func storeState(b *brokertest.Broker, id string, values ...[]byte) {
	key := kmsg.TxnMetadataKey{TransactionalID: id}
	appendInternal(b, replica.TransactionsTopic, batch.Options{LeaderEpoch: -1}, key.AppendTo(nil), values...)
}

func appendInternal(b *brokertest.Broker, topic string, o batch.Options, key []byte, values ...[]byte) {
	var w batch.Builder
	w.Reset(o)
	for _, value := range values {
		w.Append(kafkatest.NowMillis(), key, value)
	}
	raw, err := w.Finish(nil)
	brokertest.Must(b.T, err)
	h, err := batch.ReadHeader(raw)
	brokertest.Must(b.T, err)
	p := b.Partition(topic, 0)
	options := log.AppendOptions{LeaderEpoch: p.LeaderEpoch()}
	if o.Producer != nil {
		options.Sequence = log.SequenceIgnored
	}
	_, err = p.Log.Append(raw, h, options)
	brokertest.Must(b.T, err, p.Log.Flush())
}

// openState returns the value for an open transaction of version 2 in partition 0 of a topic and of __consumer_offsets.
func openState(p batch.Producer, topic string, timeout time.Duration) []byte {
	v := kmsg.NewTxnMetadataValue()
	v.Version, v.ClientTransactionVersion, v.State = 1, 2, kmsg.TransactionStateOngoing
	v.ProducerID, v.ProducerEpoch, v.TimeoutMillis = p.ID, p.Epoch, int32(timeout.Milliseconds())
	v.StartTimestamp, v.LastUpdateTimestamp = kafkatest.NowMillis(), kafkatest.NowMillis()
	v.Topics = []kmsg.TxnMetadataValueTopic{
		{Topic: topic, Partitions: []int32{0}}, {Topic: replica.OffsetsTopic, Partitions: []int32{0}},
	}
	return v.AppendTo(nil)
}

// leaveOpen writes a record to a topic, and offset 5 of group g, in a transaction that the coordinator does not know.
// The group sees the offset after a restart.
func leaveOpen(b *brokertest.Broker, topic string, producer batch.Producer) *kafkatest.TxnClient {
	c := b.Dial()
	c.AutoCreate(topic)
	p := &kafkatest.TxnClient{Client: c, TransactionalID: topic, Producer: producer, Version2: true}
	kafkatest.WantCode(b.T, "write", p.Write(9, topic, 0, "a"), nil)
	key := kmsg.OffsetCommitKey{Version: 1, Group: "g", Topic: topic}
	value := kmsg.OffsetCommitValue{Version: 3, Offset: 5, LeaderEpoch: -1, CommitTimestamp: kafkatest.NowMillis()}
	producer.Sequence = -1
	options := batch.Options{LeaderEpoch: -1, Producer: &producer, Transactional: true}
	appendInternal(b, replica.OffsetsTopic, options, key.AppendTo(nil), value.AppendTo(nil))
	return p
}

// awaitOutcome waits until a read_committed consumer can read a partition to its end, and checks how many transactions
// it is told to skip.
func awaitOutcome(b *brokertest.Broker, topic string, wantEnd int64, wantAborted int) {
	b.T.Helper()
	waittest.Until(b.T, func() error { return waittest.Equal(b.LastStable(topic, 0), wantEnd) })
	r := kafkatest.FetchRequest(topic, 0, 0, 0)
	r.IsolationLevel = 1
	got := kafkatest.Do[*kmsg.FetchResponse](b.Dial(), 12, r).Topics[0].Partitions[0]
	if got.ErrorCode != 0 || got.HighWatermark != wantEnd || len(got.AbortedTransactions) != wantAborted {
		b.T.Errorf("%s: error %d, end %d, aborted %+v; want end %d and %d aborted",
			topic, got.ErrorCode, got.HighWatermark, got.AbortedTransactions, wantEnd, wantAborted)
	}
}

// awaitOffset waits until no transaction has offsets pending, and group g has the given one.
func awaitOffset(b *brokertest.Broker, topic string, want int64) {
	b.T.Helper()
	offsets, c := b.Partition(replica.OffsetsTopic, 0).Log, b.Dial()
	waittest.Until(b.T, func() error { return waittest.Equal(offsets.LastStable(), offsets.EndOffset()) })
	waittest.Until(b.T, func() error { return waittest.Equal(c.FetchOffset("g", topic).Offset, want) })
}

// restartWithState restarts a broker with further values of a transactional id.
func restartWithState(b *brokertest.Broker, dir, id string, values ...[]byte) (*brokertest.Broker, *kafkatest.Client) {
	storeState(b, id, values...)
	b.Stop()
	b, c := brokertest.StartTxns(b.T, dir, lastEpochSettings()...)
	b.AwaitCoordinators()
	return b, c
}

// At epoch 32767, the transaction is one that release 0.6 has begun.
func TestCommitAfterTimeoutAtLastEpoch(t *testing.T) {
	for _, epoch := range []int16{protocol.HighestEpoch - 1, protocol.HighestEpoch} {
		brokertest.Subtest(t, fmt.Sprint("epoch=", epoch), func(t testing.TB) {
			dir := t.TempDir()
			b, _ := brokertest.StartTxns(t, dir, lastEpochSettings()...)
			p := leaveOpen(b, "out", batch.Producer{ID: 5000, Epoch: epoch})
			b, p.Client = restartWithState(b, dir, "out", openState(p.Producer, "out", time.Millisecond))
			awaitOutcome(b, "out", 2, 1)
			awaitOffset(b, "out", -1)

			kafkatest.WantCode(t, "commit after the timeout", p.End(true), kerr.ProducerFenced)
			kafkatest.WantCode(t, "abort", p.End(false), nil)
			if p.Producer.ID == 5000 || p.Producer.Epoch != 0 {
				t.Errorf("after epoch %d, the producer goes on as %+v, want a new id", epoch, p.Producer)
			}
			kafkatest.WantCode(t, "write", p.Write(12, "out", 0, "b"), nil)
			kafkatest.WantCode(t, "offset commit", p.CommitTxnOffset(5, "g", "out", 6), nil)
			kafkatest.WantCode(t, "commit", p.End(true), nil)
			awaitOutcome(b, "out", 4, 1)
			awaitOffset(b, "out", 6)
		})
	}
}

func TestOpenTransactionAtHighestEpochCommits(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, _ := brokertest.StartTxns(t, dir, lastEpochSettings()...)
		p := leaveOpen(b, "out", batch.Producer{ID: 5000, Epoch: protocol.HighestEpoch})
		b, p.Client = restartWithState(b, dir, "out", openState(p.Producer, "out", 10*time.Minute))
		kafkatest.WantCode(t, "commit", p.End(true), nil)
		awaitOutcome(b, "out", 2, 0)
		awaitOffset(b, "out", 5)
	})
}

func TestDroppedMarkersAreRecovered(t *testing.T) {
	for name, test := range map[string]struct {
		id        string
		from, to  int // the values of the id that are in the log
		expired   bool
		committed bool
	}{
		"commit without completion":                 {id: "more", to: 2, committed: true},
		"commit and then an abort":                  {id: "more", to: 6, committed: true},
		"commit after compaction":                   {id: "more", from: 2, to: 3, committed: true},
		"commit of an expired id":                   {id: "more", to: 3, expired: true, committed: true},
		"abort without completion":                  {id: "abort", to: 2},
		"abort and then a commit":                   {id: "abort", to: 6},
		"abort after compaction":                    {id: "abort", from: 2, to: 3},
		"timeout":                                   {id: "timeout", to: 3},
		"timeout and new producer after compaction": {id: "timeout", from: 3, to: 4},
		"timeout and then a decided commit":         {id: "negative", from: 4, to: 5},
		"timeout and then a commit":                 {id: "negative", to: 6},
	} {
		t.Run(name, func(t *testing.T) {
			brokertest.Run(t, func(t testing.TB) {
				values, producerID := storedBy06(t, test.id)
				values = values[test.from:test.to]
				if test.expired {
					values = append(values, nil)
				}
				dir := t.TempDir()
				b, _ := brokertest.StartTxns(t, dir, lastEpochSettings()...)
				leaveOpen(b, test.id, batch.Producer{ID: producerID, Epoch: protocol.HighestEpoch})
				b, _ = restartWithState(b, dir, test.id, values...)

				wantOffset, wantAborted := int64(-1), 1
				if test.committed {
					wantOffset, wantAborted = 5, 0
				}
				// The coordinator may write the marker too, so the end is not known.
				stored := b.Partition(test.id, 0).Log
				waittest.Until(t, func() error { return waittest.Equal(len(stored.OpenTransactions()), 0) })
				waittest.For(t, func() bool { return !isEnding(b.Dial()) })
				awaitOutcome(b, test.id, stored.EndOffset(), wantAborted)
				awaitOffset(b, test.id, wantOffset)
			})
		})
	}
}

// isEnding reports whether the coordinator is still writing the markers of a transaction.
func isEnding(c *kafkatest.Client) bool {
	r := kmsg.NewPtrListTransactionsRequest()
	r.StateFilters = []string{"PrepareCommit", "PrepareAbort"}
	return len(kafkatest.Do[*kmsg.ListTransactionsResponse](c, 0, r).TransactionStates) > 0
}

// Both transactions are in one partition, and so in one question. The outcome of the second has been compacted.
func TestOutcomeIsNotGuessed(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		known, knownID := storedBy06(t, "more")
		unknown, unknownID := storedBy06(t, "abort")
		dir := t.TempDir()
		b, c := brokertest.StartTxns(t, dir, lastEpochSettings()...)
		leaveOpen(b, "more", batch.Producer{ID: knownID, Epoch: protocol.HighestEpoch})
		leaveOpen(b, "more", batch.Producer{ID: unknownID, Epoch: protocol.HighestEpoch})
		kafkatest.WantCode(t, "a later offset", c.CommitOffset("g", "more", 9), nil)
		storeState(b, "abort", unknown[len(unknown)-1])
		b, _ = restartWithState(b, dir, "more", known...)

		for _, topic := range []string{"more", replica.OffsetsTopic} {
			stored := b.Partition(topic, 0).Log
			waittest.Until(t, func() error { return waittest.Equal(stored.LastStable(), 1) })
		}
		b.Stop() // waits for the rest of that round

		b, c = brokertest.StartTxns(t, dir, lastEpochSettings()...)
		b.AwaitCoordinators()
		if open := b.Partition("more", 0).Log.OpenTransactions(); len(open) != 1 || open[0].ProducerID != unknownID {
			t.Errorf("open transactions are %+v, want that of producer %d", open, unknownID)
		}
		if got := c.FetchOffset("g", "more").Offset; got != 9 {
			t.Errorf("the offset is %d, want the later one", got)
		}
	})
}

func TestDroppedMarkerIsRecoveredFromAnotherBroker(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3, kafkatest.QuickGroups(lastEpochSettings()...)...)
		client := c.Controller().Dial()
		waittest.For(t, func() bool { _, _, code := client.Coordinator(4, 1, "more"); return code == 0 })
		coordinator := c.Leader(replica.TransactionsTopic, 0)
		first := coordinator.NodeID()
		// The next leader of the topic is not the next coordinator.
		next := coordinator.Partition(replica.TransactionsTopic, 0).Leadership().Replicas
		c.CreateTopic("more", []int32{first, next[2], next[1]})
		values, producerID := storedBy06(t, "more")
		coordinatorOf(c, replica.TransactionsTopic)
		storeState(coordinator, "more", values...)
		p := kafkatest.TxnClient{
			Client: c.Leader("more", 0).Dial(), TransactionalID: "more",
			Producer: batch.Producer{ID: producerID, Epoch: protocol.HighestEpoch},
		}
		kafkatest.WantCode(t, "write", p.Write(9, "more", 0, "a"), nil)
		state := coordinator.Partition(replica.TransactionsTopic, 0).Log
		waittest.Until(t, func() error { return waittest.Equal(state.HighWatermark(), state.EndOffset()) })

		coordinator.Kill()
		// The end is not checked, because a marker whose response is late is written again.
		waittest.Until(t, func() error {
			r := kafkatest.FetchRequest("more", 0, 0, 0)
			r.IsolationLevel = 1
			reader := c.Leader("more", 0).Dial()
			defer reader.Conn.Close()
			got := kafkatest.Do[*kmsg.FetchResponse](reader, 12, r).Topics[0].Partitions[0]
			if got.ErrorCode != 0 || got.LastStableOffset < 2 || len(got.AbortedTransactions) > 0 {
				return fmt.Errorf("error %d, stable below %d, aborted %+v; want a commit",
					got.ErrorCode, got.LastStableOffset, got.AbortedTransactions)
			}
			return nil
		})
	})
}
