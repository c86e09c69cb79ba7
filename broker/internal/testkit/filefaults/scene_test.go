package filefaults_test

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/internal/testkit/waittest"
)

// victim is the node whose files are damaged. It is the preferred leader of the topics.
const victim = 0

type variant struct {
	nodes  int
	killed bool
}

func (v variant) String() string {
	return map[int]string{1: "single", 3: "cluster"}[v.nodes] + map[bool]string{false: "/stop", true: "/kill"}[v.killed]
}

// scene is a broker or a cluster, and what its clients were promised.
type scene struct {
	*brokertest.Cluster
	killed    bool
	settings  []string
	records   map[string]map[int64]string // by topic and offset: what a read_committed consumer must get
	starts    map[string]int64
	committed int64               // the offset of the group
	copies    map[string][][]byte // earlier contents of the victim's files, oldest first
}

// prepare returns a scene whose victim has ended its second run.
func prepare(t testing.TB, v variant) *scene {
	s := &scene{records: map[string]map[int64]string{}, starts: map[string]int64{}, copies: map[string][][]byte{}}
	s.killed = v.killed
	s.settings = tieredtest.Settings(t.TempDir(), "node.id", "0",
		"offsets.topic.num.partitions", "1", "transaction.state.log.num.partitions", "1",
		"rlmm.config.remote.log.metadata.topic.num.partitions", "1", "log.cleaner.backoff.ms", "50",
		"replica.fetch.backoff.ms", "20", "controlled.shutdown.enable", "false")
	if v.nodes > 1 {
		s.Cluster = brokertest.StartCluster(t, v.nodes, s.settings...)
	} else {
		s.Cluster = &brokertest.Cluster{T: t, Dirs: []string{t.TempDir()}, Brokers: make([]*brokertest.Broker, 1)}
		brokertest.Must(t, s.startVictim())
	}
	s.create("plain", "gregor.key.index", "true")
	s.create("compacted", "cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0")
	s.create("tiered", tieredtest.TopicConfig()...)
	s.write(6)
	s.Brokers[victim].Stop()
	s.copyFiles()

	brokertest.Must(t, s.startVictim())
	s.awaitInSync()
	s.create("late")
	s.write(3)
	s.trim("plain", "tiered")
	tieredtest.AwaitLocalStart(s.Brokers[victim], "tiered", 2)
	s.scrub()
	s.copyFiles()
	s.write(1)
	s.endRun()
	return s
}

func (s *scene) endRun() {
	if s.killed {
		s.Brokers[victim].Kill()
		s.addFramesInFlight()
	} else {
		s.Brokers[victim].Stop()
	}
}

func (s *scene) startVictim() error {
	if len(s.Brokers) > 1 {
		s.Start(victim)
		return nil
	}
	s.Brokers[victim] = brokertest.New(s.T, broker.Config{}, s.Dirs[victim], s.settings...)
	return s.Brokers[victim].Start(s.T.Context())
}

func (s *scene) create(topic string, config ...string) {
	s.records[topic] = map[int64]string{}
	config = append(config, "segment.bytes", "1100")
	if len(s.Brokers) > 1 {
		s.CreateTopic(topic, []int32{0, 1, 2}, config...)
	} else {
		s.Brokers[victim].Dial().CreateTopic(topic, 1, config...)
	}
}

func (s *scene) client(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(s.Brokers[victim].Addr()), kgo.DisableClientMetrics(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.RequestRetries(5000), kgo.Dialer(kafkatest.Network(s.T).DialContext),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }))...)
	brokertest.Must(s.T, err)
	return client
}

// write gives each topic an aborted record, which compaction turns into a gap, and then n records that must stay. The
// last write is the group's offset.
func (s *scene) write(n int) {
	ctx, cancel := context.WithTimeout(s.T.Context(), kafkatest.Timeout)
	defer cancel()
	aborting, client := s.client(kgo.TransactionalID("writer")), s.client()
	defer aborting.Close()
	defer client.Close()
	brokertest.Must(s.T, aborting.BeginTransaction())
	brokertest.Must(s.T, aborting.ProduceSync(ctx, s.nextRecords("aborted")...).FirstErr())
	brokertest.Must(s.T, aborting.EndTransaction(ctx, kgo.TryAbort))
	for range n {
		s.produce(ctx, client)
	}
	s.committed++
	var offsets kadm.Offsets
	offsets.AddOffset("plain", 0, s.committed, -1)
	brokertest.Must(s.T, kadm.NewClient(client).CommitAllOffsets(ctx, "readers", offsets))
}

func (s *scene) produce(ctx context.Context, client *kgo.Client) {
	for _, result := range client.ProduceSync(ctx, s.nextRecords("kept")...) {
		brokertest.Must(s.T, result.Err)
		r := result.Record
		if _, used := s.records[r.Topic][r.Offset]; used {
			s.T.Errorf("offset %d of %s was acknowledged for two records", r.Offset, r.Topic)
		}
		s.records[r.Topic][r.Offset] = string(r.Key)
	}
}

func (s *scene) nextRecords(prefix string) (records []*kgo.Record) {
	for topic, written := range s.records {
		records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, prefix, len(written)),
			Value: []byte(strings.Repeat("v", 150))})
	}
	return records
}

// trim deletes the first record, which is an aborted one.
func (s *scene) trim(topics ...string) {
	client := s.client()
	defer client.Close()
	var offsets kadm.Offsets
	for _, topic := range topics {
		offsets.AddOffset(topic, 0, 1, -1)
		s.starts[topic] = 1
	}
	waittest.Until(s.T, func() error {
		deleted, err := kadm.NewClient(client).DeleteRecords(s.T.Context(), offsets)
		if err != nil {
			return err
		}
		return deleted.Error()
	})
}

// copyFiles skips the files that a running broker removes meanwhile.
func (s *scene) copyFiles() {
	brokertest.Must(s.T, fs.WalkDir(os.DirFS(s.Dirs[victim]), ".", func(path string, _ fs.DirEntry, _ error) error {
		if content, err := os.ReadFile(filepath.Join(s.Dirs[victim], path)); err == nil {
			s.copies[path] = append(s.copies[path], content)
		}
		return nil
	}))
}
