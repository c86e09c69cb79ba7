package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/protocol/topickey"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// writeFirstBatch writes to topic t as a producer whose id every cluster hands out, and returns the offset.
func (s *side) writeFirstBatch(value string) int64 {
	var w batch.Builder
	w.Reset(batch.Options{LeaderEpoch: -1, Producer: &batch.Producer{ID: 0}})
	w.Append(kafkatest.NowMillis(), nil, []byte(value))
	b, _ := w.Finish(nil)
	var offset int64
	waittest.For(s.T, func() bool {
		r := s.Produce("t", 0, b)
		offset = r.BaseOffset
		return r.ErrorCode == 0
	})
	return offset
}

func (s *side) awaitEnd(topic string, end int64) {
	s.T.Helper()
	waittest.Until(s.T, func() error { return waittest.Equal(s.Fetch(topic, 0, 0, 0).HighWatermark, end) })
}

func (s *side) failOver() mirrorapi.Partition {
	s.T.Helper()
	s.must(mirrorapi.Failover, named())
	return s.awaitState("t", mirrorapi.Promoted).Partitions[0]
}

func adoptionFrom(source *side) mirrorapi.LinkRequest {
	r := linkTo(source.broker.Addr())
	r.Adopt = true
	return r
}

func TestEachMirrorInAChainForgetsProducersWithoutAMarker(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source := start(t)
		source.CreateTopic("t", 1)
		source.writeFirstBatch("first")
		for fork := int64(1); fork <= 2; fork++ {
			dir := t.TempDir()
			mirror := startIn(t, dir)
			mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
			mirror.awaitEnd("t", fork)
			mirror.failOver()
			mirror.must(mirrorapi.Delete, named())
			const topic = kmsg.ConfigResourceTypeTopic
			wantText(t, mirror.AlterConfigs(topic, "t", false, topickey.MirrorForks, "0@0"), "leave it out")
			mirror.AlterConfigs(topic, "t", false, "retention.ms", "-1")
			described := kafkatest.Do[*kmsg.DescribeConfigsResponse](mirror.Client, 4, kafkatest.DescribeConfigsRequest(topic, "t"))
			for _, entry := range described.Resources[0].Configs {
				if entry.Name == topickey.MirrorForks || entry.Name == "retention.ms" && *entry.Value != "-1" {
					t.Errorf("the topic shows %s=%s", entry.Name, *entry.Value)
				}
			}
			for range 2 { // the second is a retry
				mirror.broker.Kill()
				mirror = startIn(t, dir)
				if got := mirror.writeFirstBatch("next"); got != fork {
					t.Fatalf("the first local batch has offset %d, want %d", got, fork)
				}
			}
			source = mirror
		}
		source.IncrementalAlter(kmsg.ConfigResourceTypeTopic, "t", false, kafkatest.Set(topickey.MirrorForks, ""))
		if keys := source.broker.Topic("t").Overrides(); len(keys) != 1 {
			t.Errorf("before a downgrade, the topic has %v", keys)
		}
	})
}

func TestAStopWritesTheMarkerForABrokerWithoutForks(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t), sideOf(brokertest.NewCluster(t, 1).OnZooKeeper().StartAll().Brokers[0])
		source.fill("t")
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.awaitEnd("t", 3)
		mirror.broker.Change(brokertest.UnreachableBroker(brokertest.Neighbour))
		mirror.failOver()
		mirror.awaitEnd("t", 4)
		if forks, set := mirror.broker.Topic("t").Overrides()[topickey.MirrorForks]; set {
			t.Errorf("that broker would not accept the forks %q", forks)
		}
	})
}

func TestCompactedTopicWithUncopiedRecordsIsNotAdopted(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t), start(t)
		source.fill("t", "cleanup.policy", "compact")
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.awaitEnd("t", 3)
		mirror.failOver()
		source.write("t", "late")
		source.refuses(mirrorapi.Create, adoptionFrom(mirror), "from offset 3 on that the source never copied")
		kafkatest.Do[*kmsg.DeleteTopicsResponse](source.Client, 5, kafkatest.DeleteTopicsRequest("t"))
		source.must(mirrorapi.Create, adoptionFrom(mirror))
		source.awaitValues("t", "a", "b", "c")
	})
}

// beginIn writes the transactional id as a record into each of the topics.
func (s *side) beginIn(id string, version2 bool, topics ...string) *kafkatest.TxnClient {
	s.FindTxnCoordinator(id)
	txn := s.InitTxn(id, version2)
	for _, topic := range topics {
		kafkatest.WantCode(s.T, "adding the partition", txn.AddPartitions(topic, 0), nil)
		kafkatest.WantCode(s.T, "writing", txn.Write(9, topic, 0, id), nil)
	}
	return txn
}

