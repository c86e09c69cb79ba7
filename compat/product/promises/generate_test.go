package promises

import (
	"archive/zip"
	"bytes"
	"errors"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/internal/poll"
)

const (
	// past (2020) is older than any default retention, so that a lost retention setting loses records at once.
	past = 1577836800000
	// future (2200) keeps producer state alive, which expires at most 25 days after a producer's last timestamp.
	future = 7258118400000
	// twoCenturies is in milliseconds.
	twoCenturies = "6311520000000"

	pendingOffset = 9 // what the open transaction "resumed" commits for the group "copier"
)

// generate has the baseline's binary write a fixture.
func generate(t *testing.T, f fixture) {
	if err := os.Mkdir(f.path(""), 0o755); err != nil {
		t.Fatalf("%v; a recorded fixture must not change, so add a new one", err)
	}
	s := newSite(t, f)
	b := s.start(t, "broker.id="+strconv.Itoa(brokerID))
	c := connect(t, b)
	c.writeSettings()
	c.writeUsers()
	c.createTopics()
	c.writeRecords(0)

	b.Kill(t) // starts a new leader epoch
	b.Up(t)
	c = connect(t, b)
	c.writeRecords(1)
	c.writeCompacted()
	idempotent := c.newProducer(nil)
	c.produce(idempotent, "idempotent", 0, "in the snapshot")

	b.Stop(t) // writes snapshots and recovery points; in a killed fixture, all that follows needs recovery
	b.Up(t)
	c = connect(t, b)
	c.produce(idempotent, "idempotent", 1, "after the snapshot")
	c.writeRecords(2)
	c.writeGroups()
	c.writeTransactions()
	c.deleteSome()
	poll.True(t, "compaction", func() bool { return len(c.read(c.firstPartition("compacted"), readUncommitted)) == 5 })

	writeLines(t, f.path("served.txt"), c.served())
	if f.killed {
		b.Kill(t)
	} else {
		b.Stop(t)
	}
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	check(t, errors.Join(w.AddFS(os.DirFS(s.root)), w.Close()))
	check(t, os.WriteFile(f.path("data.zip"), archive.Bytes(), 0o644))
	if f.zooKeeper {
		writeLines(t, f.path("tree.txt"), dumpTree(t, dialZooKeeper(t, s.zooKeeper), chroot))
	}
	writeLines(t, f.path("alice.json"), s.credentials(t))
}

func (c *client) writeSettings() {
	c.set(kmsg.ConfigResourceTypeBroker, "", "log.retention.ms=-1", "max.connections=5000")
	c.set(kmsg.ConfigResourceTypeBroker, strconv.Itoa(brokerID), "max.connections=4000", "log.cleaner.threads=2")
	c.set(kmsg.ConfigResourceTypeGroupConfig, "billing", "consumer.session.timeout.ms=50000")
	c.set(kmsg.ConfigResourceTypeClientMetrics, "latency",
		"metrics=org.apache.kafka.producer.,org.apache.kafka.consumer.", "interval.ms=30000", "match=client_id=app.*")
}

func (c *client) writeUsers() {
	quota := func(key string, value float64, entity ...kadm.ClientQuotaEntityComponent) {
		altered, err := c.admin.AlterClientQuotas(c.t.Context(),
			[]kadm.AlterClientQuotaEntry{{Entity: entity, Ops: []kadm.AlterClientQuotaOp{{Key: key, Value: value}}}})
		check(c.t, err)
		check(c.t, altered[0].Err)
	}
	alice := kadm.ClientQuotaEntityComponent{Type: "user", Name: new("alice")}
	app := kadm.ClientQuotaEntityComponent{Type: "client-id", Name: new("app/1 *")} // needs escaping in a node name
	quota("producer_byte_rate", 1024, alice)
	quota("consumer_byte_rate", 2048, alice, app)
	quota("request_percentage", 12.5, app)
	quota("producer_byte_rate", 1e9, kadm.ClientQuotaEntityComponent{Type: "client-id"})
	quota("connection_creation_rate", 10, kadm.ClientQuotaEntityComponent{Type: "ip", Name: new("192.0.2.1")})
	for _, credential := range []kadm.UpsertSCRAM{
		{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "alice-secret"},
		{User: "alice", Mechanism: kadm.ScramSha512, Iterations: 8192, Password: "alice-secret"},
	} {
		altered, err := c.admin.AlterUserSCRAMs(c.t.Context(), nil, []kadm.UpsertSCRAM{credential})
		check(c.t, errors.Join(err, altered.Error()))
	}
}

