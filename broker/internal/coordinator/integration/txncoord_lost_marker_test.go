package integration_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// lossyCluster has its coordinators on broker 0, and topic out on brokers 1 and 2.
type lossyCluster struct {
	*brokertest.Cluster
	t testing.TB
}

func startLossy(t testing.TB) lossyCluster {
	c := brokertest.NewCluster(t, 3, "transaction.state.log.min.isr", "1").OnZooKeeper().StartAll()
	c.CreateTopic(replica.TransactionsTopic, []int32{0}, "cleanup.policy", "compact")
	c.CreateTopic(replica.OffsetsTopic, []int32{0}, "cleanup.policy", "compact")
	c.CreateTopic("out", []int32{1, 2}, "min.insync.replicas", "1")
	c.CreateTopic("other", []int32{0})
	c.WaitForISR("out", 0, 1, 2)
	return lossyCluster{c, t}
}

// stopFollower begins the part of the log that will be lost.
func (c lossyCluster) stopFollower() {
	c.Brokers[2].Kill()
	c.WaitForISR("out", 0, 1)
}

// loseEnd replaces the leader with the follower.
func (c lossyCluster) loseEnd() {
	c.Brokers[1].Kill()
	c.Start(2)
	elect := kmsg.NewPtrElectLeadersRequest()
	elect.ElectionType, elect.Topics = 1, []kmsg.ElectLeadersRequestTopic{{Topic: "out", Partitions: []int32{0}}}
	waittest.Until(c.t, func() error {
		kafkatest.Do[*kmsg.ElectLeadersResponse](c.Controller().Dial(), 2, elect)
		return c.Brokers[2].Partition("out", 0).CheckLeader()
	})
}

// restartCoordinator makes the coordinator forget what is not in its log.
func (c lossyCluster) restartCoordinator() {
	c.Brokers[0].Stop()
	c.Start(0)
}

// write adds a record to the producer's transaction, and retries as a client would.
func (c lossyCluster) write(p *kafkatest.TxnClient, topic string) {
	c.t.Helper()
	version := int16(12)
	if !p.Version2 {
		version = 9
		kafkatest.WantCode(c.t, "add", p.AddPartitions(topic, 0), nil)
	}
	sender := *p
	sender.Client = c.Leader(topic, 0).Dial()
	waittest.Until(c.t, func() error { return kerr.ErrorForCode(sender.Write(version, topic, 0, "a")) })
}

// end ends the producer's transaction, and waits for its markers.
func (c lossyCluster) end(p *kafkatest.TxnClient, commit bool) {
	c.t.Helper()
	kafkatest.WantCode(c.t, "end", p.End(commit), nil)
	waittest.For(c.t, func() bool { return !isEnding(p.Client) })
}

// wantOutcomes waits until no transaction is open in out, and compares the outcomes of those that begin at the offsets.
func (c lossyCluster) wantOutcomes(committed map[int64]bool) {
	c.t.Helper()
	leader := c.Leader("out", 0)
	stored := leader.Partition("out", 0).Log
	waittest.Until(c.t, func() error { return waittest.Equal(stored.LastStable(), stored.EndOffset()) })
	for first, want := range committed {
		r := kafkatest.FetchRequest("out", 0, first, 0)
		r.IsolationLevel = 1
		got := kafkatest.Do[*kmsg.FetchResponse](leader.Dial(), 12, r).Topics[0].Partitions[0]
		begins := func(a kmsg.FetchResponseTopicPartitionAbortedTransaction) bool { return a.FirstOffset == first }
		if got.ErrorCode != 0 || slices.ContainsFunc(got.AbortedTransactions, begins) == want {
			c.t.Errorf("offset %d: error %d, aborted %+v; want committed=%v",
				first, got.ErrorCode, got.AbortedTransactions, want)
		}
	}
}

// withLostMarker runs a test for each version and outcome of a transaction at offset 0. Only the leader has its marker.
func withLostMarker(t *testing.T, test func(c lossyCluster, p *kafkatest.TxnClient, commit bool)) {
	for _, version := range []int{1, 2} {
		for _, commit := range []bool{true, false} {
			brokertest.Subtest(t, fmt.Sprintf("version=%d_commit=%v", version, commit), func(t testing.TB) {
				c := startLossy(t)
				p := c.Brokers[0].Dial().InitTxn("t", version == 2)
				c.write(p, "out")
				c.stopFollower()
				c.end(p, commit)
				test(c, p, commit)
			})
		}
	}
}

