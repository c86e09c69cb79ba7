package integration_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
)

func TestCreationIsFinishedAfterACrashOfAllBrokers(t *testing.T) {
	// A controller can shrink the ISR before it learns that the leader has crashed too.
	for name, isr := range map[string][]int32{"all in sync": {0, 1, 2}, "only the leader in sync": {0}} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := repairCluster{brokertest.NewCluster(t, 3).OnZooKeeper().StartAll(), []int32{0, 1, 2}}
			c.killAll()
			state := meta.PartitionState{Version: 1, ControllerEpoch: 1, Leader: 0, ISR: isr}
			const assignment = `{"version":3,"topic_id":"AQAAAAAAAAAAAAAAAAAAAQ","partitions":{"0":[0,1,2]}}`
			brokertest.Must(t, c.ZooKeeper.Multi(t.Context(),
				meta.CreateOp(meta.TopicPath(topic), []byte(assignment), meta.Persistent),
				meta.CreateOp(meta.PartitionsPath(topic), nil, meta.Persistent),
				meta.CreateOp(meta.PartitionPath(topic, 0), nil, meta.Persistent),
				meta.CreateOp(meta.PartitionStatePath(topic, 0), state.Encode(), meta.Persistent)))
			c.Start(0, 1, 2)
			c.WaitForISR(topic, 0, 0, 1, 2)
			c.produce("first")
			c.wantRepaired("first")
			if end := c.Brokers[0].Partition(topic, 0).Log.EndOffset(); end != 1 {
				t.Errorf("the log ends at %d, want 1", end)
			}
		})
	}
}

func TestLostLogDoesNotPassForAnUnfinishedCreation(t *testing.T) {
	for name, lose := range map[string]func(c repairCluster, dirs []string) (left string){
		"removed partition": func(c repairCluster, dirs []string) string {
			brokertest.Must(c.T, os.RemoveAll(dirs[1]+"/"+topic+"-0"))
			return dirs[0] + "," + dirs[1]
		},
		"new disk":      func(c repairCluster, dirs []string) string { return dirs[0] + "," + c.T.TempDir() },
		"unlisted disk": func(_ repairCluster, dirs []string) string { return dirs[0] },
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := startCluster(t, 0, 1)
			dirs := []string{c.Dirs[0], t.TempDir()}
			c.Brokers[0].Stop()
			brokertest.Must(t, os.Rename(c.dir(0), dirs[1]+"/"+topic+"-0"))
			for range 2 { // so that the first directory forgets the partition
				c.Brokers[0].Stop()
				c.StartWith(0, broker.Config{}, "log.dirs", dirs[0]+","+dirs[1])
				c.WaitForISR(topic, 0, 0, 1)
			}
			c.killAll()
			c.StartWith(0, broker.Config{}, "log.dirs", lose(c, dirs))
			if s := c.State(topic, 0); !slices.Equal(s.ISR, []int32{1}) {
				t.Errorf("the state is %+v, want only broker 1 in the ISR", s)
			}
		})
	}
}

// The later starts find the directories of the first, which have never had the log.
func TestOnlyInSyncReplicaStaysOfflineAtLaterStartsWithoutItsLog(t *testing.T) {
	for name, lose := range map[string]func(c repairCluster) error{
		"new disk":          func(c repairCluster) error { return os.RemoveAll(c.Dirs[2]) },
		"removed partition": func(c repairCluster) error { return os.RemoveAll(c.dir(2)) },
		"removed partition and manifest": func(c repairCluster) error {
			return errors.Join(os.RemoveAll(c.dir(2)), os.Remove(c.Dirs[2]+"/gregor-manifest"))
		},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := startCluster(t, 2, 1)
			c.Brokers[1].Kill()
			c.WaitForISR(topic, 0, 2)
			c.Brokers[2].Kill()
			brokertest.Must(t, lose(c))
			c.Start(2)
			for _, end := range []func(*brokertest.Broker){(*brokertest.Broker).Kill, (*brokertest.Broker).Stop} {
				end(c.Brokers[2])
				c.Start(2)
				awaitOffline(c, 2)
				c.wantNoLog(2)
			}
		})
	}
}

