package integration_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log"
	"gregor/log/batch"
)

// inTransaction appends one record of a transaction, past the checks of Produce, and returns its offset.
func inTransaction(b *brokertest.Broker, topic string, id int64, sequence int32, value string) int64 {
	b.T.Helper()
	var w batch.Builder
	w.Reset(batch.Options{LeaderEpoch: -1, Producer: &batch.Producer{ID: id, Sequence: sequence}, Transactional: true})
	w.Append(kafkatest.NowMillis(), nil, []byte(value))
	raw, err := w.Finish(nil)
	brokertest.Must(b.T, err)
	h, err := batch.ReadHeader(raw)
	brokertest.Must(b.T, err)
	p := b.Topic(topic).Partition(0)
	appended, err := p.Log.Append(raw, h, log.AppendOptions{LeaderEpoch: p.LeaderEpoch()})
	brokertest.Must(b.T, err)
	brokertest.Must(b.T, p.Log.Flush())
	return appended.BaseOffset
}

// fetchCommitted reads one partition as a read_committed consumer.
func fetchCommitted(c *kafkatest.Client, version int16, offset int64) kmsg.FetchResponseTopicPartition {
	c.T.Helper()
	r := kafkatest.FetchRequest("txn", 0, offset, 0)
	r.IsolationLevel = 1
	return kafkatest.Do[*kmsg.FetchResponse](c, version, r).Topics[0].Partitions[0]
}

// TestFetchTransactions: a read_committed reader gets what is decided, and what of it was aborted; the others get all.
func TestFetchTransactions(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		c := b.Dial()
		c.AutoCreate("txn")
		inTransaction(b, "txn", 1, 0, "aborted")
		inTransaction(b, "txn", 2, 0, "committed")
		c.Produce("txn", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "plain", kafkatest.NowMillis())))
		if got := fetchCommitted(c, 4, 0); len(got.RecordBatches) != 0 || got.LastStableOffset != 0 || got.HighWatermark != 3 || got.AbortedTransactions == nil {
			t.Fatalf("before any marker: %+v", got)
		}
		if code := c.WriteMarker("txn", 1, false); code != 0 {
			t.Fatalf("abort: error %d", code)
		}
		inTransaction(b, "txn", 3, 0, "open")
		for version := int16(4); version <= 12; version++ {
			got := fetchCommitted(c, version, 0)
			if v := kafkatest.Values(t, got.RecordBatches, 0); !slices.Equal(v, []string{"aborted"}) || got.LastStableOffset != 1 || got.HighWatermark != 5 {
				t.Errorf("v%d: records %q, last stable %d, high watermark %d", version, v, got.LastStableOffset, got.HighWatermark)
			}
			if a := got.AbortedTransactions; len(a) != 1 || a[0].ProducerID != 1 || a[0].FirstOffset != 0 {
				t.Errorf("v%d: aborted transactions %+v", version, a)
			}
		}
		if got := c.Fetch("txn", 0, 0, 0); len(kafkatest.Values(t, got.RecordBatches, 0)) != 5 || got.AbortedTransactions != nil || got.LastStableOffset != 1 {
			t.Errorf("read_uncommitted: %+v", got)
		}
		if code := c.WriteMarker("txn", 2, true); code != 0 {
			t.Fatalf("commit: error %d", code)
		}
		got := fetchCommitted(c, 12, 1)
		if v := kafkatest.Values(t, got.RecordBatches, 1); len(v) != 3 || got.LastStableOffset != 4 || len(got.AbortedTransactions) != 1 {
			t.Errorf("after the commit: records %q, last stable %d, aborted %+v", v, got.LastStableOffset, got.AbortedTransactions)
		}
		checkLatest(c, 4, 6)
	})
}

