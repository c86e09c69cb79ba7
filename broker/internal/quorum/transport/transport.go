package transport

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/rpc"
)

// Config is what a Transport uses.
type Config struct {
	Quorum  rpc.Quorum
	Self    rpc.Member
	Address string
	Network rpc.Network
	Mux     *rpc.Mux
	// ElectionTimeout is the unit of all time limits.
	ElectionTimeout time.Duration
	// Replicates reports whether this node is the leader of term, and has this server in its configuration.
	Replicates func(term uint64, id raft.ServerID, address raft.ServerAddress) bool
	// LogProblem returns an error while this node cannot write its log. It then neither stands for election nor
	// asserts its leadership, so that the others elect a leader that can.
	LogProblem func() error
	Log        Log
	// VoteFloor is the last entry that a candidate needs for this node's vote.
	VoteFloor rpc.Position
	// AnyVoter, which may be nil, returns a voter of this node's configuration.
	AnyVoter func() raft.ServerID
}

// Transport implements raft.Transport.
type Transport struct {
	config   Config
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	requests chan raft.RPC
	failures chan struct{}
	turn     chan struct{} // a lock; see inTurn
	snapshot staging

	mu        sync.Mutex
	peers     map[raft.ServerID]*Peer
	heartbeat raft.AppendEntriesResponse // raft's last response to a heartbeat
	checked   string                     // the last leadership whose history has the committed entries
}

var (
	_ raft.Transport   = (*Transport)(nil)
	_ raft.WithPreVote = (*Transport)(nil)
	_ raft.WithClose   = (*Transport)(nil)
)

// New returns a transport that handles no messages yet.
func New(c Config) *Transport {
	t := &Transport{
		config: c, requests: make(chan raft.RPC), failures: make(chan struct{}, 1), peers: map[raft.ServerID]*Peer{},
		turn: make(chan struct{}, 1),
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

// Listen handles raft's kinds of messages on the Mux until the transport is closed. Raft must be running.
func (t *Transport) Listen() {
	for kind, handler := range t.handlers() {
		t.config.Mux.Handle(kind, handler)
	}
}

// Close ends the calls in flight and removes the handlers.
func (t *Transport) Close() error {
	t.cancel()
	for kind := range t.handlers() {
		t.config.Mux.Handle(kind, nil)
	}
	return nil
}

// Consumer implements raft.Transport.
func (t *Transport) Consumer() <-chan raft.RPC { return t.requests }

// LocalAddr implements raft.Transport.
func (t *Transport) LocalAddr() raft.ServerAddress { return raft.ServerAddress(t.config.Address) }

// EncodePeer implements raft.Transport.
func (t *Transport) EncodePeer(_ raft.ServerID, address raft.ServerAddress) []byte {
	return []byte(address)
}

// DecodePeer implements raft.Transport.
func (t *Transport) DecodePeer(address []byte) raft.ServerAddress { return raft.ServerAddress(address) }

// SetHeartbeatHandler declines raft's fast path for heartbeats.
func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) {}

// AppendEntriesPipeline declines pipelining, because a Network does not keep concurrent messages in order.
func (t *Transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// RequestVote implements raft.Transport.
func (t *Transport) RequestVote(
	id raft.ServerID, address raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	if err := cmp.Or(t.config.LogProblem(), t.checkCandidate(req.LastLogTerm, req.LastLogIndex)); err != nil {
		return err // after a handover, no pre-vote has come first
	}
	return t.call(target{id, address}, rpc.RequestVote, t.shortTimeout(), req, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (t *Transport) RequestPreVote(
	id raft.ServerID, address raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	if err := cmp.Or(t.config.LogProblem(), t.checkCandidate(req.LastLogTerm, req.LastLogIndex)); err != nil {
		return err
	}
	return t.call(target{id, address}, rpc.RequestPreVote, t.shortTimeout(), req, resp)
}

// TimeoutNow implements raft.Transport.
func (t *Transport) TimeoutNow(
	id raft.ServerID, address raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse,
) error {
	m := timeoutNowRequest{*req, t.config.Log.History().Term}
	return t.call(target{id, address}, rpc.TimeoutNow, t.shortTimeout(), m, resp)
}

// target is the receiver of a call.
type target struct {
	id      raft.ServerID
	address raft.ServerAddress
}

// shortTimeout limits a call that is useless once an election is over.
func (t *Transport) shortTimeout() time.Duration { return 2 * t.config.ElectionTimeout }

// writeTimeout limits a call after which the receiver writes size bytes. It allows a second for each MiB.
func (t *Transport) writeTimeout(size int64) time.Duration {
	return 4*t.config.ElectionTimeout + time.Duration(size>>10)*time.Millisecond
}

// call makes one attempt, and records whether the peer has responded.
func (t *Transport) call(to target, kind rpc.Kind, timeout time.Duration, req, resp any) error {
	if t.ctx.Err() != nil {
		return raft.ErrTransportShutdown
	}
	member, err := rpc.ParseMember(string(to.id))
	if err != nil {
		return err
	}
	body, err := json.Marshal(req)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	sent := time.Now()
	m := rpc.Message{Kind: kind, Quorum: t.config.Quorum, From: t.config.Self, To: member, Body: body}
	if body, err = t.config.Network.Call(ctx, string(to.address), m); err == nil {
		err = decode(body, resp)
	}
	t.recordCall(to.id, sent, err)
	return err
}

func decode(body []byte, into any) error {
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("malformed raft message: %w", err)
	}
	return nil
}
