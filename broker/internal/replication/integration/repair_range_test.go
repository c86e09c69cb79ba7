package integration_test

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
	"gregor/log"
)

// startWithLastInSync has a segment for each record, and leaves broker 2 alone in the ISR.
func startWithLastInSync(t testing.TB) repairCluster {
	c := startClusterWith(t, []int32{2, 1}, "segment.bytes", "100")
	waittest.Until(t, func() error { return waittest.Equal(c.Brokers[1].Partition(topic, 0).Log.HighWatermark(), 2) })
	c.Brokers[1].Stop()
	c.WaitForISR(topic, 0, 2)
	return c
}

func TestLastInSyncReplicaHandsOverToACompleteOne(t *testing.T) {
	for _, lost := range []string{"00000000000000000000.log", "00000000000000000001.log", "."} {
		brokertest.Subtest(t, lost, func(t testing.TB) {
			c := startWithLastInSync(t)
			c.Brokers[2].Stop()
			brokertest.Must(t, os.RemoveAll(filepath.Join(c.dir(2), lost)))
			c.Start(2)
			c.Start(1)
			c.wantRepaired("first", "second")
		})
	}
}

// Each replica has a record that the other lacks, so a person decides.
func TestLastInSyncReplicaWaitsForItsSegment(t *testing.T) {
	for _, choice := range []string{"put back", "accepted"} {
		brokertest.Subtest(t, choice, func(t testing.TB) {
			c := startWithLastInSync(t)
			c.produce("third")
			c.Brokers[2].Stop()
			first, list := c.read(2), filepath.Join(c.dir(2), log.LossFile)
			brokertest.Must(t, os.Remove(c.segment(2)))
			c.Start(2)
			c.Start(1)
			awaitOffline(c, 2)
			got := problems(c.Brokers[2])
			if !strings.Contains(got, "offsets 0 to 0 are missing") || !strings.Contains(got, "gregor repair") {
				t.Fatalf("the problems are %q", got)
			}

			c.Brokers[2].Stop()
			if choice == "accepted" {
				brokertest.Must(t, os.Remove(list))
			} else {
				brokertest.Must(t, os.WriteFile(c.segment(2), first, 0o644))
				defer c.wantRepaired("first", "second", "third")
			}
			c.Start(2)
			c.WaitForISR(topic, 0, 2, 1)
			if got := problems(c.Brokers[2]); strings.Contains(got, "missing") {
				t.Errorf("the problems are %q", got)
			}
		})
	}
}

func TestEveryReplicaHasLostAnotherSegment(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startWithLastInSync(t)
		c.Brokers[2].Stop()
		brokertest.Must(t, os.Remove(c.segment(2)), os.Remove(filepath.Join(c.dir(1), "00000000000000000001.log")))
		c.Start(2)
		c.Start(1)
		awaitOffline(c, 2)
		if got := problems(c.Brokers[1]); !strings.Contains(got, "offsets 1 to 1 are missing") || c.setAside(1) > 0 {
			t.Fatalf("%d directories are set aside, and the problems are %q", c.setAside(1), got)
		}

		c.Brokers[2].Stop()
		brokertest.Must(t, os.WriteFile(c.segment(2), c.read(1), 0o644))
		c.Start(2)
		c.wantRepaired("first", "second")
	})
}

func TestAcceptedLostEndIsNotUsedAgain(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startWithLastInSync(t)
		c.produce("third")
		c.Brokers[2].Stop()
		c.removeSegments(2, 1, 2)
		c.removeSegments(1, 1)
		c.Start(2)
		c.Start(1)
		awaitOffline(c, 2)

		incomplete := c.Brokers[1].Dial()
		if failures := decide(t, incomplete, awaitItem(t, incomplete, "missing_offsets"), "accept"); len(failures) != 1 {
			t.Fatal("a replica outside the ISR has accepted its gap")
		}
		choose(t, c.Brokers[2], "missing_offsets", "accept")
		c.wantRepaired("first")
		c.Brokers[1].Stop()
		c.WaitForISR(topic, 0, 2)
		c.Start(1)
		c.produce("fourth")
		c.wantRepaired("first", "fourth")
		c.awaitRange(0, 4)
	})
}

func (c repairCluster) removeSegments(id int32, bases ...int) {
	for _, base := range bases {
		brokertest.Must(c.T, os.Remove(filepath.Join(c.dir(id), fmt.Sprintf("%020d.log", base))))
	}
}