func (c *client) createTopics() {
	create := func(topic string, settings ...string) { c.broker.Create(c.t, 1, settings, topic) }
	create("orders", "segment.bytes=1024", "index.interval.bytes=100")
	create("trimmed", "segment.ms=1", "retention.ms="+twoCenturies)
	create("compacted", "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0.01",
		"delete.retention.ms="+twoCenturies)
	create("append-time", "message.timestamp.type=LogAppendTime", "compression.type=zstd")
	create("magic0", "message.format.version=0.9.0")
	create("magic1", "message.format.version=0.10.0")
	create("idempotent", "message.timestamp.after.max.ms="+twoCenturies)
	create("ledger", "message.timestamp.after.max.ms="+twoCenturies)
	create("deleted")
	create("closed")
	c.set(kmsg.ConfigResourceTypeTopic, "closed", "gregor.write.enabled=false")
	_, err := c.admin.CreateTopic(c.t.Context(), 1, 1, nil, "inherits") // relies on the dynamic log.retention.ms
	check(c.t, err)
	grown, err := c.admin.UpdatePartitions(c.t.Context(), 3, "orders")
	check(c.t, errors.Join(err, grown.Error()))
}

// writeBatch writes records of one partition as one batch.
func (c *client) writeBatch(codec kgo.CompressionCodec, records ...*kgo.Record) {
	c.t.Helper()
	producer := c.broker.Client(c.t, kgo.ProducerBatchCompression(codec), kgo.DisableIdempotentWrite(),
		kgo.DisableClientMetrics(), kgo.RecordRetries(5))
	defer producer.Close()
	check(c.t, producer.ProduceSync(c.t.Context(), records...).FirstErr())
}

func (c *client) writeRecords(round int) {
	at := time.UnixMilli(past).Add(time.Duration(round) * time.Hour)
	record := func(topic string) *kgo.Record {
		at = at.Add(time.Second)
		key := at.UTC().Format(time.TimeOnly)
		return &kgo.Record{Topic: topic, Timestamp: at, Key: []byte(key), Value: []byte(strings.Repeat("value ", 8))}
	}
	codecs := []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(),
		kgo.Lz4Compression(), kgo.ZstdCompression(),
	}
	for _, codec := range codecs {
		c.writeBatch(codec, record("orders"), record("orders"))
	}
	for _, topic := range []string{"trimmed", "append-time", "magic0", "magic1", "inherits", "deleted"} {
		c.writeBatch(codecs[round], record(topic), record(topic))
	}
	headers := []kgo.RecordHeader{{Key: "binary", Value: []byte{0, 0xff, '\r', '\n'}}, {Key: "null"}}
	c.writeBatch(kgo.NoCompression(),
		&kgo.Record{Topic: "orders", Partition: 1, Timestamp: at, Value: []byte{}, Headers: headers})
}

// writeCompacted writes one segment per batch. Five records survive: a=3, the tombstone of b, c, d and e.
func (c *client) writeCompacted() {
	for i, batch := range []string{"a=1 b=1 c=1", "a=2", "b a=3 d=1", "e=1"} {
		var records []*kgo.Record
		for pair := range strings.FieldsSeq(batch) {
			key, value, _ := bytes.Cut([]byte(pair), []byte("="))
			at := time.UnixMilli(past).Add(time.Duration(i) * time.Second)
			records = append(records, &kgo.Record{Topic: "compacted", Timestamp: at, Key: key, Value: value})
		}
		c.writeBatch(kgo.NoCompression(), records...)
	}
}

// writeGroups leaves groups with offsets only, and the group "live" with a static member.
func (c *client) writeGroups() {
	c.commit("billing", 0, 3)
	c.commit("billing", 0, 17)
	c.commit("billing", 1, 2)
	c.commit("deleted", 0, 1)
	c.commit("live", 0, 5)
	member := c.broker.Client(c.t, kgo.ConsumerGroup("live"), kgo.ConsumeTopics("orders"), kgo.InstanceID("worker-1"),
		kgo.SessionTimeout(30*time.Minute), kgo.DisableAutoCommit())
	defer member.Close() // a static member does not leave
	check(c.t, member.PollFetches(c.t.Context()).Err())
}

// writeTransactions leaves two completed and two open transactions, each with a record and a group offset.
func (c *client) writeTransactions() {
	begin := func(id string, offset int64) producer {
		p := c.newProducer(&id)
		c.produce(p, "ledger", 0, id)
		req := kmsg.NewPtrTxnOffsetCommitRequest()
		req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = id, p.id, p.epoch, "copier"
		req.Topics = []kmsg.TxnOffsetCommitRequestTopic{
			{Topic: "orders", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset}}},
		}
		resp, err := req.RequestWith(c.t.Context(), c.kafka)
		check(c.t, err)
		c.ok(resp.Topics[0].Partitions[0].ErrorCode)
		return p
	}
	c.endTransaction(begin("aborted", 2), false)
	c.endTransaction(begin("committed", 4), true)
	begin("resumed", pendingOffset)
	begin("abandoned", 11)
}

// deleteSome deletes what must not come back. The new log start lies inside a batch of the second segment.
func (c *client) deleteSome() {
	var start kadm.Offsets
	start.AddOffset("trimmed", 0, 3, -1)
	trimmed, err := c.admin.DeleteRecords(c.t.Context(), start)
	check(c.t, errors.Join(err, trimmed.Error()))
	_, err = c.admin.DeleteTopic(c.t.Context(), "deleted")
	check(c.t, err)
	_, err = c.admin.DeleteGroup(c.t.Context(), "deleted")
	check(c.t, err)
}
