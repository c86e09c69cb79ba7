package integration_test

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/transfer"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
	"gregor/log/logdir"
)

// client is a cluster.Client that passes each request to a function.
type client struct {
	cluster.Client
	respond func(kmsg.Request) kmsg.Response
}

func (c client) Request(_ context.Context, _ int32, r kmsg.Request) (kmsg.Response, error) {
	return c.respond(r), nil
}

func partitions() []logdir.TopicPartition {
	return []logdir.TopicPartition{{Topic: brokertest.ReplicatedTopic}}
}

// startAhead starts a leader that has acknowledged one record which its followers lack.
func startAhead(t testing.TB) *brokertest.Replicated {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("acknowledged")
	return b
}

// prepareRemotely calls Prepare as another broker. during gets the request while b is handling it.
func prepareRemotely(b *brokertest.Replicated, during func(*brokertest.Exchange)) error {
	peers := client{respond: func(r kmsg.Request) kmsg.Response {
		call := b.Call(4, r)
		during(call)
		return call.Response()
	}}
	return transfer.Prepare(b.T.Context(), peers, replica.NewCatalog(), 0, partitions())
}

func TestRemoteLeaderRespondsOnceItsFollowersHaveCaughtUp(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := startAhead(t)
		brokertest.Must(t, prepareRemotely(b, func(call *brokertest.Exchange) {
			call.WantWaiting("no follower has the record")
			records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "later", kafkatest.NowMillis()))
			later := b.Call(9, kafkatest.ProduceRequest(brokertest.ReplicatedTopic, 0, 1, records))
			b.Claim(1, 1)
			call.WantWaiting("one follower lacks the record")
			b.Commit(1) // the later write does not extend the wait
			later.WantWaiting("acks=1 during a transfer")
		}))
	})
}

func TestRemoteLeaderReportsFollowersThatStayBehind(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		err := prepareRemotely(startAhead(t), func(call *brokertest.Exchange) { call.Expire() })
		if !errors.Is(err, transfer.ErrBehind) {
			t.Errorf("got %v, want ErrBehind", err)
		}
	})
}

func TestWaitEndsWithTheLeadership(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := startAhead(t)
		brokertest.Must(t, prepareRemotely(b, func(call *brokertest.Exchange) {
			call.WantWaiting("no follower has the record")
			b.Elect(1, 2, 1, 2)
		}))
	})
}

func TestOrdinaryRequestBeginsNoTransfer(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := startAhead(t)
		asKafka := client{respond: func(r kmsg.Request) kmsg.Response { return b.Call(3, r).Response() }} // v3 has no tags
		brokertest.Must(t, transfer.Prepare(t.Context(), asKafka, replica.NewCatalog(), 0, partitions()))
		if !b.Partition().Acknowledge(0) {
			t.Error("acks=1 is held back")
		}
	})
}

func TestLocalLeader(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := startAhead(t)
		prepare := func(ctx context.Context) error {
			return transfer.Prepare(ctx, nil, brokertest.Part[*replica.Catalog](b.Broker), 0, partitions())
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if err := prepare(ended); !errors.Is(err, transfer.ErrBehind) {
			t.Errorf("with followers that are behind: got %v, want ErrBehind", err)
		}
		b.Commit(1)
		brokertest.Must(t, prepare(ended))
	})
}

func TestLeaderWithoutFollowersInSyncDoesNotWait(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartReplicated(t, broker.Config{}, "min.insync.replicas", "2")
		b.Write("acknowledged")
		b.Elect(0, 2, 0)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		brokertest.Must(t, transfer.PrepareLocal(ended, []*replica.Partition{b.Partition()}))
	})
}

// The controller ends a reassignment as soon as it has stored the larger ISR, which may be before the leader hears that.
func TestLeaderWaitsForAFollowerThatIsJoining(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		for _, minISR := range []string{"1", "2"} {
			b := brokertest.StartReplicated(t, broker.Config{}, "min.insync.replicas", minISR)
			b.Elect(0, 2, 0)
			b.Claim(0, 1)
			b.Write("acknowledged")
			ended, cancel := context.WithCancel(t.Context())
			cancel()
			if err := transfer.PrepareLocal(ended, []*replica.Partition{b.Partition()}); !errors.Is(err, transfer.ErrBehind) {
				t.Errorf("min.insync.replicas=%s: got %v, want ErrBehind", minISR, err)
			}
		}
	})
}