func TestLostMarkerIsWrittenAgain(t *testing.T) {
	withLostMarker(t, func(c lossyCluster, _ *kafkatest.TxnClient, commit bool) {
		c.loseEnd()
		c.wantOutcomes(map[int64]bool{0: commit})
	})
}

func TestLostMarkerOutlastsLaterTransactionsAndTheCoordinator(t *testing.T) {
	withLostMarker(t, func(c lossyCluster, p *kafkatest.TxnClient, commit bool) {
		if !p.Version2 {
			p = p.InitTxn("t", false)
		}
		c.write(p, "out")
		c.end(p, !commit)
		c.restartCoordinator()
		c.loseEnd()
		c.wantOutcomes(map[int64]bool{0: commit})
	})
}

func TestNextTransactionDoesNotAdoptOneWithALostMarker(t *testing.T) {
	withLostMarker(t, func(c lossyCluster, p *kafkatest.TxnClient, commit bool) {
		if !p.Version2 {
			p = p.InitTxn("t", false)
		}
		c.loseEnd()
		c.write(p, "out")
		next := c.Brokers[2].Partition("out", 0).Log.EndOffset() - 1
		c.end(p, !commit)
		c.wantOutcomes(map[int64]bool{0: commit, next: !commit})
	})
}

// The next marker is already waiting for a leader when the follower is elected.
func TestNextMarkerDoesNotEndATransactionWithALostMarker(t *testing.T) {
	withLostMarker(t, func(c lossyCluster, p *kafkatest.TxnClient, commit bool) {
		if !p.Version2 {
			p = p.InitTxn("t", false)
		}
		c.write(p, "out")
		c.Brokers[1].Kill()
		kafkatest.WantCode(c.t, "end", p.End(!commit), nil)
		c.loseEnd()
		waittest.For(c.t, func() bool { return !isEnding(p.Client) })
		c.wantOutcomes(map[int64]bool{0: commit})
	})
}

// A new leader holds the marker of a later epoch until it has asked the coordinator, which takes a few retries.
func TestMarkerThatFollowsAMovedPartitionLogsNoWarning(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossy(t)
		var logged kafkatest.LogBuffer
		c.Configs[0].Logger = slog.New(slog.NewTextHandler(&logged, nil))
		c.restartCoordinator()
		supervisor := brokertest.Part[*jobs.Supervisor](c.Brokers[0])
		defer supervisor.Job(jobs.Spec{Symptom: "other work is slow"}).Begin()()
		p := c.Brokers[0].Dial().InitTxn("t", false)
		c.write(p, "out")

		move := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		move.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
			Topic: "out", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{2}}},
		}}
		kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](c.Controller().Dial(), 0, move)
		waittest.Until(t, func() error { return c.Brokers[2].Partition("out", 0).CheckLeader() })
		time.AfterFunc(50*time.Millisecond, supervisor.Tick) // the timer of the other work, between two retries
		p.InitTxn("t", false)
		c.wantOutcomes(map[int64]bool{0: false})
		if got := logged.String(); strings.Contains(got, "markers cannot be written") {
			t.Errorf("the coordinator has logged:\n%s", got)
		}
	})
}

// withRunningProducer runs a test for each outcome of a transaction of version 1 at offset 2. Only the leader has its
// marker. The transaction before it, at offset 0, has the same epoch and the other outcome.
func withRunningProducer(t *testing.T, test func(c lossyCluster, p *kafkatest.TxnClient, commit bool)) {
	for _, commit := range []bool{true, false} {
		brokertest.Subtest(t, fmt.Sprintf("commit=%v", commit), func(t testing.TB) {
			c := startLossy(t)
			p := c.Brokers[0].Dial().InitTxn("t", false)
			c.writeNext(p)
			c.end(p, !commit)
			c.writeNext(p)
			c.stopFollower()
			c.end(p, commit)
			test(c, p, commit)
		})
	}
}

// writeNext writes to out, and advances the producer's sequence.
func (c lossyCluster) writeNext(p *kafkatest.TxnClient) {
	c.t.Helper()
	c.write(p, "out")
	p.Producer.Sequence++
}

