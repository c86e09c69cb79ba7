package integration_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/groupconfig"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func quickShareGroups(more ...string) []string {
	return kafkatest.QuickGroups(append(more, "share.coordinator.state.topic.num.partitions", "1",
		"group.share.delivery.count.limit", "3",
		"group.share.min.heartbeat.interval.ms", "50", "group.share.heartbeat.interval.ms", "50")...)
}

// workAndReject runs a member that rejects the value "bad", releases "flaky" and accepts the rest, until stop is called.
func workAndReject(t testing.TB, b *brokertest.Broker) (stop func()) {
	client := brokertest.NewClient(t, kgo.SeedBrokers(b.Addr()), kgo.ShareGroup(deadLetterGroup), kgo.ConsumeTopics("jobs"),
		kgo.FetchMaxWait(20*time.Millisecond), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer client.Close()
		for ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				switch string(r.Value) {
				case "bad":
					r.Ack(kgo.AckReject)
				case "flaky":
					r.Ack(kgo.AckRelease)
				default:
					r.Ack(kgo.AckAccept)
				}
			})
			_ = client.FlushAcks(ctx) // the records come again if this fails
		}
	}()
	stop = func() { cancel(); <-ended }
	t.Cleanup(stop)
	return stop
}

// startOffset returns the group's stored start offset in jobs-0, or -1.
func startOffset(c *kafkatest.Client) int64 {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{
		GroupID: deadLetterGroup,
		Topics:  []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: "jobs", Partitions: []int32{0}}},
	}}
	for _, topic := range kafkatest.Do[*kmsg.DescribeShareGroupOffsetsResponse](c, 1, req).Groups[0].Topics {
		if p := topic.Partitions[0]; p.ErrorCode == 0 {
			return p.StartOffset
		}
	}
	return -1
}

func TestRejectedAndExhaustedRecords(t *testing.T) {
	t.Parallel()
	f := startDeadLetters(t, quickShareGroups(autoCreate, "true")...)
	configure(f.client, "dlq.jobs", true)
	f.produce(batch.None, "ok", "bad", "ok", "flaky", "ok")
	workAndReject(t, f.broker)
	waittest.For(t, func() bool { return startOffset(f.client) == 5 })

	letters := read(t, f.client, "dlq.jobs", 0)
	wantLetters(t, letters, "1:bad 3:flaky")
	if got := letters[1].header("__dlq.errors.delivery.count"); got != "3" {
		t.Errorf("the released record was delivered %s times, want 3", got)
	}
}

func TestResumedAfterACrash(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := brokertest.Start(t, dir, quickShareGroups()...)
	b.Dial().CreateTopic("jobs", 1)
	f := newFixture(b, 0)
	configure(f.client, "dlq.jobs", true)
	f.produce(batch.None, "ok", "bad", "ok")
	stop := workAndReject(t, b)
	waittest.For(t, func() bool { return stats(b).Failures > 0 })
	stop()
	b.Kill()

	b = brokertest.Start(t, dir, quickShareGroups()...)
	c := b.Dial()
	c.CreateTopic("dlq.jobs", 1, acceptKey, "true")
	workAndReject(t, b)
	waittest.For(t, func() bool { return startOffset(c) == 3 })
	letters := read(t, c, "dlq.jobs", 0)
	wantLetters(t, letters, "1:bad")
	if got := letters[0].header("__dlq.errors.delivery.count"); got != "1" {
		t.Errorf("the rejected record was delivered %s times, want 1", got)
	}
}

func TestTopicOnOtherBrokers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.NewCluster(t, 3, quickShareGroups("offsets.topic.replication.factor", "1",
			"share.coordinator.state.topic.replication.factor", "3")...).OnZooKeeper().StartAll()
		cluster.CreateTopic("jobs", []int32{0})
		cluster.CreateTopic("dlq.jobs", []int32{1, 2}, acceptKey, "true")
		source := cluster.Brokers[0]
		f := newFixture(source, 0)
		configure(f.client, "dlq.jobs", true)
		settings := brokertest.Part[*groupconfig.Source](source)
		waittest.For(t, func() bool { return settings.DeadLetters() && settings.Share(deadLetterGroup).CopyDeadLetters })
		f.produce(batch.None, "ok", "bad")
		stop := workAndReject(t, source)
		waittest.For(t, func() bool { return stats(source).Written == 1 })
		stop()

		// The first dead letter was committed, so the next leader has it.
		cluster.Brokers[1].Kill()
		f.reject(0, 0)
		f.awaitDone(1)
		wantLetters(t, read(t, cluster.Leader("dlq.jobs", 0).Dial(), "dlq.jobs", 0), "1:bad 0:ok")
	})
}
