package admin

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/compat/internal/cluster"
)

// TestOneNameOnThreeNodes creates, writes, reads and deletes a topic 200 times. Each step goes to the next node, and
// nothing is tried twice.
func TestOneNameOnThreeNodes(t *testing.T) {
	// A node that a busy machine has paused must not count as failed.
	c := cluster.Start(t, cluster.Configs(t, 3, "gregor.cluster.election.timeout.ms=5000",
		"replica.fetch.wait.max.ms=20")) // followers learn the high watermark with their next response
	c.CreateTopic(t, "first", 1, nil)
	client := c.Client(t, kgo.MaxVersions(kversion.V3_0_0())) // these versions name their topics
	brokers, err := c.Admin(t).ListBrokers(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for round := range 200 {
		ids := []int32{brokers[round%3].NodeID, brokers[(round+1)%3].NodeID, brokers[(round+2)%3].NodeID}
		s := steps{t, client, round}
		s.create(ids[0], []int32{ids[1], ids[2], ids[0]})
		s.produce(ids[1])
		s.consume(ids[2])
		s.delete(ids[0])
	}
}

// steps sends the requests of one round.
type steps struct {
	t      *testing.T
	client *kgo.Client
	round  int
}

const reusedTopic = "orders"

func (s steps) send(node int32, req kmsg.Request) kmsg.Response {
	s.t.Helper()
	resp, err := s.client.Broker(int(node)).Request(s.t.Context(), req)
	if err != nil {
		s.t.Fatalf("round %d: %s on node %d: %v", s.round, kmsg.NameForKey(req.Key()), node, err)
	}
	return resp
}

func (s steps) check(step string, code int16) {
	s.t.Helper()
	if err := kerr.ErrorForCode(code); err != nil {
		s.t.Fatalf("round %d: %s: %v", s.round, step, err)
	}
}

func (s steps) create(node int32, replicas []int32) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: reusedTopic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
	}}
	s.check("create", s.send(node, req).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
}

func (s steps) value() []byte { return fmt.Append(nil, "record of round ", s.round) }

func (s steps) produce(node int32) {
	req := kmsg.NewPtrProduceRequest()
	req.Acks = -1
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic: reusedTopic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batchOf(s.value())}},
	}}
	result := s.send(node, req).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	s.check("produce", result.ErrorCode)
	if result.BaseOffset != 0 {
		s.t.Fatalf("round %d: the first record has offset %d", s.round, result.BaseOffset)
	}
}

// consume reads from a follower, which holds the fetch until it knows that the record is committed.
func (s steps) consume(node int32) {
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.PartitionMaxBytes = 1 << 20
	req := kmsg.NewPtrFetchRequest()
	req.MinBytes, req.MaxWaitMillis = 1, 30_000
	req.Topics = []kmsg.FetchRequestTopic{{Topic: reusedTopic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	result := s.send(node, req).(*kmsg.FetchResponse).Topics[0].Partitions[0]
	s.check("consume", result.ErrorCode)
	if !bytes.Contains(result.RecordBatches, s.value()) {
		s.t.Fatalf("round %d: the topic has %q", s.round, result.RecordBatches)
	}
}

func (s steps) delete(node int32) {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: new(reusedTopic)}}
	s.check("delete", s.send(node, req).(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode)
}

// batchOf returns a record batch with one short value.
func batchOf(value []byte) []byte {
	record, now := kmsg.Record{Value: value}, time.Now().UnixMilli()
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	batch := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, FirstTimestamp: now, MaxTimestamp: now,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1, Records: record.AppendTo(nil),
	}
	batch.Length = int32(len(batch.AppendTo(nil)) - 12)
	encoded := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(encoded[17:], crc32.Checksum(encoded[21:], crc32.MakeTable(crc32.Castagnoli)))
	return encoded
}
