package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
)

// startWithoutSecondDir starts a single broker without the directory of t-1. Both partitions of t have one record.
func startWithoutSecondDir(t testing.TB, settings ...string) (b *brokertest.Broker, kept, unlisted string) {
	kept, unlisted = t.TempDir(), t.TempDir()
	b = brokertest.Start(t, kept+","+unlisted, settings...)
	b.Dial().CreateTopic("t", 2)
	for partition := range int32(2) {
		produceValue(t, b, "t", partition, "old")
	}
	b.Stop()
	b = brokertest.Start(t, kept, settings...)
	wantSecondPartitionHeld(t, b, kept)
	return b, kept, unlisted
}

func wantSecondPartitionHeld(t testing.TB, b *brokertest.Broker, kept string) {
	t.Helper()
	client := b.Dial()
	if code := client.Fetch("t", 1, 0, 0).ErrorCode; !kerr.IsRetriable(kerr.ErrorForCode(code)) {
		t.Fatalf("a fetch from t-1 in %s has error code %d, want one that clients retry", kept, code)
	}
	b.AwaitStuck(problem.PartitionsLost, "fewer directories in log.dirs")
	wantOldRecord(t, b, 0)
}

func wantOldRecord(t testing.TB, b *brokertest.Broker, partition int32) {
	t.Helper()
	if got := kafkatest.Values(t, b.Dial().Fetch("t", partition, 0, 0).RecordBatches, 0); fmt.Sprint(got) != "[old]" {
		t.Errorf("partition %d has %v, want [old]", partition, got)
	}
}

func TestUnlistedDirectoryHoldsItsPartitionsUntilItIsBack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, kept, unlisted := startWithoutSecondDir(t)
		b.Kill()
		b = brokertest.Start(t, kept)
		wantSecondPartitionHeld(t, b, kept)
		b.Stop()

		b = brokertest.Start(t, kept+","+unlisted)
		b.AwaitUnstuck(problem.PartitionsLost)
		wantOldRecord(t, b, 1)
	})
}

func TestUnlistedDirectoryCanBeGivenUp(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, kept, _ := startWithoutSecondDir(t)
		choose(t, b, "partitions_lost", "accept")
		b.Stop()

		b = brokertest.Start(t, kept)
		b.AwaitUnstuck(problem.PartitionsLost)
		produceValue(t, b, "t", 1, "new")
	})
}

func TestUnlistedDirectoryComesFromTheBackupOnceItIsGivenUp(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		backup := []string{"gregor.remote.url", "file://" + t.TempDir(), "gregor.backup.scope", "all"}
		b, kept, _ := startWithoutSecondDir(t, backup...)
		choose(t, b, "partitions_lost", "accept")
		b.Kill() // a clean stop would report that the backup lacks the offline partition
		wantOldRecord(t, brokertest.Start(t, kept, backup...), 1)
	})
}

func TestUnlistedDirectoryHoldsBackOnlyUnreplicatedPartitions(t *testing.T) {
	for unlisted := range 2 {
		brokertest.Subtest(t, fmt.Sprint("disk ", unlisted), func(t testing.TB) {
			q, sole := startWithTwoDisks(t), fmt.Sprint("sole", unlisted)
			q.Dirs[2] = q.disks[1-unlisted]
			q.restart()
			q.awaitRecords(fmt.Sprint("shared", unlisted), 1, 0, 1, 2)
			q.Brokers[2].AwaitStuck(problem.PartitionsLost, "without another replica offline")
			if hasPartition(q.Dirs[2], sole) {
				t.Fatalf("%s has started again", sole)
			}
			if unlisted == 0 {
				choose(t, q.Brokers[2], "partitions_lost", "accept")
				q.restart()
				q.WaitForISR(sole, 0, 2)
			} else {
				q.Dirs[2] = strings.Join(q.disks, ",")
				q.restart()
				q.awaitRecords(sole, 1, 2)
			}
			q.Brokers[2].AwaitUnstuck(problem.PartitionsLost)
		})
	}
}

// One choice must cover both, although the number of directories and the new one are recorded in different places.
func TestUnlistedAndReplacedDirectoryAreGivenUpTogether(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		kept := t.TempDir()
		b := brokertest.Start(t, kept+","+t.TempDir()+","+t.TempDir())
		b.Dial().CreateTopic("t", 3)
		b.Stop()

		dirs := kept + "," + t.TempDir()
		b = brokertest.Start(t, dirs)
		choose(t, b, "partitions_lost", "accept")
		b.Stop()
		brokertest.Start(t, dirs).AwaitUnstuck(problem.PartitionsLost)
	})
}
