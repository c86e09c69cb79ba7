package integration_test

import (
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// fullDiskCluster has two brokers, of which the victim's disk can be filled. Broker 0 is the controller.
type fullDiskCluster struct {
	repairCluster
	victim int32
	disk   *faultfs.FS
	lines  *kafkatest.LogBuffer
}

// onFullDisk runs a test with the controller as the victim, and with the other broker.
func onFullDisk(t *testing.T, test func(c fullDiskCluster)) {
	for victim := range int32(2) {
		brokertest.Subtest(t, fmt.Sprint("broker ", victim), func(t testing.TB) {
			c := fullDiskCluster{victim: victim, disk: faultfs.New(vfs.OS()), lines: new(kafkatest.LogBuffer)}
			brokers := brokertest.NewCluster(t, 2, "controlled.shutdown.enable", "false").OnZooKeeper()
			c.repairCluster = repairCluster{brokers, []int32{victim, 1 - victim}}
			for id := range int32(2) {
				if id == victim {
					c.startVictim()
				} else {
					c.Start(id)
				}
			}
			test(c)
		})
	}
}

func (c fullDiskCluster) startVictim() {
	c.StartWith(c.victim, broker.Config{FS: c.disk, Logger: slog.New(slog.NewTextHandler(c.lines, nil))})
}

// fill makes one kind of call fail for the partition.
func (c fullDiskCluster) fill(kind faultfs.Kind) (makeRoom func()) {
	return c.disk.Add(faultfs.Rule{Kind: kind, Path: "/" + topic + "-0", Err: syscall.ENOSPC})
}

func (c fullDiskCluster) awaitOffline() {
	waittest.For(c.T, func() bool {
		p := c.Controller().Partition(topic, 0)
		return p != nil && slices.Contains(p.Leadership().Offline, c.victim)
	})
}

func (c fullDiskCluster) awaitLine(text string) {
	waittest.For(c.T, func() bool { return strings.Contains(c.lines.String(), text) })
}

// failSync has the victim, which must lead, take a record that it cannot sync.
func (c fullDiskCluster) failSync() (makeRoom func()) {
	makeRoom = c.disk.Add(faultfs.Rule{Match: brokertest.SyncsRecordsOf(topic + "-0"), Err: syscall.ENOSPC})
	records := kafkatest.Batch(c.T, batch.None, kafkatest.NewRecord("key", "unsynced", kafkatest.NowMillis()))
	if c.Brokers[c.victim].Dial().Produce(topic, 0, records).ErrorCode == 0 {
		c.T.Fatal("a record is acknowledged although its sync has failed")
	}
	return makeRoom
}

func (c fullDiskCluster) deleteTopic() {
	r := kafkatest.DeleteTopicsRequest(topic)
	r.TimeoutMillis = 0
	kafkatest.Do[*kmsg.DeleteTopicsResponse](c.Controller().Dial(), 5, r)
}

func (c fullDiskCluster) awaitDeleted() {
	waittest.For(c.T, func() bool {
		_, err := os.Stat(c.dir(c.victim))
		stored, loadErr := c.Controller().Controller().LoadTopics(c.T.Context(), topic)
		return os.IsNotExist(err) && loadErr == nil && len(stored) == 0
	})
}

func TestLeaderReturnsAfterAFullDisk(t *testing.T) {
	onFullDisk(t, func(c fullDiskCluster) {
		c.CreateTopic(topic, c.replicas)
		c.produce("first")
		makeRoom := c.failSync()
		c.awaitOffline()
		c.produce("second")
		makeRoom()
		// The follower may have copied the record before its sync failed.
		c.wantRepaired(kafkatest.Values(c.T, c.read(1-c.victim), 0)...)
	})
}

func TestOnlyReplicaLeadsAgainAfterAFullDisk(t *testing.T) {
	onFullDisk(t, func(c fullDiskCluster) {
		c.replicas = c.replicas[:1]
		c.CreateTopic(topic, c.replicas)
		c.produce("first")
		before := c.Brokers[c.victim].Partition(topic, 0)
		c.failSync()()
		waittest.For(c.T, func() bool { return c.Brokers[c.victim].Partition(topic, 0) != before })
		c.produce("second")
		c.wantRepaired("first", "second")
	})
}

func TestReplicaIsCreatedAfterAFullDisk(t *testing.T) {
	onFullDisk(t, func(c fullDiskCluster) {
		c.replicas = []int32{1 - c.victim}
		c.CreateTopic(topic, c.replicas)
		c.produce("first")
		makeRoom := c.fill(faultfs.MkdirAll)
		c.replicas = append(c.replicas, c.victim)
		r := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		r.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic,
			Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: c.replicas}}}}
		kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](c.Controller().Dial(), 0, r)
		c.awaitOffline()
		makeRoom()
		c.wantRepaired("first")
	})
}

