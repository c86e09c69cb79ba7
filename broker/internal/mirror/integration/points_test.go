package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/waittest"
)

// awaitCopied waits until the in-sync replicas of a topic end at an offset, whether or not readers get that far.
func (s *side) awaitCopied(topic string, end int64) {
	s.T.Helper()
	s.await(func(l mirrorapi.Link) bool {
		return slices.ContainsFunc(l.Topics, func(t mirrorapi.Topic) bool {
			return t.Name == topic && t.Partitions[0].End == end
		})
	})
}

// holdUp keeps the link from copying a topic, while the source still takes writes and tells its end.
func (s *side) holdUp(topic string) {
	s.T.Helper()
	waittest.For(s.T, func() bool {
		for _, p := range s.broker.Topic(topic).Partitions() {
			if _, err := p.Log.OpenMirror(p.LeaderEpoch()); err != nil { // makes the link's writer void
				return false
			}
		}
		return true
	})
}

// withHalfATransaction leaves a mirror with all of transaction x, and with y in topic t but not in t2.
func withHalfATransaction(source, mirror *side, address string, holdUp func()) {
	source.fill("t2")
	source.fill("t-plain")
	mirror.must(mirrorapi.Create, linkTo(address))
	source.beginIn("x", false, "t", "t2").End(true)
	mirror.awaitValues("t", "a", "b", "c", "x")
	mirror.awaitValues("t2", "a", "b", "c", "x")
	holdUp()
	source.beginIn("y", false, "t", "t2").End(true)
	mirror.awaitCopied("t", 7)
}

func TestAFailoverLeavesTransactionsWhole(t *testing.T) {
	for _, restart := range []string{"none", "clean", "crash"} {
		brokertest.Subtest(t, "restart "+restart, func(t testing.TB) {
			dir := t.TempDir()
			source, mirror := start(t), startIn(t, dir)
			source.fill("t")
			withHalfATransaction(source, mirror, source.broker.Addr(), func() { mirror.holdUp("t2") })
			source.write("t-plain", "d")
			mirror.awaitValues("t-plain", "a", "b", "c", "d")
			mirror.awaitWarning("wait for topic t2")
			mirror.promoteUntil("wait for the other topics", "t")
			source.broker.Kill()
			switch restart {
			case "clean":
				mirror.broker.Stop()
				mirror = startIn(t, dir)
			case "crash":
				mirror.broker.Kill()
				mirror = startIn(t, dir)
			}
			mirror.awaitCopied("t", 7)
			mirror.awaitValues("t", "a", "b", "c", "x")
			plan := mirror.beforeFailover()
			wantText(t, plan, `"held":1`)
			wantNoText(t, plan, "incomplete")

			if got := mirror.failOver(); got.Fork != 6 || len(got.Aborted) != 1 {
				t.Errorf("stopped at %+v", got)
			}
			for _, topic := range []string{"t", "t2"} {
				mirror.write(topic, "local")
				mirror.awaitValues(topic, "a", "b", "c", "x", "local")
			}
			mirror.awaitValues("t-plain", "a", "b", "c", "d")
		})
	}
}

func TestAPausedTopicHoldsNoTransactionBack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t), start(t)
		source.fill("t")
		withHalfATransaction(source, mirror, source.broker.Addr(), func() { mirror.holdUp("t2") })
		mirror.must(mirrorapi.Pause, named("t2"))
		mirror.awaitValues("t", "a", "b", "c", "x", "y")
		mirror.must(mirrorapi.Pause, named())
		wantText(t, mirror.beforeFailover(), `far ahead: \"t2\""`)

		mirror.must(mirrorapi.Resume, named())
		mirror.awaitValues("t2", "a", "b", "c", "x", "y")
		wantNoText(t, mirror.beforeFailover(), "incomplete")
	})
}

func TestAFailedTopicGivesUpWhatItHolds(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t), start(t)
		source.fill("t")
		withHalfATransaction(source, mirror, source.broker.Addr(), func() { mirror.holdUp("t2") })
		kafkatest.Do[*kmsg.DeleteTopicsResponse](source.Client, 5, &kmsg.DeleteTopicsRequest{TopicNames: []string{"t"}})
		if got := mirror.awaitState("t", mirrorapi.Failed); got.Held != 1 {
			t.Errorf("the status is %+v", got)
		}
		if got := mirror.failOver(); got.Fork != 6 {
			t.Errorf("stopped at %+v", got)
		}
		mirror.awaitValues("t", "a", "b", "c", "x")
	})
}

func TestNoPauseIsAdvisedWithoutTheSource(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t), start(t)
		source.fill("t")
		withHalfATransaction(source, mirror, source.broker.Addr(), func() { mirror.holdUp("t2") })
		mirror.awaitWarning("mirror pause t2")
		source.broker.Kill()
		mirror.awaitWarning("cannot be read yet: ")
		wantNoText(t, mirror.beforeFailover(), "mirror pause")
	})
}

func TestAFailoverKeepsWhatWasCopiedWithoutPoints(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		source, mirror := start(t), startIn(t, dir)
		source.fill("t")
		withHalfATransaction(source, mirror, source.broker.Addr(), func() { mirror.holdUp("t2") })
		source.broker.Kill()
		mirror.broker.Change(meta.SetOp(link.RecordPath("old", "t"), link.Encode(link.Record{}), meta.AnyVersion))
		mirror.broker.Kill()
		startIn(t, dir).awaitValues("t", "a", "b", "c", "x", "y")
	})
}

