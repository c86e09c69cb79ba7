package transport

import (
	"errors"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/rpc"
)

// Peer is what this node's calls have shown of another server.
type Peer struct {
	// LastContact is when it last responded, or zero.
	LastContact time.Time
	// Err is the error of the last call, and LastCall is when that call began.
	Err      error
	LastCall time.Time
	// Match is the last index that it is known to have. It is zero unless this node leads.
	Match uint64
	// LastCaughtUp is when it last had all committed entries, or zero.
	LastCaughtUp time.Time
	// Diverged is the error with which it has refused to follow this node, until it responds without one.
	Diverged error

	term uint64 // of Match and LastCaughtUp
}

// Gone reports whether the last call has shown that the server does not run at its address.
func (p Peer) Gone() bool {
	return errors.Is(p.Err, rpc.ErrRefused) || errors.Is(p.Err, rpc.ErrOtherMember) || errors.Is(p.Err, rpc.ErrOtherQuorum)
}

// Peer returns what is known of a server in a term.
func (t *Transport) Peer(id raft.ServerID, term uint64) Peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := *t.peer(id)
	p.enter(term)
	return p
}

// Failures has a value after a call has failed. It is for one reader.
func (t *Transport) Failures() <-chan struct{} { return t.failures }

// peer requires t.mu.
func (t *Transport) peer(id raft.ServerID) *Peer {
	if t.peers[id] == nil {
		t.peers[id] = &Peer{}
	}
	return t.peers[id]
}

// enter forgets the progress of earlier terms, in which the log may have had other entries.
func (p *Peer) enter(term uint64) {
	if term > p.term {
		p.term, p.Match, p.LastCaughtUp = term, 0, time.Time{}
	}
}

func (t *Transport) recordCall(id raft.ServerID, sent time.Time, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peer(id)
	if err == nil {
		p.LastContact, p.Diverged = time.Now(), nil
	} else if strings.Contains(err.Error(), rpc.ErrDiverged.Error()) { // the network keeps only the text
		p.Diverged = err
	}
	if sent.Before(p.LastCall) {
		return // a later call has overtaken this one
	}
	p.LastCall, p.Err = sent, err
	if err != nil {
		select {
		case t.failures <- struct{}{}:
		default:
		}
	}
}

// recordAppend records the response to the piece of req that ends at index last.
func (t *Transport) recordAppend(
	id raft.ServerID, req *raft.AppendEntriesRequest, last uint64, resp *raft.AppendEntriesResponse,
) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peer(id)
	p.enter(req.Term)
	switch {
	case p.term != req.Term || resp.Term > req.Term:
	case resp.Success:
		p.Match = last
		if last >= req.LeaderCommitIndex {
			p.LastCaughtUp = time.Now()
		}
	case resp.LastLog < p.Match: // it was restored from a backup
		p.Match = 0
	}
}
