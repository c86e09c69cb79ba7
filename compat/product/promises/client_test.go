package promises

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

const (
	brokerID = 7 // not the default, so that a lost id shows

	readUncommitted, readCommitted = 0, 1
)

// client sends single requests, because a producer of a client library cannot resume another process's sequence
// numbers or transaction. Any error ends the test.
type client struct {
	t      *testing.T
	broker *harness.Broker
	kafka  *kgo.Client
	admin  *kadm.Client
}

// connect returns a client once the broker leads all partitions and has loaded its groups and transactions.
func connect(t *testing.T, b *harness.Broker) *client {
	t.Helper()
	kafka := b.Client(t, kgo.MaxVersions(kversion.V4_0_0()), kgo.DisableClientMetrics())
	c := &client{t, b, kafka, kadm.NewClient(kafka)}
	poll.True(t, "a leader for every partition, and for groups and transactions to load", func() bool {
		for _, topic := range c.metadata().Topics {
			for _, p := range topic.Partitions {
				if p.Leader < 0 {
					return false
				}
			}
		}
		_, groupsErr := c.admin.ListGroups(t.Context())
		_, transactionsErr := c.admin.ListTransactions(t.Context(), nil, nil)
		return errors.Join(groupsErr, transactionsErr) == nil
	})
	return c
}

func (c *client) ok(code int16) {
	c.t.Helper()
	check(c.t, kerr.ErrorForCode(code))
}

func (c *client) metadata() *kmsg.MetadataResponse {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(c.t.Context(), c.kafka.SeedBrokers()[0])
	check(c.t, err)
	return resp
}

// set changes dynamic settings, given as key=value.
func (c *client) set(typ kmsg.ConfigResourceType, name string, settings ...string) {
	c.t.Helper()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: typ, ResourceName: name}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		resource.Configs = append(resource.Configs,
			kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, resource)
	resp, err := req.RequestWith(c.t.Context(), c.kafka)
	check(c.t, err)
	c.ok(resp.Resources[0].ErrorCode)
}

// producer identifies the writer of a batch. transaction is its transactional id, if it has one.
type producer struct {
	transaction *string
	id          int64
	epoch       int16
}

func (c *client) newProducer(transaction *string) producer {
	c.t.Helper()
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = transaction, 1000
	resp, err := req.RequestWith(c.t.Context(), c.kafka)
	check(c.t, err)
	c.ok(resp.ErrorCode)
	return producer{transaction, resp.ProducerID, resp.ProducerEpoch}
}

// produce writes one record with a value of less than 50 bytes to partition 0 and returns its offset.
func (c *client) produce(p producer, topic string, sequence int32, value string) int64 {
	c.t.Helper()
	record := kmsg.Record{Value: []byte(value)}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	batch := kmsg.RecordBatch{
		Magic: 2, FirstTimestamp: future, MaxTimestamp: future, ProducerID: p.id, ProducerEpoch: p.epoch,
		FirstSequence: sequence, NumRecords: 1, Records: record.AppendTo(nil),
	}
	const transactional, logOverhead, crcAt = 0x10, 12, 17
	if p.transaction != nil {
		batch.Attributes = transactional
	}
	batch.Length = int32(len(batch.AppendTo(nil)) - logOverhead)
	data := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(data[crcAt:], crc32.Checksum(data[crcAt+4:], crc32.MakeTable(crc32.Castagnoli)))

	req := kmsg.NewPtrProduceRequest()
	req.TransactionID, req.Acks = p.transaction, -1
	req.Topics = []kmsg.ProduceRequestTopic{
		{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: data}}},
	}
	resp, err := req.RequestWith(c.t.Context(), c.kafka)
	check(c.t, err)
	c.ok(resp.Topics[0].Partitions[0].ErrorCode)
	return resp.Topics[0].Partitions[0].BaseOffset
}

func (c *client) transaction(id string) kadm.DescribedTransaction {
	c.t.Helper()
	described, err := c.admin.DescribeTransactions(c.t.Context(), id)
	check(c.t, errors.Join(err, described[id].Err))
	return described[id]
}

func (c *client) endTransaction(p producer, commit bool) {
	c.t.Helper()
	req := kmsg.EndTxnRequest{TransactionalID: *p.transaction, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: commit}
	resp, err := req.RequestWith(c.t.Context(), c.kafka)
	check(c.t, err)
	c.ok(resp.ErrorCode)
	c.awaitCompletion(*p.transaction)
}

func (c *client) awaitCompletion(id string) {
	c.t.Helper()
	poll.True(c.t, "transaction "+id+" to complete", func() bool {
		return strings.HasPrefix(c.transaction(id).State, "Complete")
	})
}

// commit commits a group's offset in the topic orders.
func (c *client) commit(group string, partition int32, offset int64) {
	c.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "orders", Partition: partition, At: offset, Metadata: "für " + group})
	check(c.t, c.admin.CommitAllOffsets(c.t.Context(), group, offsets))
}

func (c *client) committed(group string) kadm.OffsetResponses {
	c.t.Helper()
	offsets, err := c.admin.FetchOffsets(c.t.Context(), group)
	check(c.t, errors.Join(err, offsets.Error()))
	return offsets
}

// partition names a partition for requests, some of which need the topic's id.
type partition struct {
	topic   string
	topicID [16]byte
	index   int32
}

func (c *client) firstPartition(topic string) partition {
	c.t.Helper()
	topics, err := c.admin.ListTopics(c.t.Context(), topic)
	check(c.t, errors.Join(err, topics.Error()))
	return partition{topic: topic, topicID: topics[topic].ID}
}

// Timestamps that ListOffsets treats specially.
const latest, earliest = -1, -2

func (c *client) offsetAt(p partition, timestamp int64, isolation int8) int64 {
	c.t.Helper()
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = isolation
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{
		{Partition: p.index, CurrentLeaderEpoch: -1, Timestamp: timestamp},
	}}}
	resp, err := req.RequestWith(c.t.Context(), c.kafka.SeedBrokers()[0])
	check(c.t, err)
	c.ok(resp.Topics[0].Partitions[0].ErrorCode)
	return resp.Topics[0].Partitions[0].Offset
}

// read returns all records of a partition. With readUncommitted they include the transaction markers.
func (c *client) read(p partition, isolation int8) []*kgo.Record {
	c.t.Helper()
	opts := kgo.ProcessFetchPartitionOpts{Offset: c.offsetAt(p, earliest, isolation), KeepControlRecords: true}
	if isolation == readCommitted {
		opts.IsolationLevel, opts.KeepControlRecords = kgo.ReadCommitted(), false
	}
	var records []*kgo.Record
	for end := c.offsetAt(p, latest, isolation); opts.Offset < end; {
		from := kmsg.NewFetchRequestTopicPartition()
		from.Partition, from.FetchOffset, from.PartitionMaxBytes = p.index, opts.Offset, 1<<20
		req := kmsg.NewPtrFetchRequest()
		req.IsolationLevel = isolation
		req.Topics = []kmsg.FetchRequestTopic{{TopicID: p.topicID, Partitions: []kmsg.FetchRequestTopicPartition{from}}}
		resp, err := req.RequestWith(c.t.Context(), c.kafka.SeedBrokers()[0])
		check(c.t, err)
		c.ok(resp.ErrorCode)
		fetched, next := kgo.ProcessFetchPartition(opts, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		if fetched.Err != nil || next <= opts.Offset {
			c.t.Fatalf("%s-%d ends at %d, but Fetch stops at %d: %v", p.topic, p.index, end, next, fetched.Err)
		}
		records, opts.Offset = append(records, fetched.Records...), next
	}
	return records
}