// awaitRange waits until every replica has this proven log start and this high watermark.
func (c repairCluster) awaitRange(start, high int64) {
	c.T.Helper()
	for _, id := range c.replicas {
		waittest.For(c.T, func() bool {
			l := c.Brokers[id].Partition(topic, 0).Log
			if l == nil {
				return false
			}
			unproven, _ := l.StartUnproven()
			return !unproven && l.StartOffset() == start && l.HighWatermark() == high
		})
	}
}

func TestLeaderWithoutAManifestDoesNotImposeItsStart(t *testing.T) {
	for _, start := range []string{"0", "1", "9"} {
		brokertest.Subtest(t, start, func(t testing.TB) {
			c := startWithLastInSync(t)
			c.Brokers[2].Stop()
			c.checkpoint(2, "log-start", start)
			if start == "0" {
				c.removeSegments(2, 0)
				brokertest.Must(t, os.Remove(filepath.Join(c.Dirs[2], ".kafka_cleanshutdown")))
			}
			c.StartWith(2, broker.Config{}).Kill() // the doubt outlasts a run
			c.Start(2)
			brokertest.Must(t, c.Leader(topic, 0).Partition(topic, 0).Log.DeleteBelowStart())
			c.Start(1)
			c.awaitRange(0, 2)
			c.wantRepaired("first", "second")
		})
	}
}

func TestEmptyReplicaDoesNotConfirmAStart(t *testing.T) {
	for _, damage := range []string{"checkpoint", "segment", "checkpoint and both followers"} {
		brokertest.Subtest(t, damage, func(t testing.TB) {
			c := startClusterWith(t, []int32{2, 1, 0}, "segment.bytes", "100", "min.insync.replicas", "2")
			c.awaitRange(0, 2)
			c.Brokers[1].Stop()
			c.WaitForISR(topic, 0, 2, 0)
			c.Brokers[0].Stop()
			c.WaitForISR(topic, 0, 2)
			c.Brokers[2].Stop()
			if damage == "segment" {
				c.checkpoint(2, "log-start", "0")
				c.removeSegments(2, 0)
				brokertest.Must(t, os.Remove(filepath.Join(c.dir(2), "leader-epoch-checkpoint")))
			} else {
				c.checkpoint(2, "log-start", "1")
			}
			brokertest.Must(t, os.RemoveAll(c.Dirs[1]))
			c.Start(2)
			c.Start(1)
			waittest.For(t, func() bool { return len(c.Brokers[2].Replicas().UnprovenStarts()) > 0 })
			if got := problems(c.Brokers[2]); !strings.Contains(got, "start brokers [0]") {
				t.Fatalf("the problems are %q", got)
			}

			if damage == "checkpoint and both followers" {
				brokertest.Must(t, os.RemoveAll(c.Dirs[0]))
			}
			c.Start(0)
			c.awaitRange(0, 2)
			c.wantRepaired("first", "second")
		})
	}
}

// startWithLackingReplica returns once a replica has found that it lacks its first record. min.insync.replicas keeps it
// from being rebuilt, which its log and its health must say.
func startWithLackingReplica(t testing.TB, id int32) repairCluster {
	c := startClusterWith(t, []int32{2, 1}, "segment.bytes", "100", "min.insync.replicas", "2")
	c.awaitRange(0, 2)
	c.Brokers[1].Stop()
	c.WaitForISR(topic, 0, 2)
	if id == 2 {
		c.Brokers[2].Stop()
	}
	c.checkpoint(id, "log-start", "0")
	c.removeSegments(id, 0)
	brokertest.Must(t, os.Remove(filepath.Join(c.dir(id), "leader-epoch-checkpoint")))
	var logged kafkatest.LogBuffer
	c.StartWith(id, broker.Config{Logger: slog.New(slog.NewTextHandler(&logged, nil))})
	if id == 2 {
		c.Start(1)
	}
	const fix = "gregor topic alter " + topic + " -c min.insync.replicas=1"
	waittest.Until(t, func() error {
		if !strings.Contains(logged.String(), fix) {
			return fmt.Errorf("the log does not name the fix:\n%s", logged.String())
		}
		return nil
	})
	c.Brokers[id].AwaitStuck(problem.UnprovenLogStart, fix)
	return c
}

