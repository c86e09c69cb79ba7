package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// successorEpoch is the epoch of a coordinator whose election the brokers have not heard of.
const successorEpoch = 3

// commitAsSuccessor writes the marker of that coordinator.
func commitAsSuccessor(t testing.TB, b *brokertest.Broker, p *kafkatest.TxnClient, topic string, partition int32) {
	t.Helper()
	r := kafkatest.MarkerRequest(topic, p.Producer.ID, p.Producer.Epoch, successorEpoch, true)
	r.Markers[0].Topics[0].Partitions = []int32{partition}
	resp := kafkatest.Do[*kmsg.WriteTxnMarkersResponse](b.Dial(), 1, r)
	if code := resp.Markers[0].Topics[0].Partitions[0].ErrorCode; code != 0 {
		t.Fatalf("marker: error %d", code)
	}
}

func TestStaleCoordinatorAdmitsNothingAfterTheMarker(t *testing.T) {
	for _, where := range []string{"local", "remote"} {
		brokertest.Subtest(t, where, func(t testing.TB) {
			var stale, leader *brokertest.Broker
			if where == "remote" {
				stale, leader, _ = apart(t)
			} else {
				stale, _ = brokertest.StartTxns(t, t.TempDir())
				leader = stale
				leader.Dial().AutoCreate("out")
			}
			p := stale.Dial().InitTxn("t", false)
			if add, offsets := p.AddPartitions("out", 0), p.AddOffsets("g"); add != 0 || offsets != 0 {
				t.Fatalf("add: errors %d and %d", add, offsets)
			}
			p.Client = leader.Dial()
			if write, offset := p.Write(9, "out", 0, "a"), p.CommitTxnOffset(3, "g", "out", 1); write != 0 || offset != 0 {
				t.Fatalf("writes in time: errors %d and %d", write, offset)
			}
			groups := int32(coordinator.PartitionForKey("g", len(leader.Topic(replica.OffsetsTopic).Partitions())))
			commitAsSuccessor(t, leader, p, "out", 0)
			commitAsSuccessor(t, leader, p, replica.OffsetsTopic, groups)

			p.Producer.Sequence++
			if got := p.Write(9, "out", 0, "late"); got != kerr.NotEnoughReplicas.Code {
				t.Errorf("late write: error %d, want one that clients retry", got)
			}
			if got := p.CommitTxnOffset(3, "g", "out", 2); !kerr.IsRetriable(kerr.ErrorForCode(got)) {
				t.Errorf("late offset commit: error %d, want one that clients retry", got)
			}
			for topic, n := range map[string]int32{"out": 0, replica.OffsetsTopic: groups} {
				if leader.Topic(topic).Partition(n).Log.HasOpenTxn(p.Producer.ID, p.Producer.Epoch) {
					t.Errorf("a transaction hangs in %s", topic)
				}
			}

			// The verdict of a coordinator that is as new as the marker counts.
			state := int32(coordinator.PartitionForKey("t", len(stale.Topic(replica.TransactionsTopic).Partitions())))
			stale.SetLeader(replica.TransactionsTopic, state, stale.NodeID(), successorEpoch)
			if leader != stale {
				leader.SetLeader(replica.TransactionsTopic, state, stale.NodeID(), successorEpoch)
			}
			if got := p.Write(9, "out", 0, "next"); got != 0 {
				t.Errorf("write under the new epoch: error %d", got)
			}
		})
	}
}

// With transaction version 1, a replaced coordinator takes the end of a later transaction for a repetition. It cannot
// commit a write, so it must make one before it answers.
func TestRepeatedEndWaitsForTheFollowers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartReplicated(t, broker.Config{}, "transaction.state.log.num.partitions", "1")
		c := b.Dial()
		c.FindTxnCoordinator("t")
		c.AutoCreate("out")
		p := c.InitTxn("t", false)
		kafkatest.WantCode(t, "add", p.AddPartitions("out", 0), nil)
		kafkatest.WantCode(t, "commit", p.End(true), nil)
		kafkatest.WantCode(t, "repeated commit", p.End(true), nil)

		wantRetryWhenReplaced(t, b, func() int16 { return p.End(true) })
	})
}

