package responsetest

import (
	"encoding/binary"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxFrame is the largest request that a broker takes. A larger size is the start of another protocol.
const maxFrame = 100 << 20

// Decodable is broken by a response that a client cannot parse.
const Decodable Rule = "a response has the format of its request's version"

// conn shows the frames of a client's connection to a checker.
type conn struct {
	net.Conn
	checker *Checker
	node    int32

	// The checker's lock guards these.
	loggedIn  bool
	session   fetchSession
	errorRuns map[*partition]errorRun

	mu                  sync.Mutex // taken before the checker's
	requests, responses frames
	inFlight            map[int32]*exchange // by correlation id
}

// Watch returns a connection to a node whose responses are checked. It must be without TLS.
func (c *Checker) Watch(to net.Conn, node int32) net.Conn {
	return &conn{
		Conn: to, checker: c, node: node, errorRuns: map[*partition]errorRun{}, inFlight: map[int32]*exchange{},
	}
}

func (c *conn) Write(p []byte) (int, error) {
	c.mu.Lock()
	c.requests.add(p, c.request)
	c.mu.Unlock()
	return c.Conn.Write(p)
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.responses.add(p[:n], c.response)
	return n, err
}

func (c *conn) request(frame []byte) {
	in := kbin.Reader{Src: frame}
	key, version, correlation := kmsg.Key(in.Int16()), in.Int16(), in.Int32()
	in.NullableString() // the client id
	checksResponse := false
	switch key {
	case kmsg.Produce, kmsg.Fetch, kmsg.ListOffsets, kmsg.OffsetForLeaderEpoch, kmsg.Metadata, kmsg.OffsetCommit,
		kmsg.OffsetFetch:
		checksResponse = true
	case kmsg.SASLHandshake, kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.TxnOffsetCommit, kmsg.DeleteGroups,
		kmsg.OffsetDelete:
	default:
		return
	}
	req := key.Request()
	req.SetVersion(version)
	if req.IsFlexible() {
		kmsg.SkipTags(&in)
	}
	if !in.Ok() || req.ReadFrom(in.Src) != nil {
		return // the broker rejects it too
	}
	x := c.checker.request(c, req)
	if produce, ok := req.(*kmsg.ProduceRequest); ok && produce.Acks == 0 {
		return
	}
	if checksResponse {
		c.inFlight[correlation] = x
	}
}

func (c *conn) response(frame []byte) {
	in := kbin.Reader{Src: frame}
	correlation := in.Int32()
	x := c.inFlight[correlation]
	if x == nil {
		return
	}
	delete(c.inFlight, correlation)
	resp := x.req.ResponseKind()
	if resp.IsFlexible() {
		kmsg.SkipTags(&in)
	}
	if err := resp.ReadFrom(in.Src); err != nil {
		c.checker.mu.Lock()
		defer c.checker.mu.Unlock()
		c.checker.breach(Decodable, x.describe("anything", "%v", err))
		return
	}
	c.checker.response(x, resp)
}

// frames cuts one direction of a connection into frames.
type frames struct {
	partial []byte
	foreign bool // it is not Kafka's protocol
}

// add passes the frames that p completes to see, without their size. see may keep them.
func (f *frames) add(p []byte, see func(frame []byte)) {
	const sizeLength = 4
	if f.foreign {
		return
	}
	f.partial = append(f.partial, p...)
	for len(f.partial) >= sizeLength {
		size := binary.BigEndian.Uint32(f.partial)
		if size > maxFrame {
			f.partial, f.foreign = nil, true
			return
		}
		end := sizeLength + int(size)
		if len(f.partial) < end {
			return
		}
		see(f.partial[sizeLength:end])
		f.partial = f.partial[end:]
	}
}
