package integration_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

// With version 12 the request outlives its handler, while the coordinator adds the partitions.
func TestRequestAboveAnEighthOfTheMemoryIsAppended(t *testing.T) {
	b, c := brokertest.StartTxns(t, t.TempDir(), "num.partitions", "4", "message.max.bytes", "7000000",
		"gregor.memory.limit.bytes", "41943040")
	c.AutoCreate("out")
	p := c.InitTxn("t", true)
	sizes := []int{1, 6_000_000, 8_000_000, 1000}
	r := p.BatchRequest("out", 0, "a")
	for partition := 1; partition < len(sizes); partition++ {
		other := p.BatchRequest("out", int32(partition), strings.Repeat("x", sizes[partition]))
		r.Topics[0].Partitions = append(r.Topics[0].Partitions, other.Topics[0].Partitions...)
	}
	for i, got := range kafkatest.Do[*kmsg.ProduceResponse](c, 12, r).Topics[0].Partitions {
		wantCode, wantEnd := int16(0), int64(1)
		if sizes[i] > 7_000_000 {
			wantCode, wantEnd = kerr.MessageTooLarge.Code, 0
		}
		if end := b.Topic("out").Partition(int32(i)).Log.EndOffset(); got.ErrorCode != wantCode || end != wantEnd {
			t.Errorf("a value of %d bytes: error %d, and the log ends at %d", sizes[i], got.ErrorCode, end)
		}
	}
}
