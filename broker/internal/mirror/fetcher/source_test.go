package fetcher

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/mirror/link"
	"gregor/internal/meta"
	"gregor/log/batch"
)

// mockSource is a cluster of one broker in memory, with the topic "t" and one fetch session for each connection.
type mockSource struct {
	mu           sync.Mutex
	clusterID    string
	topicID      [16]byte
	fetchVersion int16
	epoch        int32
	logs         []*sourceLog
	conns        []net.Conn
	down         bool
	throttleMs   int32
	transit      time.Duration             // of the responses to Fetch
	garble       func(frame []byte) []byte // changes the responses to Fetch

	listOffsetsVersion int16 // from 8 on, the source tells its first local offset

	fetches, named int // requests, and the partitions in them
}

type sourceLog struct {
	batches     [][]byte
	start, end  int64
	uncommitted int64
	timestamp   int64 // of new records
	code        int16
	remoteBelow int64  // fetches below it get no records
	epochEnd    *int64 // of the epoch of the batches; nil if the source does not know it
	epochCode   int16
}

type sessionPartition struct {
	kmsg.FetchRequestTopicPartition
	start, high int64 // in the last response
}

func (s *mockSource) dial(_ *link.Source, ctx context.Context, _ string) (*peers.Conn, error) {
	d := peers.Dialer{DialContext: func(context.Context, string, string) (net.Conn, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.down {
			return nil, errors.New("connection refused")
		}
		client, server := net.Pipe()
		s.conns = append(s.conns, server)
		go s.serve(server)
		return client, nil
	}}
	return d.Dial(ctx, []meta.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: "source", Port: 1}}, nil)
}

// hangUp is called with mu held.
func (s *mockSource) hangUp() {
	for _, c := range s.conns {
		c.Close()
	}
}

func (s *mockSource) serve(conn net.Conn) {
	defer conn.Close()
	var session []*sessionPartition
	for size := int32(0); binary.Read(conn, binary.BigEndian, &size) == nil; {
		in := make([]byte, size)
		if _, err := io.ReadFull(conn, in); err != nil {
			return
		}
		req := kmsg.RequestForKey(int16(in[1]))
		req.SetVersion(int16(in[3]))
		body, out := in[10:], append(make([]byte, 4), in[4:8]...) // the client id is empty
		if req.IsFlexible() {
			if body = body[1:]; req.Key() != int16(kmsg.ApiVersions) {
				out = append(out, 0)
			}
		}
		if err := req.ReadFrom(body); err != nil {
			panic(err)
		}
		s.mu.Lock()
		resp := s.respond(req, &session)
		resp.SetVersion(req.GetVersion())
		out = resp.AppendTo(out)
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
		if s.garble != nil && req.Key() == int16(kmsg.Fetch) {
			out = s.garble(out)
		}
		transit := time.Millisecond
		if req.Key() == int16(kmsg.Fetch) {
			transit += s.transit
		}
		s.mu.Unlock()
		elapse(transit)
		conn.Write(out)
	}
}

func (s *mockSource) respond(req kmsg.Request, session *[]*sessionPartition) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.FetchRequest:
		return s.fetch(req, session)
	case *kmsg.MetadataRequest:
		t := kmsg.MetadataResponseTopic{Topic: new("t"), TopicID: s.topicID}
		for i := range s.logs {
			t.Partitions = append(t.Partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(i), LeaderEpoch: s.epoch})
		}
		return &kmsg.MetadataResponse{ClusterID: &s.clusterID, Topics: []kmsg.MetadataResponseTopic{t},
			Brokers: []kmsg.MetadataResponseBroker{{Host: "source", Port: 1}}}
	case *kmsg.OffsetForLeaderEpochRequest:
		t := kmsg.OffsetForLeaderEpochResponseTopic{Topic: "t"}
		for _, p := range req.Topics[0].Partitions {
			l := s.logs[p.Partition]
			r := kmsg.OffsetForLeaderEpochResponseTopicPartition{Partition: p.Partition, ErrorCode: l.epochCode, EndOffset: -1}
			if l.epochEnd != nil && p.LeaderEpoch == 1000 {
				r.EndOffset = *l.epochEnd
			}
			t.Partitions = append(t.Partitions, r)
		}
		return &kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{t}}
	case *kmsg.ListOffsetsRequest:
		t := kmsg.ListOffsetsResponseTopic{Topic: "t"}
		for _, p := range req.Topics[0].Partitions {
			offset := s.logs[p.Partition].start
			if p.Timestamp == -4 {
				offset = max(offset, s.logs[p.Partition].remoteBelow)
			}
			t.Partitions = append(t.Partitions, kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, Offset: offset})
		}
		return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{t}}
	}
	return &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{
		{ApiKey: int16(kmsg.Fetch), MaxVersion: s.fetchVersion},
		{ApiKey: int16(kmsg.ListOffsets), MaxVersion: max(4, s.listOffsetsVersion)},
		{ApiKey: int16(kmsg.Metadata), MaxVersion: 12},
		{ApiKey: int16(kmsg.OffsetForLeaderEpoch), MaxVersion: 4},
	}}
}

