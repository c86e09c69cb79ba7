package integration_test

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/records/sharefetch/deadletter"
	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs/faultfs"
)

func TestHeadersAndPartition(t *testing.T) {
	t.Parallel()
	f := startDeadLetters(t)
	f.client.CreateTopic("dlq.jobs", 2, acceptKey, "true")
	configure(f.client, "dlq.jobs", false)
	third := newFixture(f.broker, 3)
	third.queue.Add([]sharepartition.DeadLetter{
		{First: 9, Last: 9, DeliveryCount: 5},
		{First: 7, Last: 7, DeliveryCount: 2, Rejected: true},
	})
	third.awaitDone(2)

	letters := read(t, f.client, "dlq.jobs", 1)
	wantLetters(t, letters, "7: 9:")
	id := f.broker.Topic("jobs").ID
	want := []string{
		"__dlq.errors.topic=jobs", "__dlq.errors.partition=3", "__dlq.errors.offset=7", "__dlq.errors.group=workers",
		"__dlq.errors.delivery.count=2", "__dlq.errors.message=Offset rejected by client.",
		"gregor.dlq.topic.id=" + base64.RawURLEncoding.EncodeToString(id[:]),
	}
	if l := letters[0]; !slices.Equal(l.headers, want) || l.key != nil || l.value != nil {
		t.Errorf("got %q, want no key, no value and the headers %q", l, want)
	}
	if got := letters[1].header("__dlq.errors.message"); got != "Offset delivery count exceeded the threshold." {
		t.Errorf("the cause is %q", got)
	}

	f.reject(0, 0)
	f.awaitDone(1)
	if n := strings.Count(f.logged.String(), "first dead letter"); n != 1 {
		t.Errorf("%d lines about the first dead letter:\n%s", n, f.logged)
	}
	if got, want := stats(f.broker), (deadletter.Stats{Group: deadLetterGroup, Written: 3}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestCopies(t *testing.T) {
	t.Parallel()
	f := startDeadLetters(t, "gregor.metrics.listener", "127.0.0.1:0")
	f.client.CreateTopic("dlq.jobs", 1, acceptKey, "true")
	configure(f.client, "dlq.jobs", true)
	f.produce(batch.None, "a", "b")
	f.produce(batch.Zstd, "c", "d", "e")
	f.produce(batch.Gzip, "f", "g")
	kafkatest.Do[*kmsg.DeleteRecordsResponse](f.client, 2, kafkatest.DeleteRecordsRequest("jobs", 0, 1))
	f.queue.Add([]sharepartition.DeadLetter{{First: 0, Last: 2}, {First: 4, Last: 4}, {First: 6, Last: 6}})
	f.awaitDone(5)

	letters := read(t, f.client, "dlq.jobs", 0)
	wantLetters(t, letters, "0: 1:b 2:c 4:e 6:g")
	if !strings.Contains(letters[0].header(uncopied), "removed") || letters[1].header(uncopied) != "" {
		t.Errorf("only the deleted record should have %s: %q", uncopied, letters)
	}
	if string(letters[1].key) != "key" {
		t.Errorf("the key is %q", letters[1].key)
	}
	for _, want := range []string{`written_total{group="workers"} 5`, `uncopied_total{group="workers"} 1`} {
		if !strings.Contains(f.broker.Scrape(), "gregor_share_dead_letters_"+want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
}

func TestDamagedRecord(t *testing.T) {
	t.Parallel()
	f := startDeadLetters(t)
	f.client.CreateTopic("dlq.jobs", 1, acceptKey, "true")
	configure(f.client, "dlq.jobs", true)
	f.produce(batch.None, "damaged")
	f.produce(batch.None, "whole")
	segment := filepath.Join(f.broker.Partition("jobs", 0).Log.Dir(), "00000000000000000000.log")
	file, err := os.OpenFile(segment, os.O_WRONLY, 0)
	brokertest.Must(t, err)
	_, err = file.WriteAt([]byte("X"), batch.HeaderSize+10)
	brokertest.Must(t, err, file.Close())
	f.reject(0, 1)
	f.awaitDone(2)

	letters := read(t, f.client, "dlq.jobs", 0)
	wantLetters(t, letters, "0: 1:whole")
	if got := letters[0].header(uncopied); !strings.Contains(got, "corrupt") {
		t.Errorf("%s is %q", uncopied, got)
	}
}

func TestSizeLimit(t *testing.T) {
	t.Parallel()
	noise := make([]byte, 5000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	small, compressible := strings.Repeat("s", 1500), strings.Repeat("c", 50_000)
	for compression, want := range map[string]string{
		"producer":     fmt.Sprintf("0:%s 1:%[1]s 2:%[1]s 3: 4:%s 5:last", small, compressible),
		"uncompressed": fmt.Sprintf("0:%s 1:%[1]s 2:%[1]s 3: 4: 5:last", small),
	} {
		f := startDeadLetters(t)
		f.client.CreateTopic("dlq.jobs", 1, acceptKey, "true", "max.message.bytes", "4000",
			"compression.type", compression)
		configure(f.client, "dlq.jobs", true)
		f.produce(batch.LZ4, small, small, small, string(noise), compressible, "last")
		f.reject(0, 5)
		f.awaitDone(6)

		letters := read(t, f.client, "dlq.jobs", 0)
		wantLetters(t, letters, want)
		if got := letters[3].header(uncopied); !strings.Contains(got, "max.message.bytes is 4000") {
			t.Errorf("%s is %q", uncopied, got)
		}
		f.awaitLog("without the key and value")
	}
}

// The readers of a dead-letter topic need not have the codec of the jobs' producer.
func TestDeadLettersAreCompressedOnlyToFit(t *testing.T) {
	t.Parallel()
	for limit, want := range map[string]batch.Codec{"4000000": batch.None, "100000": batch.Gzip} {
		f := startDeadLetters(t)
		f.client.CreateTopic("dlq.jobs", 1, acceptKey, "true", "max.message.bytes", limit)
		configure(f.client, "dlq.jobs", true)
		f.produce(batch.Zstd, strings.Repeat("c", 1_100_000))
		f.reject(0, 0)
		f.awaitDone(1)

		if got := f.client.StoredEntries("dlq.jobs"); len(got) != 1 || got[0].Codec != want {
			t.Errorf("max.message.bytes=%s: stored %+v, want codec %d", limit, got, want)
		}
	}
}

func TestDeadLetterKeepsItsCodecIfGzipDoesNotFit(t *testing.T) {
	t.Parallel()
	noise := make([]byte, 50_000) // longer than the window of gzip
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	f := startDeadLetters(t)
	f.client.CreateTopic("dlq.jobs", 1, acceptKey, "true", "max.message.bytes", "200000")
	configure(f.client, "dlq.jobs", true)
	f.produce(batch.Zstd, strings.Repeat(string(noise), 10), "small")
	f.reject(0, 1)
	f.awaitDone(2)

	got := f.client.StoredEntries("dlq.jobs")
	if len(got) != 2 || got[0].Codec != batch.Zstd || got[1].Codec != batch.None {
		t.Errorf("stored %+v, want one batch with zstd and one without compression", got)
	}
}

func TestManyLettersShareBatches(t *testing.T) {
	t.Parallel()
	f := startDeadLetters(t)
	f.client.CreateTopic("dlq.jobs", 1, acceptKey, "true")
	configure(f.client, "dlq.jobs", true)
	const n = 20_000
	f.produce(batch.Snappy, slices.Repeat([]string{"v"}, n)...)
	f.reject(0, n-1)
	f.awaitDone(n)
	letters := read(t, f.client, "dlq.jobs", 0)
	for i, l := range letters {
		if l.header("__dlq.errors.offset") != fmt.Sprint(i) || string(l.value) != "v" {
			t.Fatalf("dead letter %d is %q", i, l)
		}
	}
	first, err := batch.ReadEntry(f.client.Fetch("dlq.jobs", 0, 0, 0).RecordBatches)
	if brokertest.Must(t, err); len(letters) != n || first.LastOffset < 1000 {
		t.Errorf("%d dead letters, of which %d are in the first batch", len(letters), first.LastOffset+1)
	}
}

// Each of these keeps the dead letter waiting, with a line that names the fix, until the group gets a usable topic.
func TestUnusableTopic(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		topic  string
		config []string // nil: the topic does not exist
		want   string
	}{
		"missing":     {"dlq.x", nil, "does not exist; create it with " + acceptKey},
		"prefix":      {"orders", []string{acceptKey, "true"}, "errors.deadletterqueue.topic.name.prefix"},
		"not enabled": {"dlq.x", []string{}, "set " + acceptKey + "=true on it"},
		"tiny limit":  {"dlq.x", []string{acceptKey, "true", "max.message.bytes", "100"}, "raise the topic's"},
		"compacted":   {"dlq.x", []string{acceptKey, "true", "cleanup.policy", "compact"}, "set cleanup.policy=delete"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := startDeadLetters(t)
			if c.config != nil {
				f.client.CreateTopic(c.topic, 1, c.config...)
			}
			configure(f.client, c.topic, false)
			f.reject(0, 0)
			f.awaitLog("dead letters cannot be written")
			_, line, _ := strings.Cut(f.logged.String(), "dead letters cannot be written")
			s := stats(f.broker)
			if !strings.Contains(line, c.want) || s.Waiting != 1 || s.Failures == 0 || f.done.Load() != 0 {
				t.Fatalf("counters %+v after %s", s, line)
			}
			f.broker.AwaitStuck(problem.DeadLettersWaiting, c.want)

			f.client.CreateTopic("dlq.jobs", 1, acceptKey, "true")
			configure(f.client, "dlq.jobs", false)
			f.awaitDone(1)
			wantLetters(t, read(t, f.client, "dlq.jobs", 0), "0:")
			f.broker.AwaitUnstuck(problem.DeadLettersWaiting)
		})
	}
}

func TestGivingUp(t *testing.T) {
	t.Parallel()
	f := startDeadLetters(t)
	configure(f.client, "dlq.missing", false)
	closed := newFixture(f.broker, 1)
	closed.reject(0, 9)
	f.reject(0, 1)
	closed.queue.Close()
	closed.reject(10, 10)
	waittest.For(t, func() bool { return stats(f.broker).Waiting == 2 })

	f.client.MustAlter(kmsg.ConfigResourceTypeGroupConfig, deadLetterGroup, kafkatest.Delete(topicKey))
	f.awaitDone(2)
	f.awaitLog("given up records without dead letters")
	if n := closed.done.Load(); n != 0 {
		t.Errorf("the closed queue has reported %d dead letters", n)
	}
}

func TestDoneOnlyAfterTheSync(t *testing.T) {
	t.Parallel()
	b, faults := brokertest.StartWithoutCommitLog(t)
	c := b.Dial()
	c.CreateTopic("jobs", 1)
	c.CreateTopic("dlq.jobs", 1, acceptKey, "true")
	configure(c, "dlq.jobs", false)
	f := newFixture(b, 0)
	gate, entered := make(chan struct{}), make(chan struct{}, 100)
	faults.Add(faultfs.Rule{Match: brokertest.SyncsRecords, Block: gate, Entered: entered})
	f.reject(0, 0)
	waittest.For(t, func() bool { return b.Partition("dlq.jobs", 0).Log.EndOffset() == 1 })
	<-entered
	for offset := range int64(50) {
		f.reject(offset+1, offset+1)
	}
	early := f.done.Load()
	close(gate)
	f.awaitDone(51)
	if batches := len(c.StoredEntries("dlq.jobs")); early != 0 || batches != 2 {
		t.Errorf("%d dead letters were done before the sync, and there are %d batches; want 0 and 2", early, batches)
	}
}

func TestCopyKeepsTheHeadersOfTheRecord(t *testing.T) {
	t.Parallel()
	f := startDeadLetters(t)
	f.client.CreateTopic("dlq.jobs", 1, acceptKey, "true")
	f.client.CreateTopic("dlq.later", 1, acceptKey, "true", "gregor.deliver.to", "jobs", "gregor.deliver.after.ms", "86400000")
	var builder batch.Builder
	builder.Reset(batch.Options{})
	var headers []batch.RecordHeader
	for _, key := range []string{"trace", "__dlq.errors.offset", uncopied, "trace", "gregor-deliver-after"} {
		headers = append(headers, batch.RecordHeader{Key: key, Value: []byte("1s")})
	}
	builder.Append(kafkatest.NowMillis(), nil, []byte("bad"), headers...)
	builder.Append(kafkatest.NowMillis(), nil, []byte("bare"))
	job, err := builder.Finish(nil)
	brokertest.Must(t, err)
	kafkatest.WantCode(t, "produce", f.client.Produce("jobs", 0, job).ErrorCode, nil)

	for i, c := range []struct{ topic, want string }{
		{"dlq.jobs", "trace=1s trace=1s gregor-deliver-after=1s"},
		{"dlq.later", "trace=1s trace=1s"},
	} {
		configure(f.client, c.topic, true)
		f.reject(0, 1)
		f.awaitDone(int64(2 * (i + 1)))
		letters := read(t, f.client, c.topic, 0)
		wantLetters(t, letters, "0:bad 1:bare")
		const kafkas = 6
		if got := strings.Join(letters[0].headers[kafkas:], " "); got != c.want || len(letters[1].headers) != kafkas {
			t.Errorf("%s has the headers %q and %q, want %q after Kafka's in the first only",
				c.topic, letters[0].headers, letters[1].headers, c.want)
		}
	}
}

func TestDeletedDeadLetterTopicIsReportedBeforeAJobFails(t *testing.T) {
	t.Parallel()
	f := startDeadLetters(t)
	f.client.CreateTopic("dlq.jobs", 1, acceptKey, "true")
	configure(f.client, "dlq.jobs", false)
	f.broker.DeleteTopic("dlq.jobs")
	f.broker.AwaitStuck(problem.DeadLetterTopicMissing, ": gregor topic create dlq.jobs")
	f.client.CreateTopic("dlq.jobs", 1, acceptKey, "true")
	f.broker.AwaitUnstuck(problem.DeadLetterTopicMissing)
}
