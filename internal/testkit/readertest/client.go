package readertest

import (
	"context"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// client sends exactly the requests that it is given, to any node. It belongs to one goroutine.
type client struct {
	*Load
	random *rand.Rand
	conns  map[string]*connection // by address
	layout *kmsg.MetadataResponse // the last that it has got
}

type connection struct {
	net.Conn
	unwatch func() bool
}

func (l *Load) newClient(number uint64) *client {
	random := rand.New(rand.NewPCG(l.options.Seed, number))
	return &client{Load: l, random: random, conns: map[string]*connection{}, layout: &kmsg.MetadataResponse{}}
}

func (c *client) close() {
	for address := range c.conns {
		c.disconnect(address)
	}
}

func (c *client) disconnect(address string) {
	c.conns[address].unwatch()
	_ = c.conns[address].Close()
	delete(c.conns, address)
}

// pause sleeps for a random time with the given mean, and reports whether the load goes on.
func (c *client) pause(mean time.Duration) bool {
	return c.sleep(time.Duration(c.random.Int64N(int64(2 * mean))))
}

func (c *client) oneIn(n int) bool { return c.random.IntN(n) == 0 }

func (c *client) connect(address string) (net.Conn, error) {
	if conn := c.conns[address]; conn != nil {
		return conn, nil
	}
	ctx, cancel := context.WithTimeout(c.ctx, c.options.Timeout)
	defer cancel()
	conn, err := c.options.Dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	c.conns[address] = &connection{conn, context.AfterFunc(c.ctx, func() { _ = conn.Close() })}
	return conn, nil
}

// ask sends a request in the version that it has. wait is how long it allows the broker to hold the response.
func ask[R kmsg.Response](c *client, address string, req kmsg.Request, wait time.Duration) (R, error) {
	resp := req.ResponseKind().(R)
	conn, err := c.connect(address)
	if err != nil {
		return resp, err
	}
	if err := roundTrip(conn, req, resp, wait+c.options.Timeout); err != nil {
		c.disconnect(address)
		return resp, err
	}
	return resp, nil
}

func roundTrip(conn net.Conn, req kmsg.Request, resp kmsg.Response, timeout time.Duration) error {
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID("readertest"))
	if _, err := conn.Write(formatter.AppendRequest(nil, req, 0)); err != nil {
		return err
	}
	var size [4]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return err
	}
	in := kbin.Reader{Src: make([]byte, binary.BigEndian.Uint32(size[:]))}
	if _, err := io.ReadFull(conn, in.Src); err != nil {
		return err
	}
	in.Int32() // the correlation id
	if resp.IsFlexible() {
		kmsg.SkipTags(&in)
	}
	return resp.ReadFrom(in.Src)
}

// refresh asks a node for the topics of the load, or for all.
func (c *client) refresh(address string, all bool) error {
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 12
	if !all {
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: new(Expiring)}, {Topic: new(Compacted)}, {Topic: new(Tiered)}}
	}
	resp, err := ask[*kmsg.MetadataResponse](c, address, req, 0)
	if err == nil {
		c.layout = resp
	}
	return err
}

// describe finds a partition in the layout. It has no leader and no replicas if it is missing.
func (c *client) describe(p partition) (id [16]byte, _ kmsg.MetadataResponseTopicPartition) {
	for _, t := range c.layout.Topics {
		for _, described := range t.Partitions {
			if *t.Topic == p.topic && described.Partition == p.index {
				return t.TopicID, described
			}
		}
	}
	return id, kmsg.MetadataResponseTopicPartition{Leader: -1, LeaderEpoch: -1}
}

// addressOf returns where the layout has a node, or "".
func (c *client) addressOf(node int32) string {
	for _, b := range c.layout.Brokers {
		if b.NodeID == node {
			return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		}
	}
	return ""
}

// The special timestamps of ListOffsets.
const (
	latest   = -1
	earliest = -2
)

// listOffsets returns one result for each partition, in their order, or none after an error.
func (c *client) listOffsets(
	address string, timestamp int64, isolation int8, asked ...partition,
) (results []kmsg.ListOffsetsResponseTopicPartition) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version, req.IsolationLevel = pick[int16](c.random, 2, 5, 7, 10), isolation
	if isolation == 0 && timestamp < 0 && c.oneIn(8) {
		req.Version = 0
	}
	req.TimeoutMillis = int32(c.options.Timeout.Milliseconds() / 2)
	for _, p := range asked {
		query := kmsg.NewListOffsetsRequestTopicPartition()
		_, described := c.describe(p)
		query.Partition, query.Timestamp, query.CurrentLeaderEpoch = p.index, timestamp, described.LeaderEpoch
		if len(req.Topics) == 0 || req.Topics[len(req.Topics)-1].Topic != p.topic {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, query)
	}
	resp, err := ask[*kmsg.ListOffsetsResponse](c, address, req, 0)
	if err != nil {
		return nil
	}
	for _, t := range resp.Topics {
		for _, result := range t.Partitions {
			if len(result.OldStyleOffsets) > 0 {
				result.Offset = result.OldStyleOffsets[0]
			}
			results = append(results, result)
		}
	}
	return results
}
