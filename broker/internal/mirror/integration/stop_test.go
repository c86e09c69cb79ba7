package integration_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/mirror/control"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/waittest"
)

func (s *side) beginTransaction(value string) *kafkatest.TxnClient {
	s.FindTxnCoordinator("txn")
	txn := s.InitTxn("txn", false)
	kafkatest.WantCode(s.T, "adding the partition", txn.AddPartitions("t", 0), nil)
	kafkatest.WantCode(s.T, "writing", txn.Write(9, "t", 0, value), nil)
	return txn
}

func TestPromoteCopiesEverythingOnceMore(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t), startWith(t, t.TempDir(), func(c *control.Config) { c.Interval = time.Hour })
		source.fill("t")
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		txn := source.beginTransaction("d")
		mirror.promoteUntil("a transaction is open")
		txn.End(true)
		mirror.awaitValues("t", "a", "b", "c", "d")
		wantText(t, mirror.must(mirrorapi.Promote, mirrorapi.StopRequest{QuietMs: 3600_000}), "stand still")
		mirror.refuses(mirrorapi.Delete, named(), "still has mirror topics")

		source.commit("g", 4)
		source.Member("g")
		source.fill("t2")
		wantText(t, fmt.Sprint(mirror.promoteUntil("").Warnings), "members at the source")
		if got := mirror.awaitState("t", mirrorapi.Promoted); got.Partitions[0].Fork != 5 || got.Lag != 0 {
			t.Errorf("promoted as %+v", got)
		}
		mirror.awaitOffset("g", 4)
		mirror.write("t2", "e")
		mirror.awaitValues("t2", "a", "b", "c", "e")
		mirror.promoteUntil("")
		mirror.refuses(mirrorapi.Resume, named("t"), "is promoted")
		if link.CheckNone(t.Context(), mirror.broker.Tree()) == nil {
			t.Error("a link would be exported")
		}
		mirror.must(mirrorapi.Delete, named())
		wantText(t, mirror.must(mirrorapi.Status, named()), `"links":[]`)
		brokertest.Must(t, link.CheckNone(t.Context(), mirror.broker.Tree()))
		wantText(t, mirror.log.String(), "mirror link created", "mirror promoted", "mirror link deleted")
	})
}

func TestAProducerThatIsLeftBehindIsReported(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		mirror.promoteUntil("")
		mirror.awaitState("t", mirrorapi.Promoted)
		source.fill("t2")
		source.write("t", "late")
		mirror.awaitWarning("1 offset of topic t above the fork")
		mirror.await(func(l mirrorapi.Link) bool { return len(l.Topics) == 1 && l.Topics[0].LeftBehind == 1 })
		mirror.must(mirrorapi.Update, mirrorapi.LinkRequest{Topics: new("t.*")})
		mirror.awaitValues("t2", "a", "b", "c")
		mirror.awaitValues("t", "a", "b", "c")
	})
}

func TestTheWayBack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		back := linkTo(mirror.broker.Addr())
		back.Adopt = true
		source.refuses(mirrorapi.Create, back, "still a mirror at the source")
		source.commit("g", 2)
		source.commit("g-rewound", 3)
		mirror.promoteUntil("")
		mirror.write("t", "d")
		mirror.commit("g", 4)
		mirror.commit("g-rewound", 1)
		// These two topics have nothing in common but their name.
		source.fill("t2")
		mirror.CreateTopic("t2", 1, "retention.ms", "60000")
		mirror.write("t2", "w", "x", "y", "z")

		source.must(mirrorapi.Create, back)
		source.wantClosed("t")
		source.awaitState("t2", mirrorapi.Failed)
		source.promoteUntil("", "t")
		source.write("t", "e")
		source.awaitValues("t", "a", "b", "c", "d", "e")
		source.awaitOffset("g", 4)
		source.awaitOffset("g-rewound", 1)
		source.awaitValues("t2", "a", "b", "c")
		if source.broker.Topic("t2").Config().RetentionMs == 60000 {
			t.Error("the retention of an unrelated topic was copied")
		}
	})
}

func TestAQuorumPromotesUnderANewController(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, q := start(t), brokertest.StartCluster(t, 3, kafkatest.QuickGroups()...)
		source.fill("t")
		first := q.Controller()
		mirror := sideOf(q.Brokers[(first.NodeID()+1)%3])
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.await(func(l mirrorapi.Link) bool { return len(l.Topics) == 1 && l.Topics[0].Lag == 0 })
		first.Kill()
		source.write("t", "d")
		for i := range 8 {
			source.commit(fmt.Sprint("g", i), 4)
		}
		mirror.awaitState("t", mirrorapi.Mirroring)
		mirror.promoteUntil("")
		for i := range 8 {
			group := fmt.Sprint("g", i)
			sideOf(q.Brokers[mirror.FindCoordinator(group).NodeID]).awaitOffset(group, 4)
		}
		leader := sideOf(q.Leader("t", 0))
		leader.write("t", "e")
		leader.awaitValues("t", "a", "b", "c", "d", "e")
	})
}

