package integration_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/records/sharefetch/deadletter"
	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

const (
	deadLetterGroup = "workers"
	acceptKey       = "errors.deadletterqueue.group.enable"
	topicKey        = "errors.deadletterqueue.topic.name"
	copyKey         = "errors.deadletterqueue.copy.record.enable"
	uncopied        = "gregor.dlq.copy.error"
	autoCreate      = "errors.deadletterqueue.auto.create.topics.enable"
)

// deadLetters is a queue for a partition of the topic "jobs", without a share partition that feeds it.
type deadLetters struct {
	t      testing.TB
	broker *brokertest.Broker
	client *kafkatest.Client
	logged *kafkatest.LogBuffer
	queue  *deadletter.Queue
	done   atomic.Int64 // offsets
}

func startDeadLetters(t testing.TB, settings ...string) *deadLetters {
	logged := new(kafkatest.LogBuffer)
	config := broker.Config{Logger: slog.New(slog.NewTextHandler(logged, nil))}
	b := brokertest.New(t, config, t.TempDir(), settings...).MustStart()
	b.Dial().CreateTopic("jobs", 4)
	f := newFixture(b, 0)
	f.logged = logged
	return f
}

func newFixture(b *brokertest.Broker, partition int32) *deadLetters {
	return newFixtureWith(b, b.Dial(), partition)
}

func newFixtureWith(b *brokertest.Broker, client *kafkatest.Client, partition int32) *deadLetters {
	f := &deadLetters{t: b.T, broker: b, client: client}
	key := sharestate.Key{Group: deadLetterGroup, TopicID: b.Topic("jobs").ID, Partition: partition}
	f.queue = brokertest.Part[*deadletter.Writer](b).NewQueue(key, func(letters []sharepartition.DeadLetter) {
		for _, l := range letters {
			f.done.Add(l.Last - l.First + 1)
		}
	})
	return f
}

func configure(c *kafkatest.Client, topic string, copied bool) {
	c.MustAlter(kmsg.ConfigResourceTypeGroupConfig, deadLetterGroup, kafkatest.Set(topicKey, topic),
		kafkatest.Set(copyKey, fmt.Sprint(copied)), kafkatest.Set("share.auto.offset.reset", "earliest"))
}

// produce appends one batch to jobs-0. The key of each record is "key".
func (f *deadLetters) produce(codec batch.Codec, values ...string) {
	var records []kafkatest.Record
	for _, v := range values {
		records = append(records, kafkatest.NewRecord("key", v, kafkatest.NowMillis()))
	}
	code := f.client.Produce("jobs", 0, kafkatest.Batch(f.t, codec, records...)).ErrorCode
	kafkatest.WantCode(f.t, "produce", code, nil)
}

func (f *deadLetters) reject(first, last int64) {
	f.queue.Add([]sharepartition.DeadLetter{{First: first, Last: last, DeliveryCount: 1, Rejected: true}})
}

func (f *deadLetters) awaitDone(n int64) {
	f.t.Helper()
	waittest.For(f.t, func() bool { return f.done.Load() == n })
}

func (f *deadLetters) awaitLog(text string) {
	f.t.Helper()
	waittest.For(f.t, func() bool { return strings.Contains(f.logged.String(), text) })
}

func stats(b *brokertest.Broker) deadletter.Stats {
	for _, s := range brokertest.Part[*deadletter.Writer](b).Stats() {
		return s
	}
	return deadletter.Stats{}
}

// letter is a record of a dead-letter topic.
type letter struct {
	key, value []byte
	headers    []string // as "key=value", in their order
}

func (l letter) header(key string) string {
	for _, h := range l.headers {
		if value, ok := strings.CutPrefix(h, key+"="); ok {
			return value
		}
	}
	return ""
}

// read returns the committed records of a partition.
func read(t testing.TB, c *kafkatest.Client, topic string, partition int32) (letters []letter) {
	t.Helper()
	for {
		stored := c.Fetch(topic, partition, int64(len(letters)), 0).RecordBatches
		entry, err := batch.ReadEntry(stored)
		if len(stored) == 0 {
			return letters
		}
		var reader batch.Reader
		if err == nil {
			err = reader.Reset(stored[:entry.Size], 0)
		}
		for r := new(batch.Record); err == nil && reader.Next(r); {
			l := letter{key: bytes.Clone(r.Key), value: bytes.Clone(r.Value)}
			for h := range r.Headers.All() {
				l.headers = append(l.headers, h.Key+"="+string(h.Value))
			}
			letters = append(letters, l)
		}
		brokertest.Must(t, err, reader.Err())
	}
}

// wantLetters compares the letters with "offset:value" for each.
func wantLetters(t testing.TB, letters []letter, want string) {
	t.Helper()
	var got []string
	for _, l := range letters {
		got = append(got, l.header("__dlq.errors.offset")+":"+string(l.value))
	}
	if strings.Join(got, " ") != want {
		t.Errorf("dead letters are %.200q, want %.200q", got, want)
	}
}
