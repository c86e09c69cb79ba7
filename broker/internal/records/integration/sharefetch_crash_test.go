package integration_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// The worker fetches ahead from two partitions, and loses all that it holds whenever one job is among them.
func TestCrashingJobIsGivenUpAlone(t *testing.T) {
	type job struct {
		partition int32
		offset    int64
	}
	for limit := 2; limit <= 10; limit++ {
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			t.Parallel()
			b := brokertest.Start(t, t.TempDir(), settings("group.share.delivery.count.limit", fmt.Sprint(limit))...)
			j := create(b, b.Dial(), 2)
			j.writeAt(0, kafkatest.NowMillis(), "a b crash d")
			j.writeAt(1, kafkatest.NowMillis(), "e f g h")
			w, crashes, done := j.worker("w"), 0, 0
			waittest.Until(t, func() error {
				var held []job
				for range 3 {
					for _, topic := range w.fetch(partitions(0, 1), noWait).Topics {
						for _, p := range topic.Partitions {
							for _, a := range p.AcquiredRecords {
								for offset := a.FirstOffset; offset <= a.LastOffset; offset++ {
									held = append(held, job{p.Partition, offset})
								}
							}
						}
					}
				}
				if slices.Contains(held, job{0, 2}) {
					w.close()
					crashes++
					w.id, w.epoch, held = fmt.Sprint("w", crashes), 0, nil
				}
				for _, h := range held {
					r := w.ackRequest(acks(h.offset, h.offset, accept))
					r.Topics[0].Partitions[0].Partition = h.partition
					kafkatest.WantCode(t, "accepting", ackCode(kafkatest.Do[kmsg.Response](w.Client, 2, r)), nil)
					done++
				}
				return waittest.Equal(fmt.Sprintf("%d done, %d crashes", done, crashes), fmt.Sprintf("7 done, %d crashes", limit))
			})
		})
	}
}

// Each round has two requests, so the epoch of the session would let every fetch begin with the same partition.
func TestLastDeliveryComesAloneBesideABusyPartition(t *testing.T) {
	for busy := range int32(2) {
		t.Run(fmt.Sprint(busy), func(t *testing.T) {
			t.Parallel()
			b := brokertest.Start(t, t.TempDir(), settings("group.share.delivery.count.limit", "2")...)
			j := create(b, b.Dial(), 2)
			w, quiet := j.worker("w"), 1-busy
			prefix := []string{"", "1: "}
			acknowledge := func(partition int32, offset int64, kind int8) {
				r := w.ackRequest(acks(offset, offset, kind))
				r.Topics[0].Partitions[0].Partition = partition
				kafkatest.WantCode(t, "acknowledging", ackCode(kafkatest.Do[kmsg.Response](w.Client, 2, r)), nil)
			}
			j.writeAt(busy, kafkatest.NowMillis(), "a")
			w.wantFetch(prefix[busy]+"0-0/1", partitions(busy))
			acknowledge(busy, 0, accept)
			j.writeAt(quiet, kafkatest.NowMillis(), "good")
			w.wantFetch(prefix[quiet]+"0-0/1", partitions(quiet))
			acknowledge(quiet, 0, release)

			for offset := int64(1); offset <= 2; offset++ {
				j.writeAt(busy, kafkatest.NowMillis(), "crash")
				resp := w.fetch(partitions(0, 1))
				if describe(resp) == prefix[quiet]+"0-0/2" {
					return
				}
				wantResponse(t, resp, fmt.Sprintf("%s%d-%[2]d/1", prefix[busy], offset))
				acknowledge(busy, offset, accept)
			}
			t.Fatal("the last delivery was passed over twice")
		})
	}
}
