package shapes

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

const hangLimit = 3 * time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// shape is a topic with one partition.
type shape struct {
	topic   string
	from    int64   // where a consumer begins
	records []int64 // the offsets that hold records
	// optional are an aborted record and its marker. Clients differ in their default isolation level, and some take a
	// marker for a record, as they do with Kafka.
	optional []int64
}

// site is a broker with a continuous backup, which restores itself.
type site struct {
	*harness.Broker
	t *testing.T
}

func startSite(t *testing.T) site {
	return site{harness.Start(t, harness.Config{
		Alone: true,
		Flags: []string{"--backup", "file://" + t.TempDir(), "--restore-if-empty=force"},
		Set:   []string{"transaction.state.log.num.partitions=1"},
	}), t}
}

func gregor(t *testing.T, args ...string) string {
	t.Helper()
	code, output := harness.RunArgs(t, harness.Binary(t), args, hangLimit)
	if code != 0 {
		t.Fatalf("gregor %v has ended with %d: %s", args, code, output)
	}
	return output
}

// loseDisk waits until the backup has everything, and lets the broker crash and start on an empty disk.
func (s site) loseDisk() {
	written := time.Now()
	poll.Until(s.t, hangLimit, func() error {
		var status struct{ Newest time.Time }
		// The exit code is 1 until there is a first moment.
		output, _ := exec.Command(harness.Binary(s.t), "backup", "status", "--format", "json", "-b", s.Addr()).Output()
		err := json.Unmarshal(output, &status)
		if err == nil && !status.Newest.After(written) {
			return fmt.Errorf("the backup is at %+v", status)
		}
		return err
	})
	s.Kill(s.t)
	must(s.t, os.RemoveAll(s.Dir()))
	s.Up(s.t)
}

func produce(t *testing.T, client *kgo.Client, r *kgo.Record) int64 {
	t.Helper()
	must(t, client.ProduceSync(t.Context(), r).FirstErr())
	return r.Offset
}

// create makes a topic with three batches, whose timestamps are a second apart.
func (s site) create(topic string, config ...string) *shape {
	s.Create(s.t, 1, config, topic)
	sh := &shape{topic: topic}
	for age := 3 * time.Second; age > 0; age -= time.Second {
		s.extend(sh, time.Now().Add(-age))
	}
	return sh
}

func (s site) extend(sh *shape, at time.Time) {
	r := &kgo.Record{Topic: sh.topic, Key: fmt.Append(nil, len(sh.records)), Value: []byte("old"), Timestamp: at}
	sh.records = append(sh.records, produce(s.t, s.Client(s.t), r))
}

// makeLogs returns the data directory of a stopped broker that has a topic of each shape.
func makeLogs(t *testing.T) (dir string, shapes []*shape) {
	s := startSite(t)
	shapes = s.skipOffsets()
	shapes = append(shapes, s.endWithoutKey(), s.endInAbort())
	lostMiddle, lostEnd := s.create("lost-middle", "segment.ms=1"), s.create("lost-end", "segment.ms=1")
	s.Stop(t)

	must(t, os.Remove(filepath.Join(s.Dir(), "lost-middle-0", "00000000000000000001.log")))
	must(t, os.Remove(filepath.Join(s.Dir(), "lost-end-0", "00000000000000000002.log")))
	lostMiddle.records, lostEnd.records = []int64{0, 2}, []int64{0, 1}
	// The cleaner reaches the last record only if the active segment is empty, as after a crash that followed a roll.
	must(t, os.WriteFile(filepath.Join(s.Dir(), "compacted-0", "00000000000000000008.log"), nil, 0o600))

	// This broker has no backup to repair the losses from.
	s.Broker = harness.Start(t, harness.Config{Dir: s.Dir(), Alone: true, Set: []string{"log.cleaner.backoff.ms=50"}})
	gregor(t, "config", "set", "--topic", "compacted", "cleanup.policy=compact", "--yes", "-b", s.Addr())
	poll.Until(t, hangLimit, func() error { return s.checkEmptyBatch("compacted", 7) })
	s.Stop(t)
	gregor(t, "data", "log", "salvage", s.Dir(), "--accept-loss", "--yes")
	return s.Dir(), append(shapes, lostMiddle, lostEnd)
}

func (s site) skipOffsets() []*shape {
	twice := s.create("skipped-twice")
	s.loseDisk()
	end, middle, inside := s.create("skipped-end"), s.create("skipped-middle"), s.create("skipped-inside")
	s.loseDisk()
	inside.from = 1000
	s.extend(middle, time.Now())
	for _, sh := range []*shape{twice, end, middle, inside} {
		must(s.t, s.checkEmptyBatch(sh.topic, 1000))
	}
	return []*shape{twice, end, middle, inside}
}

// endWithoutKey makes a topic in which compaction empties three batches in the middle, and the last one.
func (s site) endWithoutKey() *shape {
	sh := s.create("compacted")
	producer := s.Client(s.t)
	for range 3 {
		produce(s.t, producer, &kgo.Record{Topic: sh.topic, Value: []byte("no key")})
	}
	s.extend(sh, time.Now())
	produce(s.t, producer, &kgo.Record{Topic: sh.topic, Value: []byte("no key")})
	return sh
}

func (s site) endInAbort() *shape {
	sh := s.create("aborted")
	client := s.Client(s.t, kgo.TransactionalID("aborting"))
	must(s.t, client.BeginTransaction())
	offset := produce(s.t, client, &kgo.Record{Topic: sh.topic, Value: []byte("aborted")})
	must(s.t, client.EndTransaction(s.t.Context(), kgo.TryAbort))
	sh.optional = []int64{offset, offset + 1}
	return sh
}

// checkEmptyBatch returns an error unless a batch without records spans the offset.
func (s site) checkEmptyBatch(topic string, offset int64) error {
	client := s.Client(s.t, kgo.MaxVersions(kversion.V2_8_0())) // which fetches by the name of the topic
	defer client.Close()
	p := kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = offset, 1
	req := kmsg.NewPtrFetchRequest()
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := req.RequestWith(s.t.Context(), client)
	if err != nil {
		return err
	}
	var b kmsg.RecordBatch
	if err := b.ReadFrom(resp.Topics[0].Partitions[0].RecordBatches); err != nil || b.NumRecords > 0 {
		return fmt.Errorf("%s has no empty batch at offset %d: %+v, %v", topic, offset, b, err)
	}
	return nil
}