// checkLatest compares ListOffsets with what consumers of both kinds can read.
func checkLatest(c *kafkatest.Client, committed, uncommitted int64) {
	c.T.Helper()
	for level, want := range []int64{uncommitted, committed} {
		r := kmsg.NewPtrListOffsetsRequest()
		r.ReplicaID, r.IsolationLevel = -1, int8(level)
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Timestamp, p.CurrentLeaderEpoch = -1, -1
		r.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "txn", Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
		got := kafkatest.Do[*kmsg.ListOffsetsResponse](c, 5, r).Topics[0].Partitions[0]
		if got.Offset != want || got.ErrorCode != 0 {
			c.T.Errorf("latest offset at isolation level %d is %d, error %d, want %d", level, got.Offset, got.ErrorCode, want)
		}
	}
}

// TestFetchWaitsForMarkers: a parked read_committed fetch is woken when the last stable offset moves, not by records of
// open transactions.
func TestFetchWaitsForMarkers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		producer, consumer := b.Dial(), b.Dial()
		producer.AutoCreate("txn")
		offset := int64(0)
		for i := range 10 {
			r := kafkatest.FetchRequest("txn", 0, offset, kafkatest.LongWait)
			r.IsolationLevel = 1
			r.SetVersion(12)
			consumer.Send(r)
			at := inTransaction(b, "txn", 1, int32(i), fmt.Sprint(i))
			if code := producer.WriteMarker("txn", 1, i%2 == 0); code != 0 {
				t.Fatalf("marker: error %d", code)
			}
			got := consumer.Receive(r, consumer.CorrelationID).(*kmsg.FetchResponse).Topics[0].Partitions[0]
			if v := kafkatest.Values(t, got.RecordBatches, offset); len(v) == 0 || v[0] != fmt.Sprint(i) || len(got.AbortedTransactions) != i%2 {
				t.Fatalf("round %d from %d: records %q, aborted %+v", i, offset, v, got.AbortedTransactions)
			}
			offset = at + 2
		}
	})
}

// TestFetchSessionOfMarkers: an incremental read_committed fetch names a partition whose last stable offset moved.
func TestFetchSessionOfMarkers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		c := b.Dial()
		c.AutoCreate("txn")
		inTransaction(b, "txn", 1, 0, "first")
		r := kafkatest.FetchRequest("txn", 0, 0, 0)
		r.IsolationLevel, r.SessionEpoch = 1, 0
		full := kafkatest.Do[*kmsg.FetchResponse](c, 12, r)
		if full.SessionID == 0 || len(full.Topics[0].Partitions[0].RecordBatches) != 0 {
			t.Fatalf("full fetch: %+v", full)
		}
		if code := c.WriteMarker("txn", 1, false); code != 0 {
			t.Fatalf("abort: error %d", code)
		}
		next := kmsg.NewPtrFetchRequest()
		next.SessionID, next.SessionEpoch, next.IsolationLevel, next.MaxBytes = full.SessionID, 1, 1, 1<<20
		resp := kafkatest.Do[*kmsg.FetchResponse](c, 12, next)
		if len(resp.Topics) != 1 || resp.Topics[0].Partitions[0].LastStableOffset != 2 || len(resp.Topics[0].Partitions[0].AbortedTransactions) != 1 {
			t.Fatalf("after the abort: %+v", resp)
		}
	})
}