func TestMarkerOfTheSameEpochDoesNotEndATransactionWithALostMarker(t *testing.T) {
	withRunningProducer(t, func(c lossyCluster, p *kafkatest.TxnClient, commit bool) {
		for _, outcome := range []bool{commit, !commit} {
			c.writeNext(p)
			c.end(p, outcome)
		}
		c.writeNext(p)
		c.Brokers[1].Kill()
		kafkatest.WantCode(c.t, "end", p.End(!commit), nil)
		c.loseEnd()
		waittest.For(c.t, func() bool { return !isEnding(p.Client) })
		c.wantOutcomes(map[int64]bool{0: !commit, 2: commit})
	})
}

func TestWriteOfTheSameEpochDoesNotAdoptATransactionWithALostMarker(t *testing.T) {
	withRunningProducer(t, func(c lossyCluster, p *kafkatest.TxnClient, commit bool) {
		kafkatest.WantCode(c.t, "add", p.AddPartitions("out", 0), nil)
		c.loseEnd()
		c.writeNext(p)
		next := c.Brokers[2].Partition("out", 0).Log.EndOffset() - 1
		c.end(p, !commit)
		c.wantOutcomes(map[int64]bool{2: commit, next: !commit})
	})
}

func TestUnreadableGapDoesNotHideALostMarker(t *testing.T) {
	withRunningProducer(t, func(c lossyCluster, p *kafkatest.TxnClient, commit bool) {
		kafkatest.WantCode(c.t, "add", p.AddPartitions("out", 0), nil)
		disk := faultfs.New(vfs.OS())
		c.Configs[2].FS = disk
		heal := disk.Add(faultfs.Rule{Kind: faultfs.Read, Path: "out-0/00000000000000000003.log", Err: syscall.EIO})
		c.loseEnd()
		sender := *p
		sender.Client = c.Brokers[2].Dial()
		kafkatest.WantCode(c.t, "the write", sender.Write(9, "out", 0, "a"), kerr.NotEnoughReplicas)
		open := c.Brokers[2].Partition("out", 0).Log.OpenTransactions()[0]
		req := kafkatest.MarkerRequest("out", open.ProducerID, open.Epoch, open.CoordinatorEpoch, !commit)
		resp := kafkatest.Do[*kmsg.WriteTxnMarkersResponse](sender.Client, 1, req)
		kafkatest.WantCode(c.t, "the marker", resp.Markers[0].Topics[0].Partitions[0].ErrorCode, kerr.NotEnoughReplicas)

		heal()
		c.writeNext(p)
		next := c.Brokers[2].Partition("out", 0).Log.EndOffset() - 1
		c.end(p, !commit)
		c.wantOutcomes(map[int64]bool{2: commit, next: !commit})
	})
}

func TestRunningTransactionKeepsItsRecordsAfterALostEnd(t *testing.T) {
	for _, commit := range []bool{true, false} {
		brokertest.Subtest(t, fmt.Sprintf("commit=%v", commit), func(t testing.TB) {
			c := startLossy(t)
			p := c.Brokers[0].Dial().InitTxn("t", false)
			c.writeNext(p)
			c.end(p, !commit)
			c.writeNext(p)
			c.stopFollower()
			c.loseEnd()
			c.writeNext(p)
			if open := c.Brokers[2].Partition("out", 0).Log.OpenTransactions(); open[0].TxnFirstOffset != 2 {
				t.Errorf("the open transactions are %+v, want the one at offset 2", open)
			}
			c.end(p, commit)
			c.wantOutcomes(map[int64]bool{0: !commit, 2: commit})
		})
	}
}

// All three transactions are in one question, so the end of the last shows that the others have been judged.
func TestLostMarkerIsNotGuessed(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossy(t)
		client := c.Brokers[0].Dial()
		mixed, running := client.InitTxn("mixed", false), client.InitTxn("running", false)
		known := client.InitTxn("known", false)
		c.write(running, "other")
		c.end(running, true)
		for _, p := range []*kafkatest.TxnClient{mixed, running, known} {
			c.write(p, "out")
		}
		c.stopFollower()
		c.end(known, true)
		c.end(mixed, false)
		c.write(mixed, "other")
		c.end(mixed, true)
		c.restartCoordinator()
		c.loseEnd()

		stored := c.Brokers[2].Partition("out", 0).Log
		waittest.For(t, func() bool { return !stored.HasOpenTxn(known.Producer.ID, known.Producer.Epoch) })
		if open := stored.OpenTransactions(); len(open) != 2 {
			t.Errorf("the open transactions are %+v, want those at offsets 0 and 1", open)
		}
	})
}

