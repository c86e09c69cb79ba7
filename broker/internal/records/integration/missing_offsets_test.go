package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/integrity/scrub"
	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
)

func TestQueueWaitsForMissingOffsets(t *testing.T) {
	t.Parallel()
	for _, lost := range []int{0, 2, 3} {
		t.Run(fmt.Sprint(lost), func(t *testing.T) {
			dir := t.TempDir()
			j := startBacklog(t, dir, "retention.ms", "0", retentionGroups, group)
			j.startShareGroup()
			j.Stop()
			putBack := brokertest.RemoveSegment(t, filepath.Join(dir, "jobs-0"), int64(lost))

			j = open(brokertest.Start(t, dir, settings()...))
			w := j.worker("w")
			w.acquire(0, lost-1)
			w.wantFetch("", noWait)
			if lost > 0 {
				w.close(acks(0, int64(lost-1), sharepartition.Accept))
			}
			j.wantExplained(fmt.Sprintf("Its offsets %d to %[1]d are missing", lost))
			j.wantExplained("share groups wait there")
			next := max(int64(lost), j.Partition("jobs", 0).Log.StartOffset())
			kafkatest.WantCode(t, "a consumer at the gap", j.Dial().Fetch("jobs", 0, next, 0).ErrorCode, kerr.KafkaStorageError)
			j.awaitLosses("[]")
			j.Stop()
			putBack()

			open(brokertest.Start(t, dir, settings()...)).worker("w").acquire(lost, 3)
		})
	}
}

func TestRetentionWaitsForOffsetsThatAConsumerHasSkipped(t *testing.T) {
	dir := t.TempDir()
	startBacklog(t, dir, "retention.ms", "0", retentionGroups, "audit").Stop()
	brokertest.RemoveSegment(t, filepath.Join(dir, "jobs-0"), 2)
	j := open(brokertest.Start(t, dir, settings()...))
	j.commit("audit", 4)
	j.wantRetained(1)
	j.wantExplained("it needs the missing offsets")
}

func TestJobsInAGapAreCounted(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ policy, losses, text string }{
		{"delete", "[{g jobs missing 1}]", "passed 1 record of jobs"},
		{"compact", "[{g jobs compacted 1}]", "as a compacted topic"},
	} {
		t.Run(c.policy, func(t *testing.T) {
			dir := t.TempDir()
			j := startBacklog(t, dir)
			j.startShareGroup()
			j.Stop()
			brokertest.RemoveSegment(t, filepath.Join(dir, "jobs-0"), 1)
			brokertest.Start(t, dir, settings()...).Stop()
			brokertest.Must(t, os.Remove(filepath.Join(dir, "jobs-0", log.LossFile)))

			j = open(brokertest.Start(t, dir, settings("log.cleanup.policy", c.policy, "log.cleaner.enable", "false")...))
			w := j.worker("w")
			w.acquire(0, 0)
			w.acquire(2, 3)
			j.awaitLosses(c.losses)
			j.wantExplained(c.text)
		})
	}
}

func TestDeliveryWaitsForMissingOffsets(t *testing.T) {
	t.Parallel()
	n := startTopics(t)
	n.send("a 1h", "b 2h")
	n.want(2)
	n.Stop()
	putBack := brokertest.RemoveSegment(t, filepath.Join(n.dir, source+"-0"), 0)
	n.clock.move(3 * time.Hour)
	n.start().send("c")
	n.awaitProblem("offsets 0 to 1 are missing")
	n.Stop()
	putBack()
	n.start().want(0, "a", "b", "c")
}

func TestLostMarkerIsExplained(t *testing.T) {
	dir := t.TempDir()
	j := startBacklog(t, dir)
	j.admin.FindTxnCoordinator("txn")
	txn := j.admin.InitTxn("txn", false)
	kafkatest.WantCode(t, "adding the partition", txn.AddPartitions(jobTopic, 0), nil)
	kafkatest.WantCode(t, "writing", txn.Write(9, jobTopic, 0, "job"), nil)
	j.write("job")
	brokertest.Must(t, j.Partition(jobTopic, 0).Log.ReportLoss(log.Loss{From: 5, To: 6, Reason: "test"}))
	j.wantExplained("Its marker may be lost: offsets 5 to 5 are missing")
}

func TestRedeliveryFindsAWrongChecksum(t *testing.T) {
	dir := t.TempDir()
	j := startBacklog(t, dir)
	j.startShareGroup()
	w := j.worker("w")
	w.acquire(0, 3) // so that the next worker has to wait for the release
	w.close(acks(1, 3, sharepartition.Accept))
	file, err := os.OpenFile(filepath.Join(dir, "jobs-0", "00000000000000000000.log"), os.O_WRONLY, 0)
	brokertest.Must(t, err)
	_, err = file.WriteAt([]byte("rot!"), batch.CRCPos)
	brokertest.Must(t, err, file.Close())
	j.worker("next").wantFetch("0-0/2")
	waittest.For(t, func() bool { return brokertest.Part[*scrub.Scrubber](j.Broker).Stats().Damaged == 1 })
}
