package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// What cannot be made or removed durably is KAFKA_STORAGE_ERROR, and can be ordered again.
func TestRequestsOnBadDisks(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		faults := faultfs.New(vfs.OS())
		b := brokertest.StartControlled(t, broker.Config{FS: faults}, t.TempDir())
		o, c := b.Dial().AsController(), b.Dial()
		kafkatest.WantCode(t, "tell", o.UpdateMetadata(8, "a", [16]byte{1}, kafkatest.PartitionState(0, 0, 3)), nil)
		heal := faults.Add(faultfs.Rule{Kind: faultfs.MkdirAll, Path: "a-0", Err: syscall.EIO})
		kafkatest.WantCode(t, "make", o.LeaderAndISR(7, "a", [16]byte{1}, kafkatest.SoleReplica(0, 0, 3)), kerr.KafkaStorageError)
		if got := c.TopicMetadata("a"); got != "-1:3:5" {
			t.Errorf("topic is %s", got)
		}
		kafkatest.WantCode(t, "stop", o.StopReplica(4, "a", 0, 3, true), kerr.KafkaStorageError)
		heal()
		kafkatest.WantCode(t, "make again", o.LeaderAndISR(7, "a", [16]byte{1}, kafkatest.SoleReplica(0, 0, 3)), nil)
		kafkatest.WantCode(t, "produce", produce(c, "a", 0), nil)
		heal = faults.Add(faultfs.Rule{Kind: faultfs.SyncDir, Err: syscall.EIO})
		kafkatest.WantCode(t, "remove", o.StopReplica(4, "a", 0, replica.EpochDeleting, true), kerr.KafkaStorageError)
		heal()
		kafkatest.WantCode(t, "remove again", o.StopReplica(4, "a", 0, replica.EpochDeleting, true), nil)
		heal = faults.Add(faultfs.Rule{Kind: faultfs.Rename, Path: "b-0", Err: syscall.EIO})
		kafkatest.WantCode(t, "make", o.LeaderAndISR(7, "b", [16]byte{2}, kafkatest.SoleReplica(0, 0, 3)), nil)
		kafkatest.WantCode(t, "remove", o.StopReplica(4, "b", 0, replica.EpochDeleting, true), kerr.KafkaStorageError)
		heal()
		kafkatest.WantCode(t, "remove again", o.StopReplica(4, "b", 0, replica.EpochDeleting, true), nil)
	})
}

// What cannot be made keeps nothing else of the same request from being made.
func TestRequestWithOneBadPartition(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b := brokertest.StartControlled(t, broker.Config{}, dir)
		brokertest.Must(t, os.Mkdir(filepath.Join(dir, "way-1"), 0o700))
		o := b.Dial().AsController()
		r := kafkatest.LeaderAndISRRequest(7, "way", [16]byte{1}, kafkatest.SoleReplica(0, 0, 0))
		r.TopicStates[0].PartitionStates = append(r.TopicStates[0].PartitionStates, kafkatest.SoleReplica(1, 0, 0), kafkatest.SoleReplica(2, 0, 0))
		r.ControllerEpoch, r.BrokerEpoch = o.Epoch, o.BrokerEpoch
		resp := kafkatest.Do[*kmsg.LeaderAndISRResponse](o.Client, 7, r)
		for _, p := range resp.Topics[0].Partitions {
			want := (*kerr.Error)(nil)
			if p.Partition == 1 {
				want = kerr.KafkaStorageError
			}
			kafkatest.WantCode(t, fmt.Sprint("partition ", p.Partition), p.ErrorCode, want)
		}
		kafkatest.WantCode(t, "tell", o.UpdateMetadata(8, "way", [16]byte{1}, kafkatest.PartitionState(2, 0, 0)), nil)
		if got := b.Dial().TopicMetadata("way"); got != "0:0:0 -1:0:5 0:0:0" {
			t.Errorf("topic is %s", got)
		}
	})
}

// With a directory out of use a partition that is not new may be in it; a new one goes elsewhere.
func TestRequestsWithoutDirectory(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		base := t.TempDir()
		dirs := filepath.Join(base, "d1") + "," + filepath.Join(base, "d2")
		b := brokertest.StartControlled(t, broker.Config{}, dirs)
		b.Stop()
		faults := faultfs.New(vfs.OS())
		faults.Add(faultfs.Rule{Path: filepath.Join(base, "d2"), Err: syscall.EIO})
		b = brokertest.StartControlled(t, broker.Config{FS: faults}, dirs)
		o := b.Dial().AsController()
		old := kafkatest.SoleReplica(0, 0, 3)
		old.IsNew = false
		kafkatest.WantCode(t, "old", o.LeaderAndISR(7, "a", [16]byte{1}, old), kerr.KafkaStorageError)
		kafkatest.WantCode(t, "new", o.LeaderAndISR(7, "b", [16]byte{2}, kafkatest.SoleReplica(0, 0, 0)), nil)
		if _, err := os.Stat(filepath.Join(base, "d1", "a-0")); !os.IsNotExist(err) {
			t.Errorf("the old one was made anew: %v", err)
		}
	})
}
