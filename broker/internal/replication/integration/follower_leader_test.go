package integration_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol"
)

// scriptedLeader is a broker whose responses are scripted by the test. It only answers ApiVersions by itself.
type scriptedLeader struct {
	t            testing.TB
	calls        chan *call
	fetchVersion int16
	sessionID    int32
	down         atomic.Bool
	dials        atomic.Int32
	open         atomic.Int32
}

func newLeader(t testing.TB) *scriptedLeader {
	return &scriptedLeader{t: t, calls: make(chan *call, 1000), fetchVersion: 17, sessionID: 42}
}

func dialer(first, second *scriptedLeader) func(context.Context, string, string) (net.Conn, error) {
	return func(_ context.Context, _, address string) (net.Conn, error) {
		l := map[string]*scriptedLeader{"leader:1": first, "leader:2": second}[address]
		if l.dials.Add(1); l.down.Load() {
			return nil, syscall.ECONNREFUSED
		}
		client, server := net.Pipe()
		l.open.Add(1)
		go l.serve(server)
		return client, nil
	}
}

func (l *scriptedLeader) serve(conn net.Conn) {
	defer l.open.Add(-1)
	defer conn.Close()
	for {
		var size int32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(conn, frame); err != nil {
			return
		}
		req := kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame)))
		req.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
		body := frame[10+binary.BigEndian.Uint16(frame[8:]):]
		if req.IsFlexible() {
			body = body[1:]
		}
		if err := req.ReadFrom(body); err != nil {
			l.t.Error(err)
			return
		}
		c := &call{leader: l, conn: conn, correlation: frame[4:8], req: req}
		if _, ok := req.(*kmsg.ApiVersionsRequest); !ok {
			l.calls <- c
			continue
		}
		c.send(&kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{
			{ApiKey: kmsg.Fetch.Int16(), MaxVersion: l.fetchVersion},
			{ApiKey: kmsg.ListOffsets.Int16(), MaxVersion: 6},
			{ApiKey: kmsg.Metadata.Int16(), MaxVersion: 12},
			{ApiKey: kmsg.OffsetForLeaderEpoch.Int16(), MaxVersion: 4},
		}})
	}
}

// next waits for the next request.
func (l *scriptedLeader) next() *call {
	l.t.Helper()
	select {
	case c := <-l.calls:
		return c
	case <-time.After(time.Minute):
		l.t.Fatal("no request came")
		return nil
	}
}

// expect waits for the next request, and compares its description.
func (l *scriptedLeader) expect(want string) *call {
	l.t.Helper()
	c := l.next()
	if got := c.String(); got != want {
		l.t.Fatalf("the request is %q, want %q", got, want)
	}
	return c
}

// expectAfter is expect for a request that must come after exactly that time.
func (l *scriptedLeader) expectAfter(d time.Duration, want string) *call {
	l.t.Helper()
	start := time.Now()
	c := l.expect(want)
	if got := time.Since(start); got != d {
		l.t.Fatalf("%q came after %v, want %v", want, got, d)
	}
	return c
}

func (l *scriptedLeader) expectNothing(d time.Duration) {
	l.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	if len(l.calls) > 0 {
		l.t.Fatalf("unexpected request %q", <-l.calls)
	}
}

// call is a request that waits for its response.
type call struct {
	leader      *scriptedLeader
	conn        net.Conn
	correlation []byte
	req         kmsg.Request
}

func (c *call) fetch() *kmsg.FetchRequest { return c.req.(*kmsg.FetchRequest) }

func topicName(name string, id [16]byte) string { return name + string(bytes.TrimRight(id[:], "\x00")) }