func TestTheWayBackWithOpenTransactions(t *testing.T) {
	for name, tc := range map[string]struct {
		ended  []int // by the old primary, in this order
		commit bool
	}{
		"still open":               {},
		"aborted in another order": {ended: []int{1, 0}},
		"only the second aborted":  {ended: []int{1}},
		"one that wrote nothing":   {ended: []int{2, 1}},
		"committed":                {ended: []int{0}, commit: true},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			primary, standby := linked(t)
			open := []*kafkatest.TxnClient{
				primary.beginIn("x", false, "t"), primary.beginIn("y", true, "t"), primary.beginIn("z", false),
			}
			open[2].AddPartitions("t", 0)
			standby.awaitEnd("t", 5)
			standby.failOver()
			for n, i := range tc.ended {
				open[i].End(tc.commit)
				primary.awaitEnd("t", int64(6+n))
			}
			standby.await(func(l mirrorapi.Link) bool {
				return l.Topics[0].Partitions[0].SourceEnd == int64(5+len(tc.ended)) && l.Topics[0].LeftBehind == 0
			})
			standby.write("t", "d")
			primary.must(mirrorapi.Create, adoptionFrom(standby))
			if tc.commit {
				wantText(t, primary.awaitState("t", mirrorapi.Failed).Reason, "offset 3 on was committed here", "delete the topic")
				kafkatest.Do[*kmsg.DeleteTopicsResponse](primary.Client, 5, kafkatest.DeleteTopicsRequest("t"))
			}
			primary.awaitValues("t", "a", "b", "c", "d")
			primary.promoteUntil("")
			primary.write("t", "e")
			standby.must(mirrorapi.Delete, named())
			standby.must(mirrorapi.Create, adoptionFrom(primary))
			standby.awaitValues("t", "a", "b", "c", "d", "e")
		})
	}
}

func TestAWayBackThatTheOldLinkHasMissedLeavesNothingBehind(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		primary, standby := linked(t)
		standby.failOver()
		standby.must(mirrorapi.Pause, named())
		standby.write("t", "d")
		primary.must(mirrorapi.Create, adoptionFrom(standby))
		primary.promoteUntil("")
		primary.write("t", "e")
		standby.must(mirrorapi.Resume, named())
		standby.awaitRecord("t", `"reversed":true`)
	})
}

func (s *side) awaitRecord(topic, text string) {
	s.T.Helper()
	waittest.For(s.T, func() bool {
		data, _, _ := s.broker.Tree().Get(s.T.Context(), link.RecordPath("old", topic))
		return strings.Contains(string(data), text)
	})
}

func TestFailoverCommitsWhatAnotherPartitionHasCommitted(t *testing.T) {
	for _, tc := range []struct{ version2, commit bool }{{true, true}, {true, false}, {false, true}} {
		brokertest.Subtest(t, fmt.Sprintf("%+v", tc), func(t testing.TB) {
			primary, standby := linked(t)
			primary.fill("t2")
			txn := primary.beginIn("x", tc.version2, "t", "t2")
			standby.awaitEnd("t", 4)
			standby.pauseCopy("t")
			txn.End(tc.commit)
			primary.awaitEnd("t", 5)
			primary.beginIn("x", tc.version2, "t2").End(true) // under a later epoch, which proves nothing
			standby.awaitEnd("t2", 7)

			want := []string{"a", "b", "c", "d"}
			if tc.version2 && tc.commit {
				want = slices.Insert(want, 3, "x")
			}
			if got := standby.failOver(); got.Fork != 4 || len(got.Aborted) != 5-len(want) {
				t.Errorf("stopped at %+v", got)
			}
			standby.write("t", "d")
			standby.awaitValues("t", want...)
			if tc.version2 {
				standby.awaitState("t2", mirrorapi.Promoted)
				primary.must(mirrorapi.Create, adoptionFrom(standby))
				primary.awaitValues("t", want...)
			}
		})
	}
}

// pauseCopy returns once the leader has stopped fetching.
func (s *side) pauseCopy(topic string) {
	s.must(mirrorapi.Pause, named(topic))
	waittest.For(s.T, func() bool { return s.awaitState(topic, mirrorapi.Paused).Partitions[0].End >= 0 })
}

func TestACommitOfAThirdClusterDecidesNothing(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		third, primary, standby := start(t), start(t), start(t)
		third.fill("t2")
		third.beginIn("x", true, "t2").End(true)
		primary.must(mirrorapi.Create, linkTo(third.broker.Addr()))
		primary.awaitEnd("t2", 5)
		primary.fill("t")
		primary.beginIn("x", true, "t") // with the same producer id and epoch
		standby.must(mirrorapi.Create, linkTo(primary.broker.Addr()))
		standby.awaitEnd("t", 4)
		standby.awaitEnd("t2", 5)
		standby.awaitRecord("t2", `"history":{"mirror":true}`)
		if got := standby.failOver(); len(got.Aborted) != 1 {
			t.Errorf("stopped at %+v", got)
		}
	})
}
