package integration_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

var workerBatches = flag.Int("worker-batches", 200, "batches of ten records for TestManyWorkers")

// Neither fetches nor locks expire here, so a lost wakeup leaves records unfinished.
func TestManyWorkers(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), settings("group.share.partition.max.record.locks", "100",
		"group.share.max.record.lock.duration.ms", "3600000", "group.share.record.lock.duration.ms", "3600000")...)
	j := create(b, b.Dial(), 2)
	total := 10 * *workerBatches
	accepted := [2][]atomic.Bool{make([]atomic.Bool, total), make([]atomic.Bool, total)}
	var running sync.WaitGroup
	for i := range 100 {
		running.Go(func() {
			random := rand.New(rand.NewPCG(uint64(i), 1))
			for life := 0; j.worker(fmt.Sprint(i, "-", life)).workUntilFailure(random, accepted); life++ {
			}
		})
	}
	for i := range int32(*workerBatches) {
		j.writeAt(i%2, kafkatest.NowMillis(), strings.Repeat("x ", 10))
	}
	waittest.For(t, func() bool { return j.stats().Accepted == int64(total) })
	j.DeleteTopic(jobTopic)
	running.Wait()
	waittest.For(t, func() bool { s := j.stats(); return s.Sessions == 0 && s.Partitions == 0 })
}

// workUntilFailure accepts or releases records until it drops its connection at random. It reports false once the topic
// is gone.
func (w *worker) workUntilFailure(random *rand.Rand, accepted [2][]atomic.Bool) bool {
	defer w.Conn.Close()
	next := [2][]ack{}
	for {
		r := w.fetch(partitions(0, 1), func(r *kmsg.ShareFetchRequest) {
			r.MaxRecords, r.ShareAcquireMode = 1+random.Int32N(15), int8(random.IntN(2))
			r.Topics[0].Partitions[0].AcknowledgementBatches = next[0]
			r.Topics[0].Partitions[1].AcknowledgementBatches = next[1]
		})
		next = [2][]ack{}
		fail := random.IntN(20) == 0
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == kerr.UnknownTopicID.Code {
					return false
				}
				// Only a first delivery fails, so that no record reaches the limit.
				for _, a := range p.AcquiredRecords {
					fail = fail && a.DeliveryCount == 1
				}
			}
		}
		if r.ErrorCode != 0 || strings.ContainsAny(describe(r), "_") {
			w.T.Errorf("member %s got %s", w.id, describe(r))
			return false
		}
		if fail {
			return true
		}
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				next[p.Partition] = w.decide(random, p.AcquiredRecords, accepted[p.Partition])
			}
		}
	}
}

func (w *worker) decide(
	random *rand.Rand, acquired []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord, accepted []atomic.Bool,
) (list []ack) {
	for _, a := range acquired {
		decisions := acks(a.FirstOffset, a.LastOffset)
		for offset := a.FirstOffset; offset <= a.LastOffset; offset++ {
			decision := accept
			if a.DeliveryCount < 5 && random.IntN(5) == 0 {
				decision = release
			}
			if accepted[offset].Swap(decision == accept) {
				w.T.Errorf("offset %d is delivered after it was accepted", offset)
			}
			decisions.AcknowledgeTypes = append(decisions.AcknowledgeTypes, decision)
		}
		list = append(list, decisions)
	}
	return list
}