// A failover writes four times: the link, stopping, the forks, and the removal of the key.
func TestAStopCompletesWhicheverWriteIsInterrupted(t *testing.T) {
	for step := range int32(8) {
		brokertest.Subtest(t, fmt.Sprintf("write %d and controller dies %v", step/2, step%2 == 1), func(t testing.TB) {
			interruptStop(t, step/2+1, step%2 == 1)
		})
	}
}

func interruptStop(t testing.TB, write int32, dies bool) {
	source, c := start(t), brokertest.NewCluster(t, 2, "default.replication.factor", "2").OnZooKeeper().StartAll()
	source.fill("t")
	source.beginTransaction("open")
	mirror := sideOf(c.Brokers[1])
	mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
	mirror.await(func(l mirrorapi.Link) bool { return len(l.Topics) == 1 && l.Topics[0].Partitions[0].End == 4 })
	source.broker.Kill()

	var writes atomic.Int32
	c.Sessions[0].Intercept(func(call brokertest.Call) error {
		if !slices.ContainsFunc(call.Ops, func(op meta.Op) bool {
			if op.Path() == link.GapsPath("old") { // the round that the kill has interrupted may still store these
				return false
			}
			return strings.HasPrefix(op.Path(), link.Root) || op.Path() == meta.TopicConfigPath("t")
		}) {
			return nil
		}
		switch n := writes.Add(1); {
		case n == write:
			return errors.Join(c.Sessions[0].Commit(call), errors.New("the response was lost"))
		case n > write && dies:
			return errors.New("the controller has died")
		}
		return nil
	})
	_, err := ask[any](mirror, mirrorapi.Failover, named())
	waittest.For(t, func() bool { return writes.Load() >= write })
	if dies {
		c.Brokers[0].Kill()
	}
	if write == 1 && err != nil { // nothing is stopping yet, and the user was told
		mirror.awaitState("t", mirrorapi.Mirroring)
		mirror.must(mirrorapi.Failover, named())
	}
	if p := mirror.awaitState("t", mirrorapi.Promoted).Partitions[0]; p.Fork != 4 {
		t.Errorf("stopped at %+v", p)
	}
	leader := sideOf(c.Leader("t", 0))
	leader.write("t", "d")
	leader.awaitValues("t", "a", "b", "c", "d")
}

func TestAClusterMustBeFitForALink(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, c := start(t, brokertest.WithUsers("copy")...), brokertest.NewCluster(t, 2).OnZooKeeper()
		request := loginAt(source, "copy")
		sideOf(c.StartWith(0, broker.Config{})).refuses(mirrorapi.Create, request, "stores secrets only encrypted")
		c.Brokers[0].Stop()
		mirror := sideOf(c.StartWith(0, broker.Config{}, "password.encoder.secret", "one"))
		c.StartWith(1, broker.Config{}, "password.encoder.secret", "another")
		mirror.refuses(mirrorapi.Create, request, "broker 1 cannot decrypt")
		mirror.broker.Change(brokertest.UnreachableBroker(brokertest.Neighbour))
		mirror.refuses(mirrorapi.Create, request, "broker 7 runs Apache Kafka")
	})
}

func TestMirrorWithMissingOffsetsIsNotPromoted(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		source, mirror := start(t), startIn(t, dir)
		source.fill("t")
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.awaitValues("t", "a", "b", "c")
		mirror.broker.Stop()
		putBack := brokertest.RemoveSegment(t, filepath.Join(dir, "t-0"), 0)

		mirror = startIn(t, dir)
		const loss = "offsets 0 to 2 are missing"
		mirror.await(func(l mirrorapi.Link) bool {
			return len(l.Topics) == 1 && l.Topics[0].Lag == 3 && strings.Contains(l.Topics[0].Reason, loss)
		})
		mirror.promoteUntil(loss)
		mirror.broker.Stop()
		putBack()

		mirror = startIn(t, dir)
		mirror.awaitState("t", mirrorapi.Mirroring)
		mirror.promoteUntil("")
		mirror.awaitValues("t", "a", "b", "c")
	})
}

func TestMirrorWithMissingOffsetsIsCopiedAgain(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		source, mirror := start(t), startIn(t, dir)
		source.fill("t")
		source.commit("g", 2)
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.awaitValues("t", "a", "b", "c")
		mirror.awaitOffset("g", 2)
		mirror.broker.Stop()
		brokertest.RemoveSegment(t, filepath.Join(dir, "t-0"), 0)

		mirror = startIn(t, dir)
		const advice = "delete the topic here to copy it again"
		mirror.await(func(l mirrorapi.Link) bool { return len(l.Topics) == 1 && strings.Contains(l.Topics[0].Reason, advice) })
		mirror.promoteUntil(advice)
		deleted := kafkatest.Do[*kmsg.DeleteTopicsResponse](mirror.Client, 5, kafkatest.DeleteTopicsRequest("t"))
		wantCodes(t, 0, deleted.Topics[0].ErrorCode)
		mirror.awaitValues("t", "a", "b", "c")
		mirror.awaitOffset("g", 2)
		mirror.promoteUntil("")
		mirror.write("t", "d")
		mirror.awaitValues("t", "a", "b", "c", "d")
	})
}
