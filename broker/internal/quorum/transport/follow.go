package transport

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/rpc"
)

// Log is what the transport needs to know of this node's log.
type Log interface {
	// History is called for every message, and must not wait.
	History() rpc.History
	// Applied returns the index of the snapshot that raft uses, and of the last entry that it has applied.
	Applied() (snapshot, entry uint64)
	// ExpectSnapshot announces the leaderships of a snapshot that raft gets next.
	ExpectSnapshot(index uint64, leaderships []rpc.Leadership)
	// Diverged reports that this node has committed entries which a leader lacks. The node must stop.
	Diverged(error)
}

// appendRequest adds to raft's request what lets a follower compare its history with the leader's, once for each
// leadership.
type appendRequest struct {
	raft.AppendEntriesRequest
	Leadership string       `json:",omitempty"` // its id
	History    *rpc.History `json:",omitempty"`
}

type appendResponse struct {
	raft.AppendEntriesResponse
	NeedsHistory bool `json:",omitempty"` // the request is to be repeated with History, and raft has not seen it
}

var errTermNotBegun = errors.New("the first entry of the term is not stored yet")

// leadership returns this node's history and the id of its leadership, if its log has the first entry of term.
func (t *Transport) leadership(term uint64) (h rpc.History, id string, ok bool) {
	h = t.config.Log.History()
	l, ok := h.At(h.Last.Index)
	h.Term = term // this node may have been deposed meanwhile
	return h, l.ID, ok && l.Term == term
}

// checkLeader returns an error, and stops the node, if a leader lacks committed entries of this node. It tests the
// leader's history, if there is one, and the positions of entries that the leader has.
func (t *Transport) checkLeader(header raft.RPCHeader, term uint64, history *rpc.History, has ...rpc.Position) (err error) {
	own := t.config.Log.History()
	leader, _ := rpc.ParseMember(string(header.ID))
	if history != nil {
		err = own.CheckLeader(leader.Node, *history)
	}
	for _, p := range has {
		index := min(p.Index, own.Committed)
		l, known := own.At(index)
		if err == nil && known && term >= own.Term && (p.Term < l.Term || p.Term > l.Term && p.Index == index) {
			err = rpc.Diverged(leader.Node, index)
		}
	}
	if err != nil {
		t.config.Log.Diverged(err)
	}
	return err
}

// admit checks the leader of a request. It reports false if it needs the leader's history for that.
func (t *Transport) admit(req *appendRequest) (bool, error) {
	t.mu.Lock()
	checked := t.checked
	t.mu.Unlock()
	if req.History == nil && req.Leadership != "" && req.Leadership != checked {
		return false, nil
	}
	has := []rpc.Position{{Term: req.PrevLogTerm, Index: req.PrevLogEntry}}
	for _, e := range req.Entries {
		has = append(has, rpc.Position{Term: e.Term, Index: e.Index})
	}
	if err := t.checkLeader(req.RPCHeader, req.Term, req.History, has...); err != nil {
		return false, err
	}
	// A leader of an earlier term is checked each time, because it may commit conflicting entries later.
	if req.History != nil && req.Term >= t.config.Log.History().Term {
		t.mu.Lock()
		t.checked = req.Leadership
		t.mu.Unlock()
	}
	return true, nil
}

// inTurn runs change while no other request can change the log, so that what it has checked stays true. The context
// that change gets does not end with the caller's, since raft goes on with a request that it has taken.
func (t *Transport) inTurn(ctx context.Context, change func(context.Context) (any, error)) (any, error) {
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
		return change(context.WithoutCancel(ctx))
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// skipSnapshotted removes the part of a request that this node's snapshot covers. Those entries are committed, so they
// match. Raft would look for them in its log and reject the request, and the leader would send a snapshot again.
func (t *Transport) skipSnapshotted(req *raft.AppendEntriesRequest) {
	snapshot, _ := t.config.Log.Applied()
	if req.PrevLogEntry > snapshot {
		return
	}
	req.Entries = req.Entries[min(snapshot-req.PrevLogEntry, uint64(len(req.Entries))):]
	req.PrevLogEntry, req.PrevLogTerm = 0, 0 // raft then checks no previous entry
	if req.LeaderCommitIndex < snapshot {
		req.LeaderCommitIndex = 0
	}
}

// install passes a snapshot to raft, unless this node has applied its entries. That happens after a lost response, and
// raft would take the tree back to an earlier state, or fail for good because the store keeps only the newest snapshot.
func (t *Transport) install(ctx context.Context, m *snapshotMessage, data io.Reader) (any, error) {
	req := m.Request
	last := rpc.Position{Term: req.LastLogTerm, Index: req.LastLogIndex}
	if err := t.checkLeader(req.RPCHeader, req.Term, &m.History, last); err != nil {
		return nil, err
	}
	if _, applied := t.config.Log.Applied(); applied == 0 || last.Index > applied {
		t.config.Log.ExpectSnapshot(last.Index, m.History.Leaderships)
		return t.deliver(ctx, raft.RPC{Command: req, Reader: data}, nil)
	}
	heartbeat := &raft.AppendEntriesRequest{RPCHeader: req.RPCHeader, Term: req.Term}
	resp, err := t.deliver(ctx, raft.RPC{Command: heartbeat}, nil)
	if r, ok := resp.(*raft.AppendEntriesResponse); ok {
		return &raft.InstallSnapshotResponse{Term: r.Term, Success: r.Success}, err
	}
	return nil, err
}

// checkCandidate returns an error if this node must not support a candidate, which may be itself, with this last entry.
func (t *Transport) checkCandidate(term, index uint64) error {
	if floor := t.config.VoteFloor; (rpc.Position{Term: term, Index: index}).Compare(floor) < 0 {
		return fmt.Errorf("node %d runs on a copy of its directory, and votes only for a node that has entry %d of term %d",
			t.config.Self.Node, floor.Index, floor.Term)
	}
	return nil
}

// timeoutNowRequest adds the leader's term, which raft's request lacks.
type timeoutNowRequest struct {
	raft.TimeoutNowRequest
	Term uint64
}

// serveTimeoutNow rejects a request that arrives late. Raft would obey it, and depose the leader of a later term.
func (t *Transport) serveTimeoutNow(ctx context.Context, req *timeoutNowRequest) (any, error) {
	if term := t.config.Log.History().Term; req.Term < term {
		return nil, fmt.Errorf("the handover is from term %d, and this node is in term %d", req.Term, term)
	}
	return t.deliver(ctx, raft.RPC{Command: &req.TimeoutNowRequest}, nil)
}
