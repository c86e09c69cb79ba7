package node

import (
	"errors"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/store"
)

// History returns the summary of this node's log.
func (n *Node) History() rpc.History {
	<-n.started
	// In this order, the log reaches the commit index, and the term is not older than either.
	committed := n.raft.CommitIndex()
	h := n.config.Store.Summary().History
	h.Committed, h.Term = max(h.Committed, committed), n.raft.CurrentTerm()
	return h
}

// annotate is watchedLog.annotate. Raft's main goroutine calls it, so the state cannot change meanwhile.
func (n *Node) annotate(entries []*raft.Log) []*raft.Log {
	if <-n.started; n.raft.State() != raft.Leader {
		return entries
	}
	return store.Annotate(entries, n.raft.CommitIndex())
}

// logProblem is transport.Config.LogProblem.
func (n *Node) logProblem() error {
	if n.config.Store.Summary().Discarded != 0 {
		return errors.New("a snapshot has replaced this node's log, and no entry has followed yet")
	}
	return n.log.recentProblem()
}

// transportLog implements transport.Log.
type transportLog struct{ *Node }

func (l transportLog) Applied() (snapshot, entry uint64) {
	<-l.started
	snapshot, entry = l.config.Store.Summary().Snapshot.Index, l.raft.AppliedIndex()
	if snapshot > entry { // it is stored, but raft has failed to restore it
		return 0, entry
	}
	return snapshot, entry
}

func (l transportLog) ExpectSnapshot(index uint64, leaderships []rpc.Leadership) {
	l.config.Store.ExpectSnapshot(index, leaderships)
}

func (l transportLog) Diverged(err error) { l.Fail(err) }
