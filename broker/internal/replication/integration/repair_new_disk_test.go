package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
)

// disksCluster is a cluster whose node 2 has the topics sole0 and shared0 on its first disk, and sole1 and shared1 on
// its second. Each has one record.
type disksCluster struct {
	*brokertest.Cluster
	disks []string
}

func startWithTwoDisks(t testing.TB) disksCluster {
	root := t.TempDir()
	q := disksCluster{brokertest.NewCluster(t, 3), []string{filepath.Join(root, "a"), filepath.Join(root, "b")}}
	q.Dirs[2] = strings.Join(q.disks, ",")
	q.StartAll()
	for kind, replicas := range map[string][]int32{"sole": {2}, "shared": {0, 1, 2}} {
		for disk := range q.disks {
			name := fmt.Sprint(kind, disk)
			q.CreateTopic(name, replicas)
			produceValue(t, q.WaitForISR(name, 0, replicas...), name, 0, "old")
		}
	}
	return q
}

// restartWithEmpty waits until the replicas of the emptied disks are copied, and the other partitions are held.
func (q disksCluster) restartWithEmpty(disks ...int) {
	q.Brokers[2].Stop()
	for _, disk := range disks {
		brokertest.Must(q.T, os.Rename(q.disks[disk], q.disks[disk]+".unmounted"), os.Mkdir(q.disks[disk], 0o755))
	}
	q.Start(2)
	for _, disk := range disks {
		q.awaitRecords(fmt.Sprint("shared", disk), 1, 0, 1, 2)
		q.wantHeld(fmt.Sprint("sole", disk))
	}
}

func (q disksCluster) restart() {
	q.Brokers[2].Stop()
	q.Start(2)
}

func (q disksCluster) awaitRecords(topic string, end int64, isr ...int32) {
	q.T.Helper()
	waittest.For(q.T, func() bool {
		p := q.Brokers[2].Partition(topic, 0)
		return p != nil && p.Log != nil && p.Log.EndOffset() == end
	})
	q.WaitForISR(topic, 0, isr...)
}

func (q disksCluster) wantHeld(topic string) {
	q.T.Helper()
	q.Brokers[2].AwaitStuck(problem.PartitionsLost, "without another replica offline")
	if slices.ContainsFunc(q.disks, func(disk string) bool { return hasPartition(disk, topic) }) {
		q.T.Fatalf("%s has started again", topic)
	}
}

func hasPartition(dir, topic string) bool {
	_, err := os.Stat(filepath.Join(dir, topic+"-0"))
	return err == nil
}

func TestReplacedDiskHoldsBackOnlyUnreplicatedPartitions(t *testing.T) {
	for name, disks := range map[string][]int{"first": {0}, "second": {1}, "both": {0, 1}} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			q, sole := startWithTwoDisks(t), fmt.Sprint("sole", disks[0])
			q.restartWithEmpty(disks...)
			q.restart()
			q.wantHeld(sole)

			choose(t, q.Brokers[2], "partitions_lost", "accept")
			q.Brokers[2].AwaitStuck(problem.PartitionsLost, "the loss is accepted")
			q.restart()
			q.awaitRecords(sole, 0, 2)
			q.Brokers[2].AwaitUnstuck(problem.PartitionsLost)
		})
	}
}

func TestDiskThatWasOnlyUnmountedLosesNothing(t *testing.T) {
	for disk := range 2 {
		brokertest.Subtest(t, fmt.Sprint("disk ", disk), func(t testing.TB) {
			q, shared := startWithTwoDisks(t), fmt.Sprint("shared", disk)
			q.restartWithEmpty(disk)
			q.CreateTopic("later", []int32{2})
			produceValue(t, q.WaitForISR("later", 0, 2), "later", 0, "new")
			produceValue(t, q.WaitForISR(shared, 0, 0, 1, 2), shared, 0, "new")

			q.Brokers[2].Stop()
			brokertest.Must(t, os.RemoveAll(q.disks[disk]), os.Rename(q.disks[disk]+".unmounted", q.disks[disk]))
			q.Start(2)
			for _, topic := range []string{"sole0", "sole1", "later"} {
				q.awaitRecords(topic, 1, 2)
			}
			q.awaitRecords(shared, 2, 0, 1, 2)
			q.Brokers[2].AwaitUnstuck(problem.PartitionsLost)
		})
	}
}

func TestHeldTopicCanBeDeletedAndCreatedAgain(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := startWithTwoDisks(t)
		q.restartWithEmpty(1)
		resp := kafkatest.Do[*kmsg.DeleteTopicsResponse](q.Controller().Dial(), 5, kafkatest.DeleteTopicsRequest("sole1"))
		kafkatest.WantCode(t, "the deletion", resp.Topics[0].ErrorCode, nil)
		q.Brokers[2].AwaitUnstuck(problem.PartitionsLost)
		q.CreateTopic("sole1", []int32{2})
		q.awaitRecords("sole1", 0, 2)
	})
}

func TestSingleBrokerFillsAReplacedDiskFromTheBackup(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		kept := t.TempDir()
		backup := []string{"gregor.remote.url", "file://" + t.TempDir(), "gregor.backup.scope", "all"}
		b := brokertest.Start(t, kept+","+t.TempDir(), backup...)
		b.Dial().CreateTopic("t", 2)
		for partition := range int32(2) {
			produceValue(t, b, "t", partition, "old")
		}
		b.Stop()

		dirs := t.TempDir() + "," + kept
		b = brokertest.Start(t, dirs, backup...)
		choose(t, b, "partitions_lost", "accept")
		b.Kill() // a clean stop would report that the backup lacks the offline partition
		client := brokertest.Start(t, dirs, backup...).Dial()
		for partition := range int32(2) {
			if got := kafkatest.Values(t, client.Fetch("t", partition, 0, 0).RecordBatches, 0); len(got) != 1 {
				t.Errorf("partition %d has %v", partition, got)
			}
		}
	})
}
