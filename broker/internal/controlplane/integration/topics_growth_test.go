package integration_test

import (
	"fmt"
	"math"
	"runtime"
	"testing"
	"weak"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// leastAllocated returns the bytes that the process allocates in the cheapest of some calls.
func leastAllocated(do func(i int)) uint64 {
	least := uint64(math.MaxUint64)
	for i := range 10 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		do(i)
		runtime.ReadMemStats(&after)
		least = min(least, after.TotalAlloc-before.TotalAlloc)
	}
	return least
}

func TestChangingOneTopicDoesNotVisitTheOthers(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	cost := func(first, end int) uint64 {
		var topics []kmsg.CreateTopicsRequestTopic
		for i := first; i < end; i++ {
			topics = append(topics, kafkatest.NewTopic(fmt.Sprint("other-", i), 1, 1))
		}
		b.Call(5, kafkatest.CreateTopicsRequest(topics...)).Response()
		if b.Topic(fmt.Sprint("other-", end-1)) == nil {
			t.Fatal("the topics were not created")
		}
		return leastAllocated(func(i int) {
			name := fmt.Sprint("new-", end+i)
			c.CreateTopic(name, 1)
			if code := c.SetTopicConfig(name, "retention.ms", "86400000"); code != 0 {
				t.Fatalf("error code %d", code)
			}
			b.DeleteTopic(name)
		})
	}
	if few, many := cost(0, 150), cost(150, 1500); 2*many > 3*few {
		t.Errorf("%d bytes are allocated beside 1,500 topics, and %d beside 150", many, few)
	}
}

func TestDeletedLogLeavesTheHeap(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b := brokertest.Start(t, dir)
		b.Dial().CreateTopic("t", 1)
		b.Stop()
		b = brokertest.Start(t, dir, "log.initial.task.delay.ms", "86400000")
		deleted := weak.Make(b.Partition("t", 0).Log)
		b.DeleteTopic("t")
		waittest.For(t, func() bool {
			runtime.GC()
			return deleted.Value() == nil
		})
	})
}

func TestDeleteRecordsDoesNotVisitOtherTopics(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "log.initial.task.delay.ms", "86400000")
	c := b.Dial()
	c.CreateTopic("t", 1)
	cost := func(other string, partitions int32) uint64 {
		c.CreateTopic(other, partitions)
		return leastAllocated(func(int) {
			c.Produce("t", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
			l := b.Partition("t", 0).Log
			b.Call(2, kafkatest.DeleteRecordsRequest("t", 0, -1)).Response()
			if l.StartOffset() != l.EndOffset() {
				t.Fatalf("the log starts at %d and ends at %d", l.StartOffset(), l.EndOffset())
			}
		})
	}
	if few, many := cost("few", 150), cost("many", 1350); 4*many > 5*few {
		t.Errorf("%d bytes are allocated beside 1,500 partitions, and %d beside 150", many, few)
	}
}
