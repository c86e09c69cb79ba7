package responsetest

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"testing/iotest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/log/batch"
)

const (
	plainTopic     = "plain"
	compactedTopic = "compacted"
	testGroup      = "group"
)

// pipe is a connection whose responses the test writes.
type pipe struct {
	net.Conn
	responses bytes.Buffer
}

func (p *pipe) Write(b []byte) (int, error) { return len(b), nil }
func (p *pipe) Read(b []byte) (int, error)  { return p.responses.Read(b) }

// script plays both sides of the connections to a cluster of two nodes. Its requests are about partition 0 of topic.
type script struct {
	*Checker
	t     *testing.T
	topic string
	id    topicID
	node  int32 // gets the next request
	epoch int32 // that requests name
	pipes map[int32]*pipe
	conns map[int32]net.Conn
}

// newScript creates the topics. Node 0 leads them in epoch 0.
func newScript(t *testing.T) *script {
	s := &script{Checker: New(t.Logf), t: t, pipes: map[int32]*pipe{}, conns: map[int32]net.Conn{}}
	s.send(&kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: plainTopic},
		{Topic: compactedTopic, Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "cleanup.policy", Value: new("compact")}}},
	}})
	s.topic, s.id = plainTopic, topicID{1}
	s.elect(0, 0)
	return s
}

func (s *script) on(node int32) *script {
	s.node = node
	return s
}

// send sends a request in pieces, and returns the function that delivers its response in single bytes.
func (s *script) send(req kmsg.Request) (respond func(kmsg.Response)) {
	if s.conns[s.node] == nil {
		s.pipes[s.node] = &pipe{}
		s.conns[s.node] = s.Watch(s.pipes[s.node], s.node)
	}
	conn, pipe, correlation := s.conns[s.node], s.pipes[s.node], int32(s.now)
	frame := kmsg.NewRequestFormatter().AppendRequest(nil, req, correlation)
	for _, piece := range [][]byte{frame[:3], frame[3:9], frame[9:]} {
		if _, err := conn.Write(piece); err != nil {
			s.t.Fatal(err)
		}
	}
	return func(resp kmsg.Response) {
		resp.SetVersion(req.GetVersion())
		body := binary.BigEndian.AppendUint32(nil, uint32(correlation))
		if resp.IsFlexible() {
			body = append(body, 0)
		}
		body = resp.AppendTo(body)
		pipe.responses.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
		if _, err := io.Copy(io.Discard, iotest.OneByteReader(conn)); err != nil {
			s.t.Fatal(err)
		}
	}
}

// layout is Metadata in which a node leads the partitions.
func (s *script) layout(leader, epoch, partitions int32) *kmsg.MetadataResponse {
	shown := kmsg.MetadataResponseTopic{Topic: new(s.topic), TopicID: s.id}
	for i := range partitions {
		shown.Partitions = append(shown.Partitions,
			kmsg.MetadataResponseTopicPartition{Partition: i, Leader: leader, LeaderEpoch: epoch})
	}
	return &kmsg.MetadataResponse{
		Brokers: []kmsg.MetadataResponseBroker{{NodeID: 0}, {NodeID: 1}}, Topics: []kmsg.MetadataResponseTopic{shown},
	}
}

func (s *script) metadata(resp *kmsg.MetadataResponse) {
	s.send(&kmsg.MetadataRequest{Version: 12})(resp)
}

// elect shows a new leader, which gets the next requests.
func (s *script) elect(leader, epoch int32) {
	s.node, s.epoch = leader, epoch
	s.metadata(s.layout(leader, epoch, 1))
}

// entry is a batch with one record.
type entry struct {
	offset, time int64
	epoch        int32
	key          string
	producer     int64   // of a transaction, or 0
	marker       outcome // makes it a marker
}

func (s *script) encode(entries ...entry) (data []byte) {
	for _, e := range entries {
		producer := batch.Producer{ID: e.producer, Sequence: int32(e.offset)}
		var builder batch.Builder
		builder.Reset(batch.Options{Producer: &producer, Transactional: e.producer != 0})
		builder.Append(e.time, []byte(e.key), []byte("value"))
		b, err := builder.Finish(nil)
		if err != nil {
			s.t.Fatal(err)
		}
		if e.marker != "" {
			b = batch.AppendMarker(nil, producer, e.time, 0, e.marker == committed)
		}
		batch.Stamp(b, e.offset, e.epoch)
		data = append(data, b...)
	}
	return data
}

