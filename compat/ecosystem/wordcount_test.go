package ecosystem

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/internal/cluster"
	"gregor/compat/internal/long"
	"gregor/compat/internal/maven"
)

// testStreams counts words through a repartition topic and a RocksDB store. The second instance has an empty state
// directory, so it can continue the counts only from the changelog topic. Package txn tests Streams under SIGKILL.
func testStreams(t *testing.T, c cluster.Cluster) {
	// The second instance takes over at once, and does not wait for the session of the first to expire.
	const static = "group.instance.id=only"
	w := newWordCount(t, c, "streams")
	app := compile(t, maven.KafkaPrograms(), "StreamsWordCount")

	w.write(t, kgo.TryCommit)
	w.write(t, kgo.TryAbort)
	app.start(t, c.Bootstrap(), w.input, w.output, t.TempDir(), static)
	w.write(t, kgo.TryCommit)
	w.expectCounts(t)

	app.stop(syscall.SIGTERM)
	w.write(t, kgo.TryCommit)
	app.start(t, c.Bootstrap(), w.input, w.output, t.TempDir(), static)
	w.expectCounts(t)
}

// testFlink counts words with an exactly-once sink, kills the job, and resumes it from its last checkpoint.
func testFlink(t *testing.T, c cluster.Cluster) {
	long.Only(t)
	w := newWordCount(t, c, "flink")
	job := compile(t, maven.Flink(), "FlinkWordCount")
	checkpoints := t.TempDir()

	w.write(t, kgo.TryCommit)
	w.write(t, kgo.TryAbort)
	job.start(t, c.Bootstrap(), w.input, w.output, checkpoints)
	w.write(t, kgo.TryCommit)
	w.expectCounts(t)

	w.write(t, kgo.TryCommit) // the job is killed while it works on these
	job.stop(syscall.SIGKILL)
	w.write(t, kgo.TryCommit)
	job.start(t, c.Bootstrap(), w.input, w.output, checkpoints, lastCheckpoint(t, checkpoints))
	w.expectCounts(t)
}

// lastCheckpoint returns the folder of the newest checkpoint that Flink has completed.
func lastCheckpoint(t *testing.T, dir string) string {
	t.Helper()
	completed, err := filepath.Glob(filepath.Join(dir, "*", "chk-*", "_metadata"))
	must(t, err)
	last, highest := "", 0
	for _, metadata := range completed {
		checkpoint := filepath.Dir(metadata)
		id, err := strconv.Atoi(strings.TrimPrefix(filepath.Base(checkpoint), "chk-"))
		must(t, err)
		if id > highest {
			last, highest = checkpoint, id
		}
	}
	if last == "" {
		t.Fatalf("%s has no completed checkpoint", dir)
	}
	return last
}

// wordCount drives a program that reads words as values, and writes each word as a key with its count so far.
type wordCount struct {
	input, output string
	producer      *kgo.Client
	results       *reader
	want          map[string][]string // for each word: 1, 2, 3 and so on
	committed     int
}

func newWordCount(t *testing.T, c cluster.Cluster, name string) *wordCount {
	t.Helper()
	w := &wordCount{input: name + "-words", output: name + "-counts", want: map[string][]string{}}
	c.CreateTopic(t, w.input, 2, nil)
	c.CreateTopic(t, w.output, 2, nil)
	w.producer = c.Client(t, kgo.TransactionalID(w.input), kgo.TransactionTimeout(patience))
	w.results = newReader(t, c, w.output)
	return w
}

// write spreads words over both partitions in one transaction.
func (w *wordCount) write(t *testing.T, end kgo.TransactionEndTry) {
	t.Helper()
	var records []*kgo.Record
	for i := range 500 {
		word := fmt.Sprint("word-", i*i%23)
		records = append(records, &kgo.Record{Topic: w.input, Partition: int32(i % 2), Value: []byte(word)})
		if end == kgo.TryCommit {
			w.want[word] = append(w.want[word], strconv.Itoa(len(w.want[word])+1))
			w.committed++
		}
	}
	must(t, w.producer.BeginTransaction())
	must(t, w.producer.ProduceSync(t.Context(), records...).FirstErr())
	must(t, w.producer.EndTransaction(t.Context(), end))
}

// expectCounts requires that every committed word was counted once, and that no count was written twice.
func (w *wordCount) expectCounts(t *testing.T) {
	t.Helper()
	got := map[string][]string{}
	for _, r := range w.results.await(t, w.committed) {
		got[string(r.Key)] = append(got[string(r.Key)], string(r.Value))
	}
	for word, want := range w.want {
		expectEqual(t, "counts of "+word, got[word], want)
	}
	if len(got) != len(w.want) {
		t.Fatalf("%d words were counted, want %d", len(got), len(w.want))
	}
}