func TestWriteTxnMarkers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		c := b.Dial()
		c.AutoCreate("txn")
		for _, step := range []struct {
			name        string
			topic       string
			id          int64
			epoch       int16
			coordinator int32
			version     int8
			want        int16
		}{
			{"no transaction is open", "txn", 1, 3, 5, 0, 0},
			{"the same again", "txn", 1, 3, 5, 0, 0},
			{"older epoch", "txn", 1, 2, 5, 0, kerr.InvalidProducerEpoch.Code},
			{"older coordinator", "txn", 1, 3, 4, 0, kerr.TransactionCoordinatorFenced.Code},
			{"version 2, newer epoch", "txn", 1, 4, 5, 2, 0},
			{"version 2, repeated", "txn", 1, 4, 5, 2, 0},
			{"no producer", "txn", -1, 0, 5, 0, kerr.InvalidProducerEpoch.Code},
			{"no topic", "absent", 1, 9, 9, 0, kerr.UnknownTopicOrPartition.Code},
		} {
			for version := int16(0); version <= 2; version++ {
				if version < 2 && step.version >= 2 {
					continue
				}
				r := kafkatest.MarkerRequest(step.topic, step.id, step.epoch, step.coordinator, true)
				r.Markers[0].TransactionVersion = step.version
				resp := kafkatest.Do[*kmsg.WriteTxnMarkersResponse](c, version, r)
				if got := resp.Markers[0].Topics[0].Partitions[0].ErrorCode; got != step.want || resp.Markers[0].ProducerID != step.id {
					t.Errorf("%s, v%d: error %d, want %d", step.name, version, got, step.want)
				}
			}
		}
		inTransaction(b, "txn", 7, 0, "x")
		r := kafkatest.MarkerRequest("txn", 7, 0, 0, true)
		r.Markers[0].TransactionVersion = 2
		if got := kafkatest.Do[*kmsg.WriteTxnMarkersResponse](c, 2, r).Markers[0].Topics[0].Partitions[0].ErrorCode; got != kerr.InvalidProducerEpoch.Code {
			t.Errorf("version 2 with the open transaction's epoch: error %d", got)
		}
		if l := b.Topic("txn").Partition(0).Log; l.HighWatermark() != l.EndOffset() {
			t.Errorf("markers were answered at high watermark %d of %d", l.HighWatermark(), l.EndOffset())
		}
	})
}

func TestDescribeProducers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		c := b.Dial()
		c.AutoCreate("txn")
		c.Produce("txn", 0, kafkatest.ProducerBatch(t, batch.None, 5, 2, 0, kafkatest.NewRecord("k", "v", 1234), kafkatest.NewRecord("k", "v", 1235)))
		inTransaction(b, "txn", 6, 0, "hangs")
		ask := func(topic string, partition int32) kmsg.DescribeProducersResponseTopicPartition {
			t.Helper()
			r := kmsg.NewPtrDescribeProducersRequest()
			r.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: topic, Partitions: []int32{partition}}}
			return kafkatest.Do[*kmsg.DescribeProducersResponse](c, 0, r).Topics[0].Partitions[0]
		}
		got := ask("txn", 0).ActiveProducers
		if len(got) != 2 || got[0].ProducerID != 5 || got[0].ProducerEpoch != 2 || got[0].LastSequence != 1 || got[0].LastTimestamp != 1235 ||
			got[0].CoordinatorEpoch != -1 || got[0].CurrentTxnStartOffset != -1 {
			t.Errorf("idempotent producer: %+v", got)
		}
		if got[1].ProducerID != 6 || got[1].CurrentTxnStartOffset != 2 {
			t.Errorf("transaction that hangs: %+v", got[1])
		}
		if resp := askMarker(c, 6, 3); resp != 0 {
			t.Fatalf("ending it: error %d", resp)
		}
		if got := ask("txn", 0).ActiveProducers[1]; got.CurrentTxnStartOffset != -1 || got.CoordinatorEpoch != 3 || got.LastSequence != 0 {
			t.Errorf("after it was ended: %+v", got)
		}
		for topic, want := range map[string]int16{"absent": kerr.UnknownTopicOrPartition.Code, "a b": kerr.InvalidTopicException.Code} {
			if got := ask(topic, 0); got.ErrorCode != want || got.ErrorMessage == nil {
				t.Errorf("topic %q: %+v, want error %d", topic, got, want)
			}
		}
		if got := ask("txn", 9); got.ErrorCode != kerr.UnknownTopicOrPartition.Code {
			t.Errorf("unknown partition: %+v", got)
		}
	})
}

// askMarker aborts a producer's transaction as a coordinator of an epoch.
func askMarker(c *kafkatest.Client, id int64, coordinator int32) int16 {
	c.T.Helper()
	resp := kafkatest.Do[*kmsg.WriteTxnMarkersResponse](c, 1, kafkatest.MarkerRequest("txn", id, 0, coordinator, false))
	return resp.Markers[0].Topics[0].Partitions[0].ErrorCode
}