func (s *script) produce(acks int16, e entry, code int16) {
	req := &kmsg.ProduceRequest{Version: 9, Acks: acks, Topics: []kmsg.ProduceRequestTopic{
		{Topic: s.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: s.encode(e)}}},
	}}
	s.send(req)(&kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{
		{Topic: s.topic, Partitions: []kmsg.ProduceResponseTopicPartition{{BaseOffset: e.offset, ErrorCode: code}}},
	}})
}

func (s *script) write(entries ...entry) {
	for _, e := range entries {
		s.produce(-1, e, 0)
	}
}

// read is a fetch and its result.
type read struct {
	from, start, end int64
	stable           int64 // makes it read_committed
	batches          []entry
	cut              int // bytes that are missing at the end
	aborted          []kmsg.FetchResponseTopicPartitionAbortedTransaction
	err              *kerr.Error
	rack             string
}

func (s *script) fetchRequest(r read, partitions ...int32) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.SessionEpoch, req.Topics = 13, -1, []kmsg.FetchRequestTopic{{TopicID: s.id}}
	req.Rack = r.rack
	if r.stable > 0 {
		req.IsolationLevel = readCommitted
	}
	for _, index := range partitions {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.CurrentLeaderEpoch = index, r.from, s.epoch
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
	}
	return req
}

func (s *script) fetchResponse(r read, partitions ...int32) *kmsg.FetchResponse {
	resp := &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{TopicID: s.id}}}
	for _, index := range partitions {
		p := kmsg.NewFetchResponseTopicPartition()
		p.Partition, p.LogStartOffset, p.HighWatermark, p.LastStableOffset = index, r.start, r.end, r.stable
		p.RecordBatches, p.AbortedTransactions = s.encode(r.batches...), r.aborted
		p.RecordBatches = p.RecordBatches[:len(p.RecordBatches)-r.cut]
		if r.err != nil {
			p.ErrorCode = r.err.Code
		}
		resp.Topics[0].Partitions = append(resp.Topics[0].Partitions, p)
	}
	return resp
}

func (s *script) fetch(r read) { s.send(s.fetchRequest(r, 0))(s.fetchResponse(r, 0)) }

// askOffset sends a ListOffsets, and returns what answers it.
func (s *script) askOffset(timestamp int64, isolation int8) (answer func(offset int64)) {
	query := kmsg.ListOffsetsRequestTopicPartition{Timestamp: timestamp, CurrentLeaderEpoch: s.epoch}
	respond := s.send(&kmsg.ListOffsetsRequest{
		Version: 7, ReplicaID: none, IsolationLevel: isolation,
		Topics: []kmsg.ListOffsetsRequestTopic{{Topic: s.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{query}}},
	})
	return func(offset int64) {
		respond(&kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{
			{Topic: s.topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: offset}}},
		}})
	}
}

func (s *script) end(offset int64)       { s.askOffset(latest, 0)(offset) }
func (s *script) stableEnd(offset int64) { s.askOffset(latest, readCommitted)(offset) }
func (s *script) start(offset int64)     { s.askOffset(earliest, 0)(offset) }

func (s *script) epochEnd(epoch int32, end int64) {
	s.send(&kmsg.OffsetForLeaderEpochRequest{Version: 4, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
		{Topic: s.topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{LeaderEpoch: epoch}}},
	}})(&kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{
		{Topic: s.topic, Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{{EndOffset: end}}},
	}})
}

// askCommit sends an OffsetCommit, and returns what acknowledges it.
func (s *script) askCommit(offset int64) (acknowledge func()) {
	respond := s.send(&kmsg.OffsetCommitRequest{Version: 8, Group: testGroup, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: s.topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}},
	}})
	return func() {
		respond(&kmsg.OffsetCommitResponse{Topics: []kmsg.OffsetCommitResponseTopic{
			{Topic: s.topic, Partitions: []kmsg.OffsetCommitResponseTopicPartition{{}}},
		}})
	}
}

func (s *script) commit(offset int64) { s.askCommit(offset)() }

// committed fills in both layouts of OffsetFetch, of which the version chooses one.
func (s *script) committed(version int16, offset int64, code int16) {
	req := &kmsg.OffsetFetchRequest{Version: version, Group: testGroup}
	s.send(req)(&kmsg.OffsetFetchResponse{
		ErrorCode: code,
		Topics: []kmsg.OffsetFetchResponseTopic{
			{Topic: s.topic, Partitions: []kmsg.OffsetFetchResponseTopicPartition{{Offset: offset}}},
		},
		Groups: []kmsg.OffsetFetchResponseGroup{{Group: testGroup, ErrorCode: code, Topics: []kmsg.OffsetFetchResponseGroupTopic{
			{Topic: s.topic, Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: offset}}},
		}}},
	})
}
