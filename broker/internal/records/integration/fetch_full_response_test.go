package integration_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

func TestAFullResponseReadsNoMoreFiles(t *testing.T) {
	const partitions = 60
	disk := faultfs.New(vfs.OS())
	c := brokertest.New(t, broker.Config{FS: disk}, t.TempDir()).MustStart().Dial()
	c.CreateTopic("t", partitions)
	records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
	req := kafkatest.FetchRequest("t", 0, 0, 0)
	req.MaxBytes = int32(len(records)) * 3 / 2
	template, parts := req.Topics[0].Partitions[0], make([]kmsg.FetchRequestTopicPartition, partitions)
	for i := range int32(partitions) {
		for range 2 {
			kafkatest.WantCode(t, "writing", c.Produce("t", i, records).ErrorCode, nil)
		}
		parts[i] = template
		parts[i].Partition = i
	}
	parts[partitions-1].FetchOffset = 100
	req.Topics[0].Partitions = parts

	disk.Record()
	got := kafkatest.Do[*kmsg.FetchResponse](c, 11, req).Topics[0].Partitions
	read := map[string]bool{}
	for _, op := range disk.Transcript() {
		if op.Kind == faultfs.Read && strings.HasSuffix(op.Name, ".log") {
			read[op.Name] = true
		}
	}
	if len(read) == 0 || len(read) > partitions/2 {
		t.Errorf("%d segments were read for a response that holds one batch", len(read))
	}
	if p := got[partitions-2]; p.ErrorCode != 0 || p.HighWatermark != 2 {
		t.Errorf("a partition without room has the response %+v", p)
	}
	kafkatest.WantCode(t, "a wrong offset without room", got[partitions-1].ErrorCode, kerr.OffsetOutOfRange)
}
