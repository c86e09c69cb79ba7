package transport

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/rpc"
)

var errBusy = errors.New("raft is busy")

func (t *Transport) handlers() map[rpc.Kind]rpc.Handler {
	return map[rpc.Kind]rpc.Handler{
		rpc.AppendEntries:   handler(t.serveAppend),
		rpc.InstallSnapshot: handler(t.serveSnapshot),
		rpc.RequestVote:     handler(t.serveVote),
		rpc.RequestPreVote:  handler(t.servePreVote),
		rpc.TimeoutNow:      handler(t.serveTimeoutNow),
	}
}

func handler[Request any](serve func(context.Context, *Request) (any, error)) rpc.Handler {
	return func(ctx context.Context, m rpc.Message) ([]byte, error) {
		req := new(Request)
		if err := decode(m.Body, req); err != nil {
			return nil, err
		}
		resp, err := serve(ctx, req)
		if err != nil {
			return nil, err
		}
		return json.Marshal(resp)
	}
}

func (t *Transport) serveVote(ctx context.Context, req *raft.RequestVoteRequest) (any, error) {
	if err := t.checkCandidate(req.LastLogTerm, req.LastLogIndex); err != nil {
		return nil, err
	}
	t.vouchFor(&req.RPCHeader, rpc.Position{Term: req.LastLogTerm, Index: req.LastLogIndex})
	return t.deliver(ctx, raft.RPC{Command: req}, nil)
}

func (t *Transport) servePreVote(ctx context.Context, req *raft.RequestPreVoteRequest) (any, error) {
	if err := t.checkCandidate(req.LastLogTerm, req.LastLogIndex); err != nil {
		return nil, err
	}
	t.vouchFor(&req.RPCHeader, rpc.Position{Term: req.LastLogTerm, Index: req.LastLogIndex})
	return t.deliver(ctx, raft.RPC{Command: req}, nil)
}

// deliver passes a request to raft and returns its response. It returns errBusy if giveUp fires before raft takes it.
func (t *Transport) deliver(ctx context.Context, call raft.RPC, giveUp <-chan time.Time) (any, error) {
	responses := make(chan raft.RPCResponse, 1)
	call.RespChan = responses
	for requests := t.requests; ; {
		select {
		case requests <- call:
			requests, giveUp = nil, nil
		case r := <-responses:
			return r.Response, r.Error
		case <-giveUp:
			return nil, errBusy
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-t.ctx.Done():
			return nil, rpc.ErrNotReady
		}
	}
}

func (t *Transport) serveAppend(ctx context.Context, m *appendRequest) (any, error) {
	req := &m.AppendEntriesRequest
	if isHeartbeat(req) {
		if admitted, err := t.admit(m); !admitted {
			return appendResponse{NeedsHistory: true}, err
		}
		return t.serveHeartbeat(ctx, req)
	}
	if err := checkEntries(req); err != nil {
		return nil, err
	}
	t.snapshot.discard() // the leader has given up on it
	return t.inTurn(ctx, func(ctx context.Context) (any, error) {
		if admitted, err := t.admit(m); !admitted {
			return appendResponse{NeedsHistory: true}, err
		}
		t.skipSnapshotted(req)
		return t.deliver(ctx, raft.RPC{Command: req}, nil)
	})
}

// serveHeartbeat repeats raft's last response to the same leader while raft is busy, so that slow disks do not depose
// the leader. That is safe because the response to a heartbeat commits nothing, and no read relies on it.
func (t *Transport) serveHeartbeat(ctx context.Context, req *raft.AppendEntriesRequest) (any, error) {
	t.mu.Lock()
	last := t.heartbeat
	t.mu.Unlock()
	var giveUp <-chan time.Time
	if last.Success && last.Term == req.Term {
		timer := time.NewTimer(t.config.ElectionTimeout / 10)
		defer timer.Stop()
		giveUp = timer.C
	}
	resp, err := t.deliver(ctx, raft.RPC{Command: req}, giveUp)
	if errors.Is(err, errBusy) {
		return last, nil
	}
	if r, ok := resp.(*raft.AppendEntriesResponse); ok {
		t.mu.Lock()
		t.heartbeat = *r
		t.mu.Unlock()
	}
	return resp, err
}

// checkEntries rejects entries that raft would store and then panic on, also after each restart.
func checkEntries(req *raft.AppendEntriesRequest) error {
	for i, e := range req.Entries {
		if want := req.PrevLogEntry + 1 + uint64(i); e == nil || e.Index != want {
			return fmt.Errorf("malformed raft message: entry %d is missing", want)
		}
		switch e.Type {
		case raft.LogCommand, raft.LogNoop, raft.LogBarrier:
		case raft.LogConfiguration:
			if err := checkConfiguration(e.Data); err != nil {
				return err
			}
		default:
			return fmt.Errorf("malformed raft message: entry %d has type %d", e.Index, e.Type)
		}
	}
	return nil
}

func checkConfiguration(data []byte) (err error) {
	defer func() {
		if cause := recover(); cause != nil { // raft's decoder has no other way to fail
			err = fmt.Errorf("malformed raft message: %v", cause)
		}
	}()
	raft.DecodeConfiguration(data)
	return nil
}
