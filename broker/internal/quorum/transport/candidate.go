package transport

import (
	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/rpc"
)

// vouchFor lets raft consider a candidate whose log is ahead of this node's, by giving it the id of a known voter.
//
// Raft rejects a candidate that is no voter in the local configuration. If this node has missed the candidate's
// promotion, neither could then win, although they may be a majority. Raft uses the id only for that check, and records
// the vote under the candidate's address.
func (t *Transport) vouchFor(candidate *raft.RPCHeader, last rpc.Position) {
	if t.config.AnyVoter != nil && last.Compare(t.config.Log.History().Last) > 0 {
		candidate.ID = []byte(t.config.AnyVoter())
	}
}