// Compaction has removed the beginning of one epoch, which may have had a transaction that was aborted.
func TestLostMarkerIsNotGuessedFromPartOfAnEpoch(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, _ := brokertest.StartTxns(t, dir, lastEpochSettings()...)
		for i, id := range []string{"part", "whole"} {
			p := leaveOpen(b, "out", batch.Producer{ID: int64(5000 + i)})
			states := []kmsg.TransactionState{kmsg.TransactionStateOngoing, kmsg.TransactionStateCompleteCommit}
			if id == "whole" {
				states = slices.Insert(states, 0, kmsg.TransactionStateEmpty)
			}
			for _, state := range states {
				v := kmsg.NewTxnMetadataValue()
				v.ProducerID, v.State, v.LastUpdateTimestamp = p.Producer.ID, state, kafkatest.NowMillis()
				storeState(b, id, v.AppendTo(nil))
			}
		}
		b.Stop()
		b, _ = brokertest.StartTxns(t, dir, lastEpochSettings()...)

		for _, topic := range []string{"out", replica.OffsetsTopic} {
			stored := b.Partition(topic, 0).Log
			waittest.For(t, func() bool { return !stored.HasOpenTxn(5001, 0) })
			if !stored.HasOpenTxn(5000, 0) {
				t.Errorf("%s: the transaction of producer 5000 has been ended", topic)
			}
		}
	})
}

func (c lossyCluster) client(options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.SeedBrokers(c.Brokers[0].Addr()), kgo.MetadataMinAge(50*time.Millisecond))
	return brokertest.NewClient(c.t, options...)
}

// wantValues reads out as a read_committed consumer, up to the last wanted value.
func (c lossyCluster) wantValues(want ...string) {
	c.t.Helper()
	consumer := c.client(kgo.ConsumeTopics("out"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	var got []string
	for !slices.Contains(got, want[len(want)-1]) && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("read %s, want %s", strings.Join(got, " "), strings.Join(want, " "))
	}
}

func produceValue(t testing.TB, client *kgo.Client, value string) error {
	return client.ProduceSync(t.Context(), &kgo.Record{Topic: "out", Value: []byte(value)}).FirstErr()
}

func TestIdempotentProducerContinuesAfterLostBatches(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossy(t)
		client := c.client()
		brokertest.Must(t, produceValue(t, client, "kept"))
		c.stopFollower()
		brokertest.Must(t, produceValue(t, client, "lost1"), produceValue(t, client, "lost2"))
		c.loseEnd()
		brokertest.Must(t, produceValue(t, client, "new1"), produceValue(t, client, "new2"))
		c.wantValues("kept", "new1", "new2")
	})
}

func TestTransactionalProducerContinuesAfterLostBatches(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossy(t)
		client, ctx := c.client(kgo.TransactionalID("t")), t.Context()
		brokertest.Must(t, client.BeginTransaction(), produceValue(t, client, "kept"))
		c.stopFollower()
		brokertest.Must(t, client.EndTransaction(ctx, kgo.TryCommit))
		brokertest.Must(t, client.BeginTransaction(), produceValue(t, client, "lost"))
		brokertest.Must(t, client.EndTransaction(ctx, kgo.TryCommit))
		coordinator := c.Brokers[0].Dial()
		waittest.For(t, func() bool { return !isEnding(coordinator) })
		c.loseEnd()
		c.wantOutcomes(map[int64]bool{0: true})

		// On ZooKeeper the client keeps its epoch between transactions, so it notices the lost batch.
		brokertest.Must(t, client.BeginTransaction())
		if err := produceValue(t, client, "rejected"); !errors.Is(err, kerr.OutOfOrderSequenceNumber) {
			t.Fatalf("the write after a lost batch: %v, want OUT_OF_ORDER_SEQUENCE_NUMBER", err)
		}
		client.Close() // the error is fatal to this client
		client = c.client(kgo.TransactionalID("t"))
		brokertest.Must(t, client.BeginTransaction(), produceValue(t, client, "new"))
		brokertest.Must(t, client.EndTransaction(ctx, kgo.TryCommit))
		c.wantValues("kept", "new")
	})
}