func TestATopicWithoutAPointGetsOneAtOnce(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		source, mirror := start(t), startIn(t, dir)
		source.fill("t")
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.awaitValues("t", "a", "b", "c")
		mirror.broker.Change(meta.SetOp(link.RecordPath("old", "t"), link.Encode(link.Record{}), meta.AnyVersion))
		mirror.broker.Stop()
		startIn(t, dir).awaitRecord("t", `"ends":"3"`)
	})
}

func TestAFailoverFromKafkaNamesTheProducersThatWereUnderWay(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		p, mirror := startProxy(t, kversion.V2_1_0()), start(t)
		source := p.newSource()
		source.fill("t-open")
		open := source.beginIn("open", false, "t-open")
		withHalfATransaction(source, mirror, p.address, func() { mirror.holdUp("t2") })
		named := fmt.Sprintf(`only some of its partitions: %d"`, open.Producer.ID)
		wantText(t, mirror.beforeFailover(), named)
		wantText(t, mirror.must(mirrorapi.Failover, mirrorapi.StopRequest{}), named)
		mirror.write("t", "local")
		mirror.awaitValues("t", "a", "b", "c", "x", "local")
	})
}

func TestAFailoverCompletesACommitThatLackedAMarker(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, "transaction.state.log.num.partitions", "1",
			"transaction.state.log.replication.factor", "1").OnZooKeeper().StartAll()
		c.CreateTopic("t", []int32{0, 1}, "min.insync.replicas", "1", "retention.ms", "-1")
		c.CreateTopic("t2", []int32{0})
		c.Brokers[1].Stop()
		source, mirror := sideOf(c.WaitForISR("t", 0, 0)), start(t)
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		txn := source.beginIn("x", false, "t", "t2")
		source.SetTopicConfig("t", "min.insync.replicas", "2") // refuses the marker
		source.awaitKey("t", "min.insync.replicas", "2")
		txn.End(true)
		mirror.awaitValues("t2", "x")
		if got := mirror.failOver(); got.Fork != 1 || len(got.Aborted) > 0 {
			t.Errorf("stopped at %+v", got)
		}
		mirror.awaitValues("t", "x")
	})
}

func TestEveryReplicaGivesUpWhatIsHeld(t *testing.T) {
	for _, killed := range []string{"never", "before the failover", "during the failover"} {
		brokertest.Subtest(t, "the leader is killed "+killed, func(t testing.TB) {
			source, q := start(t), brokertest.StartCluster(t, 3, kafkatest.QuickGroups()...)
			source.fill("t")
			source.fill("t2")
			sideOf(q.Controller()).must(mirrorapi.Create, linkTo(source.broker.Addr()))
			leaderOf := func(topic string) *side { return sideOf(q.Leader(topic, 0)) }
			source.beginIn("x", false, "t", "t2").End(true)
			leaderOf("t").awaitValues("t", "a", "b", "c", "x")
			leaderOf("t2").awaitValues("t2", "a", "b", "c", "x")
			leaderOf("t2").holdUp("t2")
			source.beginIn("y", false, "t", "t2").End(true)
			source.write("t", "late", "later", "latest")
			leaderOf("t").awaitCopied("t", 10)
			source.broker.Kill()

			failOver := func() {
				askUntilAnswered[mirrorapi.Result](t, q.Controller(), mirrorapi.Failover, mirrorapi.StopRequest{})
			}
			promoted := func() { awaitPromotion(t, q.Leader("t", 0)) }
			switch killed {
			case "before the failover":
				withoutLeader(q, func() {
					leaderOf("t").awaitValues("t", "a", "b", "c", "x")
					failOver()
					promoted()
				})
			case "during the failover":
				failOver()
				withoutLeader(q, promoted)
			default:
				failOver()
				promoted()
			}
			leader := sideOf(q.WaitForISR("t", 0, 0, 1, 2))
			leader.write("t", "local")
			leader.awaitValues("t", "a", "b", "c", "x", "local")
			const end = 9 // y, its ABORT marker, the reset marker and the local record follow offset 4
			want := batches(t, awaitEnd(t, leader.broker, end), 0, end)
			for _, b := range q.Running() {
				if l := awaitEnd(t, b, end); l.EndOffset() != end || !slices.Equal(batches(t, l, 0, end), want) {
					t.Errorf("broker %d has other records, up to offset %d", b.NodeID(), l.EndOffset())
				}
			}
		})
	}
}

func TestNothingIsHeldBesideABrokerWithoutPoints(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t), sideOf(brokertest.NewCluster(t, 1).OnZooKeeper().StartAll().Brokers[0])
		source.fill("t")
		withHalfATransaction(source, mirror, source.broker.Addr(), func() {
			mirror.holdUp("t2")
			mirror.broker.Change(brokertest.UnreachableBroker(brokertest.Neighbour))
		})
		mirror.awaitValues("t", "a", "b", "c", "x", "y")
		wantText(t, mirror.beforeFailover(), "broker 7 runs an older gregor")
	})
}

func TestATieredPartitionDoesNotFillTheDiskWithWhatItHolds(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t, withStore(t)...), start(t, withStore(t)...)
		source.fill("t", "remote.storage.enable", "true", "local.retention.bytes", "0", "internal.segment.bytes", "5000",
			"retention.ms", "-1")
		withHalfATransaction(source, mirror, source.broker.Addr(), func() { mirror.holdUp("t2") })
		wantNoText(t, mirror.beforeFailover(), "incomplete")
		source.write("t", slices.Repeat([]string{strings.Repeat("x", 2000)}, 5)...)
		waittest.For(t, func() bool { return mirror.broker.Partition("t", 0).Log.LocalStart() > 7 })
		mirror.awaitRecord("t", `"passed":true`)
		wantText(t, mirror.beforeFailover(), `far ahead: \"t\""`)
	})
}
