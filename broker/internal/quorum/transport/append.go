package transport

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/rpc"
)

const (
	// maxPiece is the most data in one message, but for a single entry that is larger. JSON adds a third.
	maxPiece = rpc.MaxBody / 4
	// entryOverhead is more than the JSON of an entry without data.
	entryOverhead = 256
)

var errNotStored = errors.New("the node cannot write to its log")

// AppendEntries implements raft.Transport. Unless req is a heartbeat, it returns only when the peer has responded or
// this node no longer replicates to it.
func (t *Transport) AppendEntries(
	id raft.ServerID, address raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	to := target{id, address}
	if err := t.config.LogProblem(); err != nil {
		return err
	}
	if isHeartbeat(req) {
		return t.callAppend(to, t.shortTimeout(), req, resp)
	}
	piece, rest := *req, req.Entries
	for {
		count, size := fit(rest)
		piece.Entries, rest = rest[:count], rest[count:]
		last := piece.PrevLogEntry + uint64(count)
		// A follower commits up to the end of its log, where it may have entries of an earlier leader.
		piece.LeaderCommitIndex = min(req.LeaderCommitIndex, last)
		if err := t.appendPiece(to, &piece, size, resp); err != nil {
			return err
		}
		t.recordAppend(id, req, last, resp)
		if !resp.Success || len(rest) == 0 {
			return nil
		}
		piece.PrevLogEntry, piece.PrevLogTerm = last, piece.Entries[count-1].Term
	}
}

func isHeartbeat(req *raft.AppendEntriesRequest) bool {
	return req.PrevLogEntry == 0 && len(req.Entries) == 0 && req.LeaderCommitIndex == 0
}

// fit returns how many entries go into the next message, and their size.
func fit(entries []*raft.Log) (count int, size int64) {
	for _, e := range entries {
		next := size + int64(len(e.Data)+len(e.Extensions)+entryOverhead)
		if count > 0 && next > maxPiece {
			break
		}
		count, size = count+1, next
	}
	return count, size
}

func (t *Transport) appendPiece(
	to target, req *raft.AppendEntriesRequest, size int64, resp *raft.AppendEntriesResponse,
) error {
	for {
		err := t.callAppend(to, t.writeTimeout(size), req, resp)
		if err == nil && !resp.Success && !resp.NoRetryBackoff && resp.Term <= req.Term {
			// The logs match, but the follower's disk has failed it. Raft would go back entry by entry, and in the end
			// replace entries that the follower has acknowledged with an older snapshot.
			err = errNotStored
		}
		if err == nil || !t.awaitPeer(to, req.Term) {
			return err
		}
	}
}

// callAppend sends a request, and repeats it with this node's history if the peer asks for that.
func (t *Transport) callAppend(
	to target, timeout time.Duration, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	m := appendRequest{AppendEntriesRequest: *req}
	history, id, begun := t.leadership(req.Term)
	if begun {
		m.Leadership = id
	} else if !isHeartbeat(req) { // a heartbeat changes no log, and must not wait for the disk
		return errTermNotBegun
	}
	var r appendResponse
	err := t.call(to, rpc.AppendEntries, timeout, m, &r)
	if err == nil && r.NeedsHistory {
		if !t.config.Replicates(req.Term, to.id, to.address) { // raft may send one more request after stepping down
			return rpc.ErrNotLeader
		}
		m.History, r = &history, appendResponse{}
		err = t.call(to, rpc.AppendEntries, timeout, m, &r)
	}
	*resp = r.AppendEntriesResponse
	return err
}

// awaitPeer waits until raft's heartbeats reach a peer. It reports false if this node no longer replicates to it.
func (t *Transport) awaitPeer(to target, term uint64) bool {
	poll := time.NewTicker(t.config.ElectionTimeout / 10)
	defer poll.Stop()
	for {
		select {
		case <-t.ctx.Done():
			return false
		case <-poll.C:
		}
		if !t.config.Replicates(term, to.id, to.address) {
			return false
		}
		if t.Peer(to.id, term).Err == nil {
			return true
		}
	}
}