// String describes a request. A partition of a Fetch is "topic-index@offset/last fetched epoch", and its read
// offset follows as "from offset".
func (c *call) String() string {
	var words []string
	add := func(format string, args ...any) { words = append(words, fmt.Sprintf(format, args...)) }
	switch req := c.req.(type) {
	case *kmsg.FetchRequest:
		if req.SessionEpoch == 0 {
			add("full")
		}
		add("wait=%d", req.MaxWaitMillis)
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				add("%s-%d@%d/%d", topicName(t.Topic, t.TopicID), p.Partition, p.FetchOffset, p.LastFetchedEpoch)
				if from := protocol.Tagged(&p.UnknownTags, protocol.ReadOffsetTag); from != nil {
					add("from %d", binary.BigEndian.Uint64(from))
				}
			}
		}
		for _, t := range req.ForgottenTopics {
			add("forget %s%v", topicName(t.Topic, t.TopicID), t.Partitions)
		}
	case *kmsg.ListOffsetsRequest:
		p := req.Topics[0].Partitions[0]
		add("offset %d for replica %d in epoch %d", p.Timestamp, req.ReplicaID, p.CurrentLeaderEpoch)
	case *kmsg.OffsetForLeaderEpochRequest:
		p := req.Topics[0].Partitions[0]
		add("end of epoch %d for replica %d in epoch %d", p.LeaderEpoch, req.ReplicaID, p.CurrentLeaderEpoch)
	case *kmsg.MetadataRequest:
		add("metadata of %s, create=%t", *req.Topics[0].Topic, req.AllowAutoTopicCreation)
	}
	return strings.Join(words, " ")
}

func (c *call) send(resp kmsg.Response) {
	resp.SetVersion(c.req.GetVersion())
	frame := append(make([]byte, 4), c.correlation...)
	if resp.IsFlexible() && resp.Key() != kmsg.ApiVersions.Int16() {
		frame = append(frame, 0)
	}
	frame = resp.AppendTo(frame)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	_, _ = c.conn.Write(frame) // the follower may have hung up
}

// part is the response for one partition.
type part struct {
	topic       string
	index       int32
	err         *kerr.Error
	start, high int64
	records     []byte
	diverging   *kmsg.FetchResponseTopicPartitionDivergingEpoch
}

func diverging(epoch int32, end int64) *kmsg.FetchResponseTopicPartitionDivergingEpoch {
	return &kmsg.FetchResponseTopicPartitionDivergingEpoch{Epoch: epoch, EndOffset: end}
}

func (c *call) reply(parts ...part) { c.send(c.response(parts)) }

// replyBacklog responds as a gregor does whose records were there before the request.
func (c *call) replyBacklog(parts ...part) {
	resp := c.response(parts)
	resp.UnknownTags.Set(protocol.BacklogTag, []byte{1})
	c.send(resp)
}

func (c *call) response(parts []part) *kmsg.FetchResponse {
	resp := &kmsg.FetchResponse{SessionID: c.leader.sessionID}
	for _, p := range parts {
		r := kmsg.NewFetchResponseTopicPartition()
		r.Partition, r.LogStartOffset, r.HighWatermark, r.RecordBatches = p.index, p.start, p.high, p.records
		if p.err != nil {
			r.ErrorCode = p.err.Code
		}
		if p.diverging != nil {
			r.DivergingEpoch = *p.diverging
		}
		resp.Topics = append(resp.Topics, kmsg.FetchResponseTopic{
			Topic: p.topic, TopicID: idOf(p.topic), Partitions: []kmsg.FetchResponseTopicPartition{r},
		})
	}
	return resp
}

// confirm responds that the leader has nothing beyond what the request asks for.
func (c *call) confirm() {
	var parts []part
	for _, t := range c.fetch().Topics {
		for _, p := range t.Partitions {
			parts = append(parts, part{topic: topicName(t.Topic, t.TopicID), index: p.Partition, high: p.FetchOffset})
		}
	}
	c.reply(parts...)
}

// timeOut responds with nothing once the wait of the request is over.
func (c *call) timeOut() {
	time.Sleep(time.Duration(c.fetch().MaxWaitMillis) * time.Millisecond)
	c.reply()
}

// replyRange answers the two ListOffsets that follow OFFSET_OUT_OF_RANGE for topic "a".
func (l *scriptedLeader) replyRange(start, end int64) {
	l.t.Helper()
	for i, offset := range []int64{end, start} {
		l.expect(fmt.Sprintf("offset %d for replica 7 in epoch 5", -1-i)).send(&kmsg.ListOffsetsResponse{
			Topics: []kmsg.ListOffsetsResponseTopic{
				{Topic: "a", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: offset}}},
			},
		})
	}
}

func (c *call) replyEpochEnd(code int16, epoch int32, end int64) {
	c.send(&kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{{
		Topic: "a",
		Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{
			{ErrorCode: code, LeaderEpoch: epoch, EndOffset: end},
		},
	}}})
}
