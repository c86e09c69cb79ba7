package integration_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// tappedClient counts what is asked, and may hold or fail it.
type tappedClient struct {
	cluster.Client
	asked atomic.Int32
	first atomic.Pointer[func() error] // nil: nothing
}

// do has f called before each question, which its error fails.
func (a *tappedClient) do(f func() error) { a.first.Store(&f) }

func (a *tappedClient) Request(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
	a.asked.Add(1)
	if first := a.first.Load(); first != nil {
		if err := (*first)(); err != nil {
			return nil, err
		}
	}
	return a.Client.Request(ctx, id, req)
}

// apart has transactions coordinated by one broker, and topic "out" and all groups led by the other.
func apart(t testing.TB) (here, there *brokertest.Broker, tap *tappedClient) {
	t.Helper()
	here, there, tap = twoBrokers(t)
	for _, b := range []*brokertest.Broker{here, there} {
		c := b.Dial()
		c.FindTxnCoordinator("t")
		c.AutoCreate("out")
	}
	here.AddPeer(there, here.NodeID())
	there.AddPeer(here, here.NodeID())
	here.SetLeader("out", 0, brokertest.Neighbour, 0)
	for n := range int32(4) {
		here.SetLeader(replica.OffsetsTopic, n, brokertest.Neighbour, 0)
		there.SetLeader(replica.TransactionsTopic, n, here.NodeID(), 0)
	}
	return here, there, tap
}

// TestVerifiedElsewhere: a broker that does not coordinate a transaction asks about its first batch in a partition, and
// about no others.
func TestVerifiedElsewhere(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there, tap := apart(t)
		p := here.Dial().InitTxn("t", false)
		q := *p
		q.Client = there.Dial()
		if got := q.Write(9, "out", 0, "early"); got != kerr.InvalidTxnState.Code {
			t.Errorf("write to a partition that is not in the transaction: error %d", got)
		}
		if got := q.Write(11, "out", 0, "early"); got != kerr.TransactionAbortable.Code {
			t.Errorf("v11 write to a partition that is not in the transaction: error %d", got)
		}
		if got := q.CommitTxnOffset(3, "g", "out", 1); got != kerr.InvalidTxnState.Code {
			t.Errorf("offset commit without its partition: error %d", got)
		}
		for round := range int64(3) {
			if got := p.AddPartitions("out", 0); got != 0 {
				t.Fatalf("add: error %d", got)
			}
			before := tap.asked.Load()
			for range 3 {
				if got := q.Write(9, "out", 0, "a"); got != 0 {
					t.Fatalf("write: error %d", got)
				}
				q.Producer.Sequence++
			}
			if got := tap.asked.Load() - before; got != 1 {
				t.Errorf("round %d: %d questions for three batches", round, got)
			}
			if got := p.AddOffsets("g"); got != 0 {
				t.Fatalf("add offsets: error %d", got)
			}
			if got := q.CommitTxnOffset(3, "g", "out", round+1); got != 0 {
				t.Fatalf("offset commit: error %d", got)
			}
			if got := p.End(round != 1); got != 0 {
				t.Fatalf("end: error %d", got)
			}
			waittest.Until(t, func() error { return waittest.Equal(there.LastStable("out", 0), 4*(round+1)) })
			want := round + 1
			if round == 1 {
				want = 1 // aborted
			}
			waittest.Until(t, func() error { return waittest.Equal(q.FetchOffset("g", "out").Offset, want) })
		}
		if got := q.Write(9, "out", 0, "late"); got != kerr.InvalidTxnState.Code && got != kerr.NotEnoughReplicas.Code {
			t.Errorf("write after the end: error %d", got)
		}
		noVerifications(t, there, "out")
	})
}

// noVerifications: none is left behind.
func noVerifications(t testing.TB, b *brokertest.Broker, topic string) {
	t.Helper()
	v := &b.Topic(topic).Partition(0).Verifications
	waittest.Until(t, func() error { return waittest.Equal(v.Len(), 0) })
}

// TestAddedElsewhere: for a client of transaction version 2 the partition is put into the transaction at its
// coordinator.
func TestAddedElsewhere(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there, _ := apart(t)
		p := here.Dial().InitTxn("t", true)
		other := there.Dial()
		for round := range int64(3) {
			q := *p
			q.Client = other
			if got := kafkatest.Retry(t, func() int16 { return q.Write(12, "out", 0, "a") }); got != 0 {
				t.Fatalf("write: error %d", got)
			}
			if got := q.CommitTxnOffset(5, "g", "out", round); got != 0 {
				t.Fatalf("offset commit: error %d", got)
			}
			if got := p.End(true); got != 0 {
				t.Fatalf("end: error %d", got)
			}
			waittest.Until(t, func() error { return waittest.Equal(there.LastStable("out", 0), 2*(round+1)) })
			waittest.Until(t, func() error { return waittest.Equal(other.FetchOffset("g", "out").Offset, round) })
		}
	})
}

// TestCoordinatorNotReached: what cannot be verified is refused with an error that clients retry on; a coordinator too
// old to be asked lets it pass.
func TestCoordinatorNotReached(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there, tap := apart(t)
		p := here.Dial().InitTxn("t", false)
		q := *p
		q.Client = there.Dial()
		if got := p.AddPartitions("out", 0); got != 0 {
			t.Fatalf("add: error %d", got)
		}
		tap.do(func() error { return errors.New("no route") })
		for _, version := range []int16{9, 12} {
			if got := q.Write(version, "out", 0, "a"); got != kerr.NotEnoughReplicas.Code {
				t.Errorf("v%d write: error %d", version, got)
			}
		}
		if got := q.CommitTxnOffset(3, "g", "out", 1); got != kerr.CoordinatorLoadInProgress.Code && got != kerr.CoordinatorNotAvailable.Code {
			t.Errorf("offset commit: error %d", got)
		}
		tap.do(func() error { return peers.ErrUnsupported })
		if got := q.Write(9, "out", 0, "a"); got != 0 {
			t.Errorf("write: error %d", got)
		}
		noVerifications(t, there, "out")
	})
}

// TestMarkerOvertakes: a batch whose transaction was ended while its coordinator was asked is not written, and the
// client tries again.
func TestMarkerOvertakes(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there, tap := apart(t)
		p := here.Dial().InitTxn("t", false)
		q := *p
		q.Client = there.Dial()
		if got := p.AddPartitions("out", 0); got != 0 {
			t.Fatalf("add: error %d", got)
		}
		part := there.Topic("out").Partition(0)
		other := there.Dial()
		tap.do(func() error { return kerr.ErrorForCode(other.WriteMarker("out", p.Producer.ID, false)) })
		if got := q.Write(9, "out", 0, "a"); got != kerr.NotEnoughReplicas.Code {
			t.Errorf("write: error %d", got)
		}
		if part.Log.HasOpenTxn(p.Producer.ID, p.Producer.Epoch) {
			t.Error("the transaction hangs")
		}
		if got := part.Log.EndOffset(); got != 1 {
			t.Errorf("log end is %d, want the marker only", got)
		}
		tap.do(func() error { return nil })
		if got := q.Write(9, "out", 0, "a"); got != 0 {
			t.Errorf("write again: error %d", got)
		}
		noVerifications(t, there, "out")
	})
}
