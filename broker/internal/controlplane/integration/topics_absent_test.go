package integration_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// recreate deletes the topic "a" and creates it again with two replicas.
func (c testCluster) recreate() {
	c.T.Helper()
	controller := c.Controller()
	controller.DeleteTopic("a")
	waittest.For(c.T, func() bool { return !controller.Exists(meta.DeleteTopicPath("a")) })
	create := kafkatest.CreateTopicsRequest(kafkatest.NewTopic("a", 1, 2))
	kafkatest.WantCode(c.T, "creation", kafkatest.Do[*kmsg.CreateTopicsResponse](controller.Dial(), 7, create).Topics[0].ErrorCode, nil)
}

func (c testCluster) wantRecords(id int32, want int64) {
	c.T.Helper()
	if end := c.Brokers[id].Partition("a", 0).Log.EndOffset(); end != want {
		c.T.Errorf("broker %d has %d records, want %d", id, end, want)
	}
}

// The broker keeps running without a session, and gets the new topic before it has heard of its tombstone.
func TestRunningBrokerReplacesATopicThatWasDeletedWithoutIt(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startOnZooKeeper(t, 2, []int32{0, 1})
		c.CreateTopic("keeps-the-broker-known", []int32{0, 1})
		c.produce("old")
		c.produce("old")
		var away atomic.Bool
		away.Store(true)
		c.Sessions[1].Intercept(func(call brokertest.Call) error {
			if away.Load() && (call.Writes(meta.BrokerPath(1)) || call.Path == metanode.TombstonesPath(1)) {
				return syscall.ECONNREFUSED
			}
			return nil
		})
		brokertest.Must(t, c.Sessions[1].Expire())
		c.WaitForISR("a", 0, 0)
		c.recreate()
		c.produce("new")
		away.Store(false)
		c.WaitForISR("a", 0, 0, 1)
		c.wantRecords(1, 1)
	})
}

func TestDirectoryWithoutIDIsNotTakenForTheNextTopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startOnZooKeeper(t, 2, []int32{0, 1})
		c.CreateTopic("keeps-the-broker-known", []int32{0, 1})
		c.produce("old")
		c.Brokers[1].Stop()
		brokertest.Must(t, os.Remove(filepath.Join(c.Dirs[1], "a-0", "partition.metadata")))
		c.recreate()
		c.Start(1)
		c.WaitForISR("a", 0, 0, 1)
		c.wantRecords(1, 0)
		if found, _ := filepath.Glob(filepath.Join(c.Dirs[1], "a-0.*-stray")); len(found) != 1 {
			t.Errorf("set aside: %v", found)
		}
	})
}

func TestReplicaThatCannotBeCreatedIsTriedAgain(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		faults := faultfs.New(vfs.OS())
		c := testCluster{brokertest.NewCluster(t, 3).OnZooKeeper()}
		c.StartWith(0, broker.Config{FS: faults}) // the controller
		c.StartWith(1, broker.Config{FS: faults})
		c.Start(2)
		heal := faults.Add(faultfs.Rule{Path: "a-0", Err: syscall.EMFILE})
		create := kafkatest.CreateTopicsRequest(kafkatest.NewTopic("a", 1, 3))
		kafkatest.WantCode(t, "creation", kafkatest.Do[*kmsg.CreateTopicsResponse](c.Brokers[0].Dial(), 7, create).Topics[0].ErrorCode, nil)
		c.WaitForISR("a", 0, 2)
		c.produce("first")
		heal()
		c.WaitForISR("a", 0, 0, 1, 2)
	})
}

// The replica is the only one in sync, so the partition has no leader until it can be opened.
func TestReplicaThatOpensLateLeads(t *testing.T) {
	for name, path := range map[string]string{"log directory": "second", "partition": "a-0"} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := testCluster{brokertest.NewCluster(t, 3).OnZooKeeper()}
			base := c.Dirs[1]
			c.Dirs[1] = filepath.Join(base, "first") + "," + filepath.Join(base, "second")
			for id := range int32(3) {
				c.Start(id)
			}
			c.CreateTopic("fills-the-first", []int32{1, 2})
			c.CreateTopic("a", []int32{1, 2})
			c.Brokers[2].Stop()
			c.WaitForISR("a", 0, 1)
			c.produce("only here")
			c.Brokers[1].Stop()

			faults := faultfs.New(vfs.OS())
			heal := faults.Add(faultfs.Rule{Path: string(filepath.Separator) + path, Err: fs.ErrPermission})
			c.StartWith(1, broker.Config{FS: faults})
			c.Start(2)
			waittest.For(t, func() bool { return slices.Contains(c.Brokers[0].Partition("a", 0).Leadership().Offline, 1) })
			heal()
			c.WaitForISR("a", 0, 1, 2)
			c.wantRecords(2, 1)
		})
	}
}