func TestReplicaIsOpenedAfterAStartOnAFullDisk(t *testing.T) {
	onFullDisk(t, func(c fullDiskCluster) {
		c.CreateTopic(topic, c.replicas)
		c.produce("first")
		c.Brokers[c.victim].Kill()
		brokertest.Must(c.T, os.Remove(c.dir(c.victim)+"/leader-epoch-checkpoint"))
		makeRoom := c.fill(faultfs.Write)
		c.startVictim()
		c.awaitOffline()
		makeRoom()
		c.wantRepaired("first")
	})
}

func TestDamagedReplicaIsReplacedAfterAStartOnAFullDisk(t *testing.T) {
	onFullDisk(t, func(c fullDiskCluster) {
		c.CreateTopic(topic, c.replicas)
		c.produce("first")
		c.Brokers[c.victim].Kill()
		c.checkpoint(c.victim, "recovery-point", "1")
		c.flip(c.victim, "first")
		makeRoom := c.fill(faultfs.Rename)
		c.startVictim()
		c.awaitOffline()
		makeRoom()
		c.wantRepaired("first")
	})
}

func TestReplicaThatAFullDiskTookOfflineIsDeleted(t *testing.T) {
	onFullDisk(t, func(c fullDiskCluster) {
		c.replicas = []int32{1 - c.victim, c.victim}
		c.CreateTopic(topic, c.replicas)
		c.disk.Add(faultfs.Rule{Kind: faultfs.Sync, Err: syscall.ENOSPC})
		c.produce("first")
		c.awaitOffline()
		c.deleteTopic()
		c.awaitDeleted()
		c.Brokers[c.victim].Kill() // it cannot stop cleanly
	})
}

func TestDeletionIsFinishedAfterAFullDisk(t *testing.T) {
	onFullDisk(t, func(c fullDiskCluster) {
		c.CreateTopic(topic, c.replicas)
		makeRoom := c.fill(faultfs.Rename)
		c.deleteTopic()
		c.awaitLine("deleted topics are not cleaned up yet") // the attempts that the request causes are over
		makeRoom()
		c.awaitDeleted()
	})
}

func TestSingleBrokerGoesOnAfterAFailedSync(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, disk := brokertest.StartFaulty(t, t.TempDir())
		client := b.Dial()
		client.AutoCreate(topic)
		produce := func(value string) bool {
			records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("key", value, kafkatest.NowMillis()))
			return client.Produce(topic, 0, records).ErrorCode == 0
		}
		produce("first")
		makeRoom := disk.Add(faultfs.Rule{Match: brokertest.SyncsRecords, Err: syscall.ENOSPC})
		produce("unsynced")
		makeRoom()
		waittest.For(t, func() bool { return produce("second") })
		for offset, want := range []string{"first", "second"} {
			got := kafkatest.Values(t, client.Fetch(topic, 0, int64(offset), 0).RecordBatches, int64(offset))
			if len(got) == 0 || got[0] != want {
				t.Errorf("from offset %d on the partition has %q, want %q first", offset, got, want)
			}
		}
	})
}

func TestReplicaThatAMoveAddsAgainHasLostNothing(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := fullDiskCluster{victim: 1, disk: faultfs.New(vfs.OS()), lines: new(kafkatest.LogBuffer)}
		c.repairCluster = startCluster(t, 0, 1)
		c.produce("first")
		c.Brokers[1].Stop()
		c.startVictim()
		c.WaitForISR(topic, 0, 0, 1)
		moveTo := func(replicas ...int32) {
			r := kmsg.NewPtrAlterPartitionAssignmentsRequest()
			r.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
				Topic: topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}},
			}}
			kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](c.Controller().Dial(), 0, r)
		}

		// The manifest goes on naming the replica that is moved away, and the one that comes back is not created.
		repairDisk := c.disk.Add(faultfs.Rule{Kind: faultfs.Write, Path: c.Dirs[1], Err: syscall.EIO})
		allowRemoval := c.disk.Add(faultfs.Rule{Kind: faultfs.Remove, Path: "gregor-manifest", Err: syscall.EIO})
		moveTo(0)
		waittest.For(t, func() bool { return !hasPartition(c.Dirs[1], topic) })
		moveTo(0, 1)
		c.awaitLine("replicas cannot be created")
		c.Brokers[1].Kill()
		repairDisk()
		allowRemoval()

		c.startVictim()
		c.WaitForISR(topic, 0, 0, 1)
		if strings.Contains(c.lines.String(), "replicas lack committed records") {
			t.Errorf("a new replica is reported as a loss:\n%s", c.lines)
		}
	})
}
