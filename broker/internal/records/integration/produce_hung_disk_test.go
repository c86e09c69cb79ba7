package integration_test

import (
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
	"gregor/log/vfs/faultfs"
)

// The connection's own goroutine writes to the commit log, but the request's timeout must not depend on that.
func TestProduceTimesOutWhileSyncsHang(t *testing.T) {
	b, faults := brokertest.StartFaulty(t, t.TempDir())
	c := b.Dial()
	c.AutoCreate("hung")
	produce := func(timeoutMillis int32) kmsg.ProduceResponseTopicPartition {
		record := kafkatest.NewRecord("k", "v", kafkatest.NowMillis())
		r := kafkatest.ProduceRequest("hung", 0, -1, kafkatest.Batch(t, batch.None, record))
		r.TimeoutMillis = timeoutMillis
		return kafkatest.Do[*kmsg.ProduceResponse](c, 9, r).Topics[0].Partitions[0]
	}
	const patient, before = 120_000, 20
	for range before { // the commit log is created by the first appends
		if p := produce(patient); p.ErrorCode != 0 {
			t.Fatalf("error %d with a good disk", p.ErrorCode)
		}
	}

	gate := make(chan struct{})
	resume := sync.OnceFunc(func() { close(gate) })
	defer resume()
	faults.Add(faultfs.Rule{Kind: faultfs.Sync, Block: gate})
	for range 2 {
		if p := produce(10); p.ErrorCode != kerr.RequestTimedOut.Code {
			t.Fatalf("error %d with a hung disk, want REQUEST_TIMED_OUT", p.ErrorCode)
		}
	}
	resume()
	if p := produce(patient); p.ErrorCode != 0 || p.BaseOffset != before+2 {
		t.Errorf("afterwards: error %d and offset %d, want offset %d", p.ErrorCode, p.BaseOffset, before+2)
	}
}
