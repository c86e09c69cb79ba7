package command_test

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/explain"
	"gregor/cmd/gregor/internal/command/txn"
	"gregor/internal/protocol"
)

func TestTxnAbortOpen(t *testing.T) {
	b := embedtest.StartBroker(t)
	b.CreateTopic("orders", 1)
	producer := b.Client(kgo.TransactionalID("payments"))
	clitest.Check(t, producer.BeginTransaction())
	clitest.Check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())

	txn := b.Command(txn.Command)
	txn.Previews("abort", "payments")
	txn.Fails("did you mean payments?", "abort", "payment")
	txn.Fails("give either", "abort")
	txn.Fails("no hanging transaction", "abort", "-t", "orders", "-p", "0", "--start-offset", "0")
	txn.Prints("[]\n", "list", "--hanging", "--format", "json")
	txn.Prints("payments Ongoing", "list")

	txn.Prints("orders-0\nAborted", "abort", "payments")
	txn.Prints("[]\n", "list", "--format", "json")
	txn.Prints("payments Empty", "list", "--all")
	txn.Fails("its state is Empty", "abort", "payments")
	checkAborted(t, b)
	if err := producer.EndTransaction(t.Context(), kgo.TryCommit); err == nil {
		t.Error("the producer could still commit")
	}
}

func TestTxnAbortHanging(t *testing.T) {
	b := embedtest.StartBroker(t, "transaction.partition.verification.enable=false")
	b.CreateTopic("orders", 1)
	produceWithoutCoordinator(t, b, 0)

	txn := b.Command(txn.Command)
	abort := []string{"abort", "-t", "orders", "-p", "0", "--start-offset", "0"}
	txn.Previews(abort...)
	txn.Prints("orders 0 0 77 0", "list", "--hanging")
	txn.Prints("Aborted", abort...)
	txn.Prints("[]\n", "list", "--hanging", "--format", "json")
	checkAborted(t, b)
}

// No coordinator knows how this transaction ended, so the user decides, with the command that explain prints.
func TestTxnCommitHanging(t *testing.T) {
	for _, epoch := range []int16{0, protocol.HighestEpoch} {
		t.Run(fmt.Sprint("epoch=", epoch), func(t *testing.T) { testCommitHanging(t, epoch) })
	}
}

func testCommitHanging(t *testing.T, epoch int16) {
	b := embedtest.StartBroker(t, "transaction.partition.verification.enable=false")
	b.CreateTopic("orders", 1)
	produceWithoutCoordinator(t, b, epoch)

	commit := []string{"commit", "--topic", "orders", "--partition", "0", "--start-offset", "0"}
	explained := strings.Join(strings.Fields(b.Command(explain.Command).Output("txn")), " ")
	for _, want := range []string{"may have been committed", "gregor cluster txn commit", strings.Join(commit[1:], " ")} {
		if !strings.Contains(explained, want) {
			t.Errorf("explain txn lacks %q: %s", want, explained)
		}
	}
	txn := b.Command(txn.Command)
	txn.Fails("give --topic", "commit")
	txn.Previews(commit...)
	txn.Prints("Committed", commit...)
	txn.Fails("no hanging transaction", commit...)
	consumer := b.Client(kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if records := consumer.PollFetches(t.Context()).Records(); len(records) != 1 || records[0].Offset != 0 {
		t.Errorf("got %v, want the record at offset 0", records)
	}
}

// checkAborted checks that a read_committed consumer skips the record at offset 0 and gets past its marker.
func checkAborted(t *testing.T, b *embedtest.Broker) {
	b.Produce(&kgo.Record{Topic: "orders"})
	consumer := b.Client(kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(100*time.Millisecond))
	if records := consumer.PollFetches(t.Context()).Records(); len(records) != 1 || records[0].Offset != 2 {
		t.Errorf("got %v, want only the record at offset 2", records)
	}
}

// produceWithoutCoordinator writes a transactional record of producer 77 to orders-0.
func produceWithoutCoordinator(t *testing.T, b *embedtest.Broker, epoch int16) {
	const transactional, lengthEnd, crcEnd = 0x10, 12, 21
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{
		Magic: 2, Attributes: transactional, ProducerID: 77, ProducerEpoch: epoch, FirstTimestamp: now, MaxTimestamp: now,
		NumRecords: 1, Records: (&kmsg.Record{Length: 6}).AppendTo(nil),
	}
	raw := batch.AppendTo(nil)
	batch.Length = int32(len(raw) - lengthEnd)
	batch.CRC = int32(crc32.Checksum(raw[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	req := kmsg.ProduceRequest{TransactionID: new("lost"), TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.AppendTo(nil)}}},
	}}
	resp, err := req.RequestWith(t.Context(), b.Client(kgo.MaxVersions(kversion.V3_0_0())))
	clitest.Check(t, err)
	clitest.Check(t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
}