func TestNeededReplicaWithoutItsOldestSegmentNamesTheFix(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startWithLackingReplica(t, 1)
		code := c.Brokers[2].Dial().SetTopicConfig(topic, "min.insync.replicas", "1")
		kafkatest.WantCode(t, "lowering the minimum", code, nil)
		c.awaitRange(0, 2)
		c.wantRepaired("first", "second")
		c.Brokers[1].AwaitUnstuck(problem.UnprovenLogStart)
	})
}

func TestLeaderLacksNothingOnceItsFollowersHaveDeletedTheSame(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startWithLackingReplica(t, 2)
		c.WaitForISR(topic, 0, 2, 1)
		brokertest.Must(t, waittest.Equal(c.State(topic, 0).Leader, 2))
		brokertest.Must(t, c.Brokers[1].Partition(topic, 0).Log.AdvanceStart(1)) // as its retention would
		c.produce("third")                                                       // an idle follower does not report its start
		c.awaitRange(1, 3)
		c.Brokers[2].AwaitUnstuck(problem.UnprovenLogStart)
	})
}

func TestFollowerLacksNothingOnceItsLeaderHasDeletedMore(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startWithLackingReplica(t, 1)
		c.WaitForISR(topic, 0, 2, 1)
		c.produce("third")
		brokertest.Must(t, c.Brokers[2].Partition(topic, 0).Log.AdvanceStart(2))
		c.awaitRange(2, 3)
		c.Brokers[1].AwaitUnstuck(problem.UnprovenLogStart)
	})
}

func TestLackingLeaderProvesNoStartToALackingFollower(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startClusterWith(t, []int32{2, 1, 0}, "segment.bytes", "100", "min.insync.replicas", "3")
		c.awaitRange(0, 2)
		lacks := func(id int32) bool {
			l := c.Brokers[id].Partition(topic, 0).Log
			if l == nil {
				return false
			}
			_, lacking := l.StartUnproven()
			return lacking != nil
		}
		for _, id := range []int32{1, 0} {
			c.Brokers[id].Stop()
			c.checkpoint(id, "log-start", "0")
			c.removeSegments(id, 0)
			brokertest.Must(t, os.Remove(filepath.Join(c.dir(id), "leader-epoch-checkpoint")))
			c.Start(id)
			waittest.For(t, func() bool { return lacks(id) })
			c.WaitForISR(topic, 0, 2, 1, 0)
		}
		c.Brokers[2].Stop()
		c.WaitForISR(topic, 0, 1, 0)
		c.Start(2)
		c.WaitForISR(topic, 0, 2, 1, 0)
		c.produce("third") // which every follower has fetched once it is acknowledged
		if !lacks(0) || !lacks(1) {
			t.Error("a replica counts as complete, although broker 2 has older records")
		}
	})
}

func TestReplicasWithoutManifestsConfirmTheirStart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startWithLastInSync(t)
		c.Brokers[2].Stop()
		for _, id := range c.replicas {
			c.checkpoint(id, "log-start", "1")
			c.Start(id)
		}
		c.awaitRange(1, 2)
	})
}

func TestGapWithoutAManifestStopsNoPartition(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startClusterWith(t, []int32{2, 1}, "segment.bytes", "100", "min.insync.replicas", "2")
		c.produce("third")
		for _, id := range c.replicas {
			c.Brokers[id].Stop()
			c.checkpoint(id, "cleaner", "0")
			c.removeSegments(id, 1)
		}
		for _, id := range c.replicas {
			c.Start(id)
		}
		c.wantRepaired("first", "third")
		if got := problems(c.Brokers[2]); !strings.Contains(got, "offsets 1 to 1") || c.setAside(1)+c.setAside(2) > 0 {
			t.Errorf("a directory is set aside, or the gap is not among the problems %q", got)
		}
	})
}

func TestNoReplicaCopiesAReportedLoss(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startWithLastInSync(t)
		leader := c.Brokers[2].Partition(topic, 0).Log
		brokertest.Must(t, leader.ReportLoss(log.Loss{From: 0, To: 1}))
		req := kmsg.NewPtrFetchRequest()
		req.ReplicaID = 1
		req.Topics = []kmsg.FetchRequestTopic{
			{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}},
		}
		resp := kafkatest.Do[*kmsg.FetchResponse](c.Brokers[2].Dial(), 11, req)
		if code := resp.Topics[0].Partitions[0].ErrorCode; code != kerr.ReplicaNotAvailable.Code {
			t.Fatalf("the follower gets error %d", code)
		}
		brokertest.Must(t, leader.AcceptLosses())
		c.Start(1)
		c.wantRepaired("first", "second")
	})
}
