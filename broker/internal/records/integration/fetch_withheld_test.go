package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/limits/quota"
	"gregor/log/batch"
)

func TestClosedPartitionLeavesTheOthersReadable(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.CreateTopic(jobTopic, 2, "gregor.read.enabled", "1")
	kafkatest.WantCode(t, "producing while only reading is closed", c.Produce(jobTopic, 0, oneRecord(t, "a")).ErrorCode, nil)
	c.Produce(jobTopic, 1, oneRecord(t, "b"))

	for _, version := range []int16{4, 11, 12} {
		both := b.Call(version, fetchJobs(time.Hour, 0, 0)).Response()
		wantFetched(t, both, "0: 0:b")
		if end := both.(*kmsg.FetchResponse).Topics[0].Partitions[0].HighWatermark; end != 1 {
			t.Errorf("version %d: the closed partition ends at %d, which a client takes for the end", version, end)
		}
		alone := fetchJobs(time.Millisecond, 0)
		alone.MinBytes = 0
		call := b.Call(version, alone).WantWaiting("with the error, which KafkaJS would answer with a rebalance")
		wantFetched(t, call.Expire().Response(), "6:")
	}

	alone := b.Call(11, fetchJobs(time.Hour, 0)).WantWaiting("while it is closed")
	both := b.Call(11, fetchJobs(time.Hour, 0, 1)).WantWaiting("while it is closed")
	c.SetTopicConfig(jobTopic, "gregor.read.enabled", "true")
	wantFetched(t, alone.Response(), "0:a")
	wantFetched(t, both.Response(), "0:a 0:")
}

func TestNewLeaderReportsNoEndUntilItIsSure(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.ElectAll(2, 0, 1, 0, 1, 2)
	b.Write("a", "b")
	b.Commit(1)
	b.ElectAll(2, 1, 2, 0, 1, 2) // this leader may have acknowledged b
	b.ElectAll(2, 0, 3, 0, 1, 2)

	wantRecords(t, fetched(b.Call(11, consumerFetch(b, 0))), "a", 1)
	kafkatest.WantCode(t, "alone", fetched(b.Call(11, consumerFetch(b, 1))).ErrorCode, kerr.NotLeaderForPartition)
	both := consumerFetch(b, 1)
	other := *requested(both)
	other.Partition, other.FetchOffset = 1, 0
	both.Topics[0].Partitions = append(both.Topics[0].Partitions, other)
	wantRecords(t, fetched(b.Call(11, both)), "", -1)

	call := b.Call(11, waiting(consumerFetch(b, 1))).WantWaiting("for the followers")
	b.Commit(2)
	wantRecords(t, fetched(call), "b", 2)
	wantRecords(t, fetched(b.Call(11, consumerFetch(b, 2))), "", 2)
}

func TestQuotaNeverHidesAPartitionForGood(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.CreateTopic(jobTopic, 1)
	large := strings.Repeat("x", 5000)
	c.Produce(jobTopic, 0, oneRecord(t, large))
	c.SetQuota(quota.Default, quota.Consume, 10)

	first := b.Call(12, fetchJobs(0, 0))
	wantFetched(t, first.Response(), "0:"+large)
	if first.Mute() < time.Minute {
		t.Errorf("a batch of 500 times the quota mutes the client for %v", first.Mute())
	}
	second := b.Call(12, fetchJobs(0, 0))
	if r := second.Response().(*kmsg.FetchResponse); len(r.Topics) != 0 || second.Mute() == 0 {
		t.Errorf("a client that ignores the throttle time gets %d topics, and is muted for %v", len(r.Topics), second.Mute())
	}
	if r := b.Call(0, fetchJobs(0, 0)).Response().(*kmsg.FetchResponse); len(r.Topics) != 1 {
		t.Error("version 0 has no throttle time, but gets no partitions")
	}
}

// KafkaJS does not sort the aborted transactions, and looks at only the next one for each record.
func TestAbortedTransactionsAreInTheOrderOfTheRecords(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	c.CreateTopic(jobTopic, 1)
	producers := map[byte]*kafkatest.TxnClient{}
	// A small letter writes a record, and a capital one aborts its transaction.
	const script = "abccbaCdBabDAcBC"
	for _, step := range []byte(script) {
		id := step | ' '
		if producers[id] == nil {
			c.FindTxnCoordinator(string(id))
			producers[id] = c.InitTxn(string(id), true)
		}
		code := kafkatest.Retry(t, func() int16 {
			if step != id {
				return producers[id].End(false)
			}
			return producers[id].Write(12, jobTopic, 0, "aborted")
		})
		kafkatest.WantCode(t, "step "+string(step), code, nil)
	}
	fetch := func(offset int64, wait time.Duration) kmsg.FetchResponseTopicPartition {
		r := fetchJobs(wait, offset)
		r.IsolationLevel = 1
		return kafkatest.Do[*kmsg.FetchResponse](c, 11, r).Topics[0].Partitions[0]
	}
	fetch(int64(len(script)-1), time.Hour) // waits for the last marker
	for offset := range int64(len(script)) {
		got := fetch(offset, 0)
		rest, aborted := got.AbortedTransactions, map[int64]bool{}
		for records := got.RecordBatches; len(records) > 0; {
			h, err := batch.ReadHeader(records)
			brokertest.Must(t, err)
			size, err := batch.EntrySize(records)
			brokertest.Must(t, err)
			records = records[size:]
			if len(rest) > 0 && h.BaseOffset >= rest[0].FirstOffset {
				aborted[rest[0].ProducerID], rest = true, rest[1:]
			}
			if !aborted[h.ProducerID] {
				t.Errorf("from offset %d, offset %d is not known to be aborted: %+v", offset, h.BaseOffset, got.AbortedTransactions)
			}
			aborted[h.ProducerID] = !h.Control()
		}
	}
}
