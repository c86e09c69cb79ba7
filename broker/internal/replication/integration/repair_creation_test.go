package integration_test

import (
	"os"
	"slices"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
)

func TestCreationIsFinishedAfterACrashOfAllBrokers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := repairCluster{brokertest.NewCluster(t, 3).OnZooKeeper().StartAll(), []int32{0, 1, 2}}
		c.killAll()
		state := meta.PartitionState{Version: 1, ControllerEpoch: 1, Leader: 0, ISR: c.replicas}
		brokertest.Must(t, c.ZooKeeper.Multi(t.Context(), brokertest.ToolTopic(topic, `"0":[0,1,2]`),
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

// The second start finds the directories of the first, and no trace of the log in them.
func TestOnlyInSyncReplicaStaysOfflineAtItsSecondStartOnANewDisk(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 2, 1)
		c.Brokers[1].Kill()
		c.WaitForISR(topic, 0, 2)
		c.Brokers[2].Kill()
		brokertest.Must(t, os.RemoveAll(c.Dirs[2]))
		c.Start(2)
		c.Brokers[2].Stop()
		c.Start(2)
		awaitOffline(c, 2)
	})
}
