package integration_test

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// Workers accept, release and reject at random, and now and then leave with records in hand.
func TestFranzGoWorkersFinishEveryRecordOnce(t *testing.T) {
	t.Parallel()
	const partitionCount, batches, perBatch, workers = 2, 100, 5, 6
	b := brokertest.Start(t, t.TempDir(), settings("group.share.partition.max.record.locks", "100",
		"group.share.max.record.lock.duration.ms", "3600000", "group.share.record.lock.duration.ms", "3600000",
		"group.share.min.heartbeat.interval.ms", "50", "group.share.heartbeat.interval.ms", "50",
		"group.share.assignment.interval.ms", "0", "group.share.delivery.count.limit", "10")...)
	j := &jobs{Broker: b, admin: b.Dial()}
	j.id = j.admin.CreateTopic(jobTopic, partitionCount).TopicID
	j.configure("share.auto.offset.reset", "earliest")

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	var finished [partitionCount][batches / partitionCount * perBatch]atomic.Bool
	for i := range workers {
		running.Go(func() {
			random := rand.New(rand.NewPCG(uint64(i), 1))
			for ctx.Err() == nil {
				work(ctx, j, random, func(r *kgo.Record) kgo.AckStatus {
					done := &finished[r.Partition][r.Offset]
					if done.Load() {
						t.Errorf("offset %d of partition %d is delivered after it was finished", r.Offset, r.Partition)
					}
					if r.DeliveryCount() < 3 && random.IntN(5) == 0 {
						return kgo.AckRelease
					}
					done.Store(true)
					return []kgo.AckStatus{kgo.AckAccept, kgo.AckReject}[random.IntN(2)]
				})
			}
		})
	}
	for i := range int32(batches) {
		j.writeAt(i%partitionCount, kafkatest.NowMillis(), "a b c d e")
	}
	waittest.For(t, func() bool { s := j.stats(); return s.Accepted+s.Rejected == batches*perBatch })
	stop()
	waittest.For(t, func() bool { s := j.stats(); return s.Sessions == 0 && s.Partitions == 0 })
}

// work runs one client for some polls.
func work(ctx context.Context, j *jobs, random *rand.Rand, decide func(*kgo.Record) kgo.AckStatus) {
	options := []kgo.Opt{
		kgo.SeedBrokers(j.Addr()), kgo.ShareGroup(group), kgo.ConsumeTopics(jobTopic),
		kgo.Dialer(kafkatest.Network(j.T).DialContext),
		kgo.ShareMaxRecords(1 + random.Int32N(20)), kgo.FetchMaxWait(10 * time.Millisecond),
	}
	if random.IntN(2) == 0 {
		options = append(options, kgo.ShareMaxRecordsStrict())
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		j.T.Error(err)
		return
	}
	defer client.Close()
	for ctx.Err() == nil && random.IntN(30) > 0 {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { r.Ack(decide(r)) })
	}
}