// It also takes an addition to the next transaction for a repetition. The records of that one would then come before
// the successor's marker, and get the outcome of the earlier transaction.
func TestRepeatedAdditionWaitsForTheFollowers(t *testing.T) {
	for name, add := range map[string]func(*kafkatest.TxnClient) int16{
		"partitions": func(p *kafkatest.TxnClient) int16 { return p.AddPartitions("out", 0) },
		"offsets":    func(p *kafkatest.TxnClient) int16 { return p.AddOffsets("g") },
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			b := brokertest.StartReplicated(t, broker.Config{}, "transaction.state.log.num.partitions", "1")
			c := b.Dial()
			c.FindTxnCoordinator("t")
			c.AutoCreate("out")
			p := c.InitTxn("t", false)
			kafkatest.WantCode(t, "add", add(p), nil)
			kafkatest.WantCode(t, "repeated add", add(p), nil)

			wantRetryWhenReplaced(t, b, func() int16 { return add(p) })
		})
	}
}

func TestASingleBrokerStoresNoRepeatedAddition(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, _ := brokertest.StartTxns(t, t.TempDir())
		p := b.Dial().InitTxn("t", false)
		kafkatest.WantCode(t, "add", p.AddOffsets("g"), nil)
		state := b.Topic(replica.TransactionsTopic)
		stored := state.Partition(int32(coordinator.PartitionForKey("t", len(state.Partitions())))).Log
		end := stored.EndOffset()
		kafkatest.WantCode(t, "repeated add", p.AddOffsets("g"), nil)
		if stored.EndOffset() != end {
			t.Error("the repetition was stored")
		}
	})
}

// The producer has gone on with the successor, so its requests contradict the state of the replaced coordinator.
func TestReplacedCoordinatorFencesNobody(t *testing.T) {
	for name, c := range map[string]struct {
		epochsAhead int16
		request     func(*kafkatest.TxnClient) int16
		refusal     *kerr.Error
	}{
		"commit of an unknown transaction": {
			request: func(p *kafkatest.TxnClient) int16 { return p.End(true) }, refusal: kerr.InvalidTxnState,
		},
		"commit with a later epoch": {
			epochsAhead: 1,
			request:     func(p *kafkatest.TxnClient) int16 { return p.End(true) }, refusal: kerr.ProducerFenced,
		},
		"addition with a later epoch": {
			epochsAhead: 1,
			request:     func(p *kafkatest.TxnClient) int16 { return p.AddPartitions("out", 0) }, refusal: kerr.ProducerFenced,
		},
		"write with a later epoch": {
			epochsAhead: 1,
			request:     func(p *kafkatest.TxnClient) int16 { return p.Write(12, "out", 0, "a") },
			refusal:     kerr.InvalidProducerEpoch,
		},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			b := brokertest.StartReplicated(t, broker.Config{}, "transaction.state.log.num.partitions", "1")
			client := b.Dial()
			client.FindTxnCoordinator("t")
			client.AutoCreate("out")
			p := client.InitTxn("t", true)
			p.Producer.Epoch += c.epochsAhead
			kafkatest.WantCode(t, "at a coordinator that still leads", c.request(p), c.refusal)
			wantRetryWhenReplaced(t, b, func() int16 { return c.request(p) })
		})
	}
}

// wantRetryWhenReplaced sends a request to a coordinator that can commit nothing, and then hears of its successor.
func wantRetryWhenReplaced(t testing.TB, b *brokertest.Replicated, request func() int16) {
	t.Helper()
	state := b.Topic(replica.TransactionsTopic)
	elect := func(leader, epoch int32) {
		all := []int32{0, 1, 2}
		part := controller.Partition{Replicas: all, ISR: all, Leader: leader, LeaderEpoch: epoch, Version: epoch}
		b.Apply(replica.Update{
			Name: state.Name, ID: state.ID, Lead: true, Partitions: map[int32]replica.PartitionUpdate{0: {Partition: part}},
		})
	}
	elect(b.NodeID(), 1) // with followers that never fetch
	stored := state.Partition(0).Log
	end, result := stored.EndOffset(), make(chan int16, 1)
	go func() { result <- request() }()
	waittest.For(t, func() bool { return stored.EndOffset() > end || len(result) > 0 })
	elect(1, 2)
	if got := <-result; !kerr.IsRetriable(kerr.ErrorForCode(got)) {
		t.Errorf("at a replaced coordinator: error %d, want one that clients retry", got)
	}
}
