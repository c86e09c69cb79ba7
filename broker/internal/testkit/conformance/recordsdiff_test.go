package conformance_test

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// TestRecordsAsKafka compares every field of unusual and failed responses with what Apache Kafka sent
// (testdata/records, written by TestRecordRecords).
func TestRecordsAsKafka(t *testing.T) {
	asKafka(t, "records", kafkatest.QuickGroups(), playRecords, recordsDeviate)
}

// TestRecordRecords records the responses of another broker.
func TestRecordRecords(t *testing.T) { writeDown(t, "records", playRecords) }

// recordsDeviate reports whether a response differs from Kafka's on purpose.
func recordsDeviate(_, step string) bool {
	if strings.HasSuffix(step, "timestamp -3") {
		return true // Kafka returns the offset of a deleted record, below the log start
	}
	// The log start is sent with this INVALID_RECORD too. Kafka rejects the request before it looks for the log.
	return strings.HasSuffix(step, "two batches to plain")
}

type recordsPlay struct {
	*play
	topicIDs map[string][16]byte
}

func playRecords(t *testing.T, addr string, ranges map[int16][2]int16) []played {
	p := &recordsPlay{newPlay(t, addr, ranges), map[string][16]byte{"absent": {1}}}
	p.renamed = comparableRecords
	p.prepare("plain", "max.message.bytes", "1000")
	p.prepare("stamped", "message.timestamp.type", "LogAppendTime")
	p.prepare("keyed", "cleanup.policy", "compact,delete")
	p.prepare("replicated", "min.insync.replicas", "2")
	for _, version := range []int16{4, 12, 13, 18} {
		p.fetches(version, 0)
		p.fetches(version, 1)
	}
	p.lookups()
	for _, version := range []int16{5, 8, 13} {
		p.rejectedBatches(version)
		p.sequences(version)
	}
	p.offsetDeletes()
	for version := range int16(3) {
		p.step("on a PLAINTEXT listener", version, &kmsg.SASLHandshakeRequest{Mechanism: "PLAIN"})
		p.step("on a PLAINTEXT listener", version, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00u\x00p")})
	}
	return p.out
}

// comparableRecords removes texts, topic ids and readings of the broker's clock.
func comparableRecords(v any) any {
	switch x := v.(type) {
	case []any:
		for _, e := range x {
			comparableRecords(e)
		}
	case map[string]any:
		for _, key := range []string{"ThrottleMillis", "UnknownTags", "Version", "ErrorMessage", "TopicID", "SnapshotID"} {
			delete(x, key)
		}
		if at, ok := x["LogAppendTime"].(float64); ok && at > oldTime {
			x["LogAppendTime"] = "now"
		}
		for _, e := range x {
			comparableRecords(e)
		}
	}
	return v
}

// prepare creates a topic whose log starts at offset 2 and ends at 3.
func (p *recordsPlay) prepare(topic string, configs ...string) {
	p.c.CreateWithFormat(topic, append(configs, "retention.ms", "-1")...)
	for range 3 {
		r := kafkatest.ProduceRequest(topic, 0, 1, kafkatest.Batch(p.t, batch.None, kafkatest.NewRecord("k", "v", oldTime)))
		waittest.For(p.t, func() bool {
			return kafkatest.Do[*kmsg.ProduceResponse](p.c, 9, r).Topics[0].Partitions[0].ErrorCode == 0
		})
	}
	p.step(topic, 2, kafkatest.DeleteRecordsRequest(topic, 0, 2))
	m := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	p.topicIDs[topic] = kafkatest.Do[*kmsg.MetadataResponse](p.c, 10, m).Topics[0].TopicID
}

func (p *recordsPlay) produce(name string, version int16, r *kmsg.ProduceRequest) {
	r.Topics[0].TopicID = p.topicIDs[r.Topics[0].Topic]
	p.step(name+" to "+r.Topics[0].Topic, version, r)
}

func withAttributes(b []byte, bits byte) []byte {
	b[batch.AttributesPos+1] |= bits
	sum := crc32.Checksum(b[batch.AttributesPos:], crc32.MakeTable(crc32.Castagnoli))
	binary.BigEndian.PutUint32(b[batch.AttributesPos-4:], sum)
	return b
}

func (p *recordsPlay) rejectedBatches(version int16) {
	two := func(codec batch.Codec, at int64) []byte {
		return kafkatest.Batch(p.t, codec, kafkatest.NewRecord("a", "1", at), kafkatest.NewRecord("b", "2", at))
	}
	good, corrupt, offset := two(batch.None, oldTime), two(batch.None, oldTime), two(batch.None, oldTime)
	idempotent := kafkatest.ProducerBatch(p.t, batch.None, 1, 0, 0, kafkatest.Record{})
	corrupt[len(corrupt)-2] ^= 1
	batch.Stamp(offset, 7, -1)
	for _, tc := range []struct {
		name, topic string
		records     []byte
	}{
		{"good", "absent", good},
		{"good", "replicated", good},
		{"checksum", "plain", corrupt},
		{"base offset", "plain", offset},
		{"empty", "plain", []byte{}},
		{"cut off", "plain", good[:len(good)-1]},
		{"two batches", "plain", append(two(batch.None, oldTime), good...)},
		{"magic 1", "plain", kafkatest.Message(1, 0, 0, oldTime, nil, []byte("v"))},
		{"zstd", "plain", two(batch.Zstd, oldTime)},
		{"too large", "plain", kafkatest.Batch(p.t, batch.None, kafkatest.NewRecord("k", strings.Repeat("v", 1000), oldTime))},
		{"future", "plain", two(batch.None, 3*oldTime)},
		{"no key", "keyed", oldBatch(p.t, batch.None, 2, 1)},
		{"control", "plain", withAttributes(two(batch.None, oldTime), batch.AttrControl)},
		{"transactional", "plain", withAttributes(idempotent, batch.AttrTransactional)},
		{"append time", "plain", withAttributes(two(batch.None, oldTime), batch.AttrLogAppendTime)},
		{"append time of -1", "plain", withAttributes(two(batch.None, -1), batch.AttrLogAppendTime)},
		{"append time", "stamped", withAttributes(two(batch.None, oldTime), batch.AttrLogAppendTime)},
		{"append time, gzip", "stamped", withAttributes(two(batch.Gzip, oldTime), batch.AttrLogAppendTime)},
	} {
		p.produce(tc.name, version, kafkatest.ProduceRequest(tc.topic, 0, -1, tc.records))
	}
	p.produce("unknown partition", version, kafkatest.ProduceRequest("plain", 9, -1, good))
	p.produce("acks 2", version, kafkatest.ProduceRequest("plain", 0, 2, good))
}

func (p *recordsPlay) sequences(version int16) {
	for _, topic := range []string{"plain", "stamped"} {
		send := func(name string, epoch int16, sequence int32) {
			records := kafkatest.ProducerBatch(p.t, batch.None, int64(version), epoch, sequence, kafkatest.NewRecord("k", "v", oldTime))
			p.produce(name, version, kafkatest.ProduceRequest(topic, 0, -1, records))
		}
		send("first", 1, 0)
		send("duplicate", 1, 0)
		send("gap", 1, 5)
		send("older epoch", 0, 1)
	}
}

func (p *recordsPlay) fetches(version int16, isolation int8) {
	for _, tc := range []struct {
		name, topic                 string
		partition, epoch, lastEpoch int32
		offset                      int64
	}{
		{"last record", "plain", 0, -1, -1, 2},
		{"at the end", "plain", 0, -1, -1, 3},
		{"below the start", "plain", 0, -1, -1, 0},
		{"past the end", "plain", 0, -1, -1, 9},
		{"unknown topic", "absent", 0, -1, -1, 0},
		{"unknown partition", "plain", 9, -1, -1, 0},
		{"newer epoch", "plain", 0, 5, -1, 3},
		{"diverging", "plain", 0, 0, 0, 9},
		{"unknown last epoch", "plain", 0, 0, 5, 3},
	} {
		r := kafkatest.FetchRequest(tc.topic, tc.partition, tc.offset, 0)
		r.IsolationLevel, r.Topics[0].TopicID = isolation, p.topicIDs[tc.topic]
		in := &r.Topics[0].Partitions[0]
		in.CurrentLeaderEpoch, in.LastFetchedEpoch = tc.epoch, tc.lastEpoch
		p.step(fmt.Sprintf("%s, isolation %d", tc.name, isolation), version, r)
	}
}

func (p *recordsPlay) lookups() {
	for _, version := range []int16{1, 7, 11} {
		for _, at := range []int64{-7, -6, -5, -4, kafkatest.TimeMax, kafkatest.TimeEarliest, kafkatest.TimeLatest, 0, oldTime + 1} {
			p.step(fmt.Sprint("timestamp ", at), version, kafkatest.ListOffsetsRequest("plain", at, 0))
		}
		p.step("unknown partition", version, kafkatest.ListOffsetsRequest("plain", kafkatest.TimeLatest, 9))
	}
}

func (p *recordsPlay) offsetDeletes() {
	waittest.For(p.t, func() bool {
		kafkatest.Do[kmsg.Response](p.c, 2, &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"})
		committed := kafkatest.Do[*kmsg.OffsetCommitResponse](p.c, 8, kafkatest.OffsetCommitRequest("g", "plain", 0, 2))
		listed := kafkatest.Do[*kmsg.ListGroupsResponse](p.c, 0, kmsg.NewPtrListGroupsRequest())
		return committed.Topics[0].Partitions[0].ErrorCode == 0 && listed.ErrorCode != kerr.CoordinatorLoadInProgress.Code
	})
	for _, id := range []string{"", "unknown", "g"} {
		for _, partition := range []int32{-1, 9, 0} {
			name := fmt.Sprintf("group %q, partition %d", id, partition)
			topic := kmsg.OffsetDeleteRequestTopic{Topic: "plain"}
			topic.Partitions = []kmsg.OffsetDeleteRequestTopicPartition{{Partition: partition}}
			p.step(name, 0, &kmsg.OffsetDeleteRequest{Group: id, Topics: []kmsg.OffsetDeleteRequestTopic{topic}})
		}
	}
	p.step("unknown partition", 8, kafkatest.OffsetCommitRequest("g", "plain", 9, 2))
	p.step("empty group id", 4, kmsg.NewPtrHeartbeatRequest())
	p.step("empty group id", 2, kmsg.NewPtrLeaveGroupRequest())
	p.step("empty group id", 3, kmsg.NewPtrSyncGroupRequest())
	p.step("empty group id", 5, kmsg.NewPtrOffsetFetchRequest())
	p.step("empty group id", 5, &kmsg.DescribeGroupsRequest{Groups: []string{""}})
	p.step("empty group id", 2, &kmsg.DeleteGroupsRequest{Groups: []string{""}})
	p.step("empty group id", 8, kafkatest.OffsetCommitRequest("", "plain", 0, 2))
}
