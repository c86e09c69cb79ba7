package integration_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// stopping is a cluster of three in which one broker, the leader of topic "t", is going to stop.
type stopping struct {
	*brokertest.Cluster
	leader    *brokertest.Broker
	log       bytes.Buffer // of the leader, to be read after it has stopped
	followers *faultfs.FS
}

func startStopping(t testing.TB, leader int32, settings ...string) *stopping {
	s := &stopping{Cluster: brokertest.NewCluster(t, 3, settings...).OnZooKeeper(), followers: faultfs.New(vfs.OS())}
	for id := range int32(3) {
		if id == leader {
			s.leader = s.StartWith(id, broker.Config{Logger: slog.New(slog.NewTextHandler(&s.log, nil))})
		} else {
			s.StartWith(id, broker.Config{FS: s.followers})
		}
	}
	return s
}

func (s *stopping) createTopic() *stopping {
	id := s.leader.NodeID()
	s.CreateTopic("t", []int32{id, (id + 1) % 3, (id + 2) % 3})
	s.write(-1)
	return s
}

func (s *stopping) write(acks int16) {
	records := kafkatest.Batch(s.T, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
	resp := kafkatest.Do[*kmsg.ProduceResponse](s.leader.Dial(), 9, kafkatest.ProduceRequest("t", 0, acks, records))
	kafkatest.WantCode(s.T, "produce", resp.Topics[0].Partitions[0].ErrorCode, nil)
}

// wantLogged checks what the stopped leader has logged about its controlled shutdown; "" means nothing.
func (s *stopping) wantLogged(want string) {
	s.T.Helper()
	if _, got, found := strings.Cut(s.log.String(), `msg="controlled shutdown `); found != (want != "") ||
		!strings.HasPrefix(got, want) {
		s.T.Errorf("want %q about the controlled shutdown in:\n%s", want, &s.log)
	}
}

func TestShutdownLosesNoAcknowledgedRecord(t *testing.T) {
	for _, id := range []int32{0, 1} { // 0 is the controller
		brokertest.Subtest(t, fmt.Sprint("broker ", id), func(t testing.TB) {
			s := startStopping(t, id).createTopic()
			release := make(chan struct{})
			s.followers.Add(faultfs.Rule{Kind: faultfs.Write, Path: "*.log", Block: release})
			s.write(1)
			s.write(1) // the followers are stuck in the first, and have not even fetched this one
			p := s.leader.Partition("t", 0)
			var stopped sync.WaitGroup
			stopped.Go(s.leader.Stop)
			waittest.For(t, func() bool { return !p.Acknowledge(0) })
			close(release)
			stopped.Wait()

			s.wantLogged(`is complete" moved=1 remaining=0`)
			if l := p.Leadership(); l.Leader < 0 || l.Leader == id {
				t.Errorf("the broker has stopped without hearing of a new leader: %+v", l)
			}
			if end := s.Leader("t", 0).Partition("t", 0).Log.EndOffset(); end != 3 {
				t.Errorf("the new leader has %d of 3 records", end)
			}
		})
	}
}

// The new leader may hear of its election, and acknowledge records, long before the old one does.
func TestStoppingLeaderListsNoOutdatedEnd(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := startStopping(t, 1).createTopic()
		client := s.leader.Dial()
		resume := s.leader.Replicas().Locks().Lock("t") // LeaderAndIsr waits for it
		var stopped sync.WaitGroup
		stopped.Go(s.leader.Stop)
		waittest.For(t, func() bool { return s.Brokers[2].Partition("t", 0).Leadership().IsLeader })
		resp := kafkatest.Do[*kmsg.ListOffsetsResponse](client, 5, kafkatest.ListOffsetsRequest("t", -1, 0))
		resume()
		stopped.Wait()
		kafkatest.WantCode(t, "ListOffsets", resp.Topics[0].Partitions[0].ErrorCode, kerr.OffsetNotAvailable)
	})
}

func TestNoControlledShutdown(t *testing.T) {
	brokertest.Subtest(t, "killed", func(t testing.TB) {
		s := startStopping(t, 1).createTopic()
		s.leader.Kill()
		s.wantLogged("")
	})
	brokertest.Subtest(t, "disabled", func(t testing.TB) {
		s := startStopping(t, 1, "controlled.shutdown.enable", "false").createTopic()
		s.leader.Stop()
		s.wantLogged("")
	})
	brokertest.Subtest(t, "one replica", func(t testing.TB) {
		s := startStopping(t, 1)
		s.CreateTopic("t", []int32{1})
		s.leader.Stop()
		s.wantLogged("")
	})
	brokertest.Subtest(t, "last broker", func(t testing.TB) {
		s := startStopping(t, 0).createTopic()
		s.Brokers[1].Stop()
		s.Brokers[2].Stop()
		waittest.Until(t, func() error { return waittest.Equal(len(s.leader.Cluster().Snapshot().Brokers), 1) })
		s.leader.Stop()
		s.wantLogged("")
	})
}

func TestShutdownGivesUpWithoutZooKeeper(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := startStopping(t, 1, "controlled.shutdown.retry.backoff.ms", "1").createTopic()
		s.Sessions[0].Intercept(func(brokertest.Call) error { return errors.New("ZooKeeper is unreachable") })
		s.leader.Stop()
		s.Sessions[0].Intercept(func(brokertest.Call) error { return nil })
		s.wantLogged("has failed")
	})
}

func TestShutdownWaitsForTheNextController(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := startStopping(t, 1, "controlled.shutdown.max.retries", "1").createTopic()
		s.leader.Cluster().Update(func(v *cluster.Snapshot) { v.Controller = -1 })
		p := s.leader.Partition("t", 0)
		var stopped sync.WaitGroup
		stopped.Go(s.leader.Stop)
		waittest.For(t, func() bool { return !p.Acknowledge(0) })
		s.leader.Cluster().Update(func(v *cluster.Snapshot) { v.Controller = 0 })
		stopped.Wait()
		s.wantLogged(`is complete" moved=1`)
	})
}

func TestWholeClusterStopsAtOnce(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := startStopping(t, 1).createTopic()
		var stopped sync.WaitGroup
		for _, b := range s.Brokers {
			stopped.Go(b.Stop)
		}
		stopped.Wait()
	})
}