// loseOnlyInSyncDisk kills broker 2, which is the only one in sync, and empties its disk.
func loseOnlyInSyncDisk(t testing.TB) repairCluster {
	c := startCluster(t, 2, 1)
	c.Brokers[1].Kill()
	c.WaitForISR(topic, 0, 2)
	c.Brokers[2].Kill()
	brokertest.Must(t, os.RemoveAll(c.Dirs[2]))
	return c
}

func (c repairCluster) wantNoLog(id int32) {
	c.T.Helper()
	if _, err := os.Stat(c.dir(id)); err == nil {
		c.T.Fatalf("broker %d has an empty log in place of the lost one", id)
	}
}

// A registration that times out is prepared again.
func TestRepeatedPreparationCreatesNoLostLog(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := loseOnlyInSyncDisk(t)
		session := c.ZooKeeper.Session()
		var attempts atomic.Int32
		session.Intercept(func(call brokertest.Call) error {
			if call.Writes(meta.BrokerPath(2)) && attempts.Add(1) == 1 {
				return context.DeadlineExceeded
			}
			return nil
		})
		brokertest.NewMember(t, session, broker.Config{}, c.Dirs[2], "broker.id", "2").MustStart()
		c.wantNoLog(2)
	})
}

// Release 0.8 keeps no trace of a lost log.
func TestUpgradeCreatesNoLostLog(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := loseOnlyInSyncDisk(t)
		c.Start(2)
		c.Brokers[2].Stop()
		brokertest.Must(t, os.Remove(c.Dirs[2]+"/gregor-manifest"))
		seals, _ := filepath.Glob(c.Dirs[2] + "/.gregor-0.*-delete") // the pattern is valid
		brokertest.Must(t, os.RemoveAll(seals[0]))
		keys := c.Brokers[0].StoredConfig("/gregor/runs/2")
		delete(keys, "traced")
		brokertest.Must(t, c.Brokers[0].Controller().UpdateConfig(t.Context(), "/gregor/runs/2",
			func(_ map[string]string, u controller.ConfigUpdate) error { return u.Store(keys) }))
		c.Start(2)
		c.wantNoLog(2)
	})
}

func TestReassignmentCreatesNoLostLog(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := repairCluster{brokertest.NewCluster(t, 3).OnZooKeeper().StartAll(), []int32{2}}
		c.Brokers[2].Stop()
		kept := c.Dirs[2]
		c.Dirs[2] = t.TempDir()
		c.StartWith(2, broker.Config{}, "log.dirs", kept+","+c.Dirs[2], "cordoned.log.dirs", kept)
		c.CreateTopic(topic, c.replicas)
		c.produce("first")
		c.Brokers[2].Stop()
		c.Dirs[2] = kept
		c.Start(2)

		request := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		request.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
			Topic: topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{2, 1}}},
		}}
		r := kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](c.Controller().Dial(), 0, request)
		kafkatest.WantCode(t, "reassigning", r.Topics[0].Partitions[0].ErrorCode, nil)
		c.Brokers[2].Stop()
		c.wantNoLog(2)
		c.Start(2)
		c.wantNoLog(2)
	})
}

// A disk that begins to fail is not part of the run, and is then taken out.
func TestUnlistingADirectoryThatMissedARunCreatesNoLostLog(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := repairCluster{brokertest.NewCluster(t, 3).OnZooKeeper().StartAll(), []int32{2, 1}}
		failing := t.TempDir()
		startWithBoth := func() {
			c.Brokers[2].Stop()
			c.StartWith(2, broker.Config{}, "log.dirs", c.Dirs[2]+","+failing, "cordoned.log.dirs", c.Dirs[2])
		}
		startWithBoth()
		c.CreateTopic(topic, c.replicas)
		c.produce("first")
		c.Brokers[1].Kill()
		c.WaitForISR(topic, 0, 2)
		c.Brokers[2].Stop()
		stamp := filepath.Join(failing, "gregor-run.json")
		brokertest.Must(t, os.Remove(stamp), os.MkdirAll(stamp+"/in-the-way", 0o700))
		startWithBoth()
		c.Brokers[2].Stop()
		c.Start(2)
		c.wantNoLog(2)
	})
}