func (s *mockSource) fetch(req *kmsg.FetchRequest, session *[]*sessionPartition) kmsg.Response {
	s.fetches++
	if req.SessionEpoch < 0 {
		session = new([]*sessionPartition)
	} else if req.SessionEpoch == 0 {
		*session = nil
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			s.named++
			if i := slices.IndexFunc(*session, func(in *sessionPartition) bool { return in.Partition == p.Partition }); i >= 0 {
				(*session)[i].FetchRequestTopicPartition = p
			} else {
				*session = append(*session, &sessionPartition{p, -1, -1})
			}
		}
	}
	for _, t := range req.ForgottenTopics {
		*session = slices.DeleteFunc(*session, func(p *sessionPartition) bool { return slices.Contains(t.Partitions, p.Partition) })
	}
	t := kmsg.FetchResponseTopic{Topic: "t", TopicID: s.topicID}
	for waited := int32(0); s.throttleMs == 0; waited += 50 {
		if t.Partitions = s.read(*session, int(req.MaxBytes)); len(t.Partitions) > 0 || waited >= req.MaxWaitMillis {
			break
		}
		s.mu.Unlock()
		elapse(50 * time.Millisecond)
		s.mu.Lock()
	}
	return &kmsg.FetchResponse{SessionID: 1, ThrottleMillis: s.throttleMs, Topics: []kmsg.FetchResponseTopic{t}}
}

// read leaves out partitions without news, and cuts batches off at the limits except for the first of a response.
func (s *mockSource) read(session []*sessionPartition, maxBytes int) (news []kmsg.FetchResponseTopicPartition) {
	sent := 0
	for _, p := range session {
		l, r := s.logs[p.Partition], kmsg.NewFetchResponseTopicPartition()
		r.Partition, r.ErrorCode, r.LogStartOffset, r.HighWatermark = p.Partition, l.code, l.start, l.end-l.uncommitted
		if p.CurrentLeaderEpoch != s.epoch {
			r.ErrorCode = kerr.FencedLeaderEpoch.Code
		} else if p.FetchOffset < l.start || p.FetchOffset > l.end {
			r.ErrorCode = kerr.OffsetOutOfRange.Code
		}
		for _, b := range l.batches {
			if p.FetchOffset < l.remoteBelow {
				break
			}
			if e, _ := batch.ReadEntry(b); r.ErrorCode == 0 && e.LastOffset >= p.FetchOffset && e.LastOffset < r.HighWatermark {
				if sent > 0 {
					b = b[:max(0, min(len(b), maxBytes-sent, int(p.PartitionMaxBytes)-len(r.RecordBatches)))]
				}
				r.RecordBatches, sent = append(r.RecordBatches, b...), sent+len(b)
			}
		}
		if r.ErrorCode != 0 || len(r.RecordBatches) > 0 || p.start != l.start || p.high != r.HighWatermark {
			news, p.start, p.high = append(news, r), l.start, r.HighWatermark
		}
	}
	return news
}

// write appends a batch. An empty value stands for a record that compaction has removed.
func (l *sourceLog) write(values ...string) { l.writeWith(batch.Options{}, values...) }

func (l *sourceLog) writeWith(o batch.Options, values ...string) {
	var w batch.Builder
	o.BaseOffset, o.LeaderEpoch = l.end, 1000
	w.Reset(o)
	for _, v := range values {
		if v != "" {
			w.AppendRecord(&batch.Record{Offset: l.end, Timestamp: max(1, l.timestamp), Key: []byte("k"), Value: []byte(v)})
		}
		l.end++
	}
	b, _ := w.Finish(nil)
	l.batches = append(l.batches, b)
}

func (l *sourceLog) beginTransaction(producerID int64) {
	l.writeWith(batch.Options{Producer: &batch.Producer{ID: producerID}, Transactional: true}, "open")
}

// truncate removes the last batch.
func (l *sourceLog) truncate() {
	last, _ := batch.ReadEntry(l.batches[len(l.batches)-1])
	l.batches, l.end = l.batches[:len(l.batches)-1], last.BaseOffset
}
