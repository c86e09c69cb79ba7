package simulation

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/simnet"
	"gregor/internal/meta"
)

const (
	clientHost = "client"
	// shortTimeout is for connecting, and for requests that a broker answers from memory.
	shortTimeout = time.Second
	// defaultTimeout is request.timeout.ms of Kafka's producer.
	defaultTimeout = 30 * time.Second
	retryBackoff   = 100 * time.Millisecond
)

// client is the machine of all producers, consumers and administrators. It needs no name server.
type client struct {
	network *simnet.Network
	dialer  peers.Dialer
	nodes   atomic.Pointer[[]int32]
}

func (w *world) newClient() *client {
	return &client{network: w.network, dialer: peers.Dialer{
		ClientID:    "simulation",
		Timeout:     shortTimeout,
		DialContext: w.dialNode,
		// Later versions name topics by id.
		Highest: map[int16]int16{
			kmsg.Produce.Int16(): 12, kmsg.Fetch.Int16(): 12, kmsg.DeleteTopics.Int16(): 5, kmsg.OffsetCommit.Int16(): 9,
		},
	}}
}

func (c *client) setNodes(ids []int32) { c.nodes.Store(&ids) }

// session holds the connections of one goroutine.
type session struct {
	*client
	dialer peers.Dialer
	conns  map[int32]*peers.Conn
	turn   int // of the nodes, for requests that any can answer
}

func (c *client) newSession(turn int) *session {
	return &session{client: c, dialer: c.dialer, conns: map[int32]*peers.Conn{}, turn: turn}
}

func (s *session) close() {
	for _, conn := range s.conns {
		_ = conn.Close()
	}
}

// anyNode returns the nodes in turn, whether they work or not, as a client that knows no better does.
func (s *session) anyNode() int32 {
	nodes := *s.nodes.Load()
	s.turn++
	return nodes[s.turn%len(nodes)]
}

// ask sends a request to a node.
func ask[R kmsg.Response](ctx context.Context, s *session, id int32, timeout time.Duration, req kmsg.Request) (R, error) {
	var none R
	conn := s.conns[id]
	if conn == nil || conn.Broken() {
		var err error
		ip := s.network.Address(hostName(id))
		at := meta.Endpoint{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: ip.String(), Port: port}
		if conn, err = s.dialer.Dial(ctx, []meta.Endpoint{at}, nil); err != nil {
			return none, fmt.Errorf("%s: %w", hostName(id), err)
		}
		s.conns[id] = conn
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	send := conn.Request
	if req.Key() == kmsg.AddPartitionsToTxn.Int16() {
		send = conn.Do // Request would choose a version that only brokers use
	}
	resp, err := send(ctx, req)
	if err != nil {
		return none, fmt.Errorf("%s: %w", hostName(id), err)
	}
	return resp.(R), nil
}

// refusal returns the error for a code in the response of a node, or nil.
func refusal(id int32, code int16) error {
	if code == 0 {
		return nil
	}
	return fmt.Errorf("%s: %w", hostName(id), kerr.ErrorForCode(code))
}

// metadata asks a node for all topics.
func (s *session) metadata(ctx context.Context, id int32) (*kmsg.MetadataResponse, error) {
	return ask[*kmsg.MetadataResponse](ctx, s, id, shortTimeout, kmsg.NewPtrMetadataRequest())
}

// logStart asks the leader of a partition in an epoch where its log starts.
func (s *session) logStart(ctx context.Context, leader, epoch int32, timeout time.Duration, p *partition) (int64, error) {
	req := kafkatest.ListOffsetsRequest(p.topic, earliestOffset, p.index)
	req.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch
	resp, err := ask[*kmsg.ListOffsetsResponse](ctx, s, leader, timeout, req)
	if err != nil {
		return 0, err
	}
	listed := resp.Topics[0].Partitions[0]
	return listed.Offset, refusal(leader, listed.ErrorCode)
}

// describe finds a partition in a response. It has no leader and no replicas if it is missing.
func describe(m *kmsg.MetadataResponse, p *partition) kmsg.MetadataResponseTopicPartition {
	for _, t := range m.Topics {
		i := slices.IndexFunc(t.Partitions, func(tp kmsg.MetadataResponseTopicPartition) bool { return tp.Partition == p.index })
		if *t.Topic == p.topic && i >= 0 {
			return t.Partitions[i]
		}
	}
	return kmsg.MetadataResponseTopicPartition{Leader: -1}
}

// findLeader asks the next node who leads a partition, and in which epoch.
func (s *session) findLeader(ctx context.Context, p *partition) (leader, epoch int32, err error) {
	id := s.anyNode()
	m, err := s.metadata(ctx, id)
	if err != nil {
		return -1, -1, err
	}
	if found := describe(m, p); found.Leader >= 0 {
		return found.Leader, found.LeaderEpoch, nil
	}
	return -1, -1, fmt.Errorf("%s knows no leader", hostName(id))
}
