package node

import (
	"errors"
	"io"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/state"
)

// fsm connects raft to the node's state machine.
type fsm struct {
	node       *Node
	restoreErr error // raft only logs why it cannot start from a snapshot
}

var _ raft.ConfigurationStore = (*fsm)(nil)

func (f *fsm) Apply(entry *raft.Log) any {
	n := f.node
	n.machine.Apply(entry.Index, entry.Data)
	if err := n.machine.Err(); err != nil {
		n.Fail(err)
	}
	n.checkSession()
	notify(n.committed)
	return nil
}

func (f *fsm) StoreConfiguration(index uint64, _ raft.Configuration) {
	f.node.machine.Advance(index)
	f.node.announceChange()
	notify(f.node.committed)
}

func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	s, err := f.node.machine.Snapshot()
	return snapshot{s}, err
}

func (f *fsm) Restore(r io.ReadCloser) error {
	n := f.node
	if f.restoreErr = n.machine.Restore(r); f.restoreErr != nil {
		if errors.Is(f.restoreErr, state.ErrNewerFormat) {
			n.Fail(f.restoreErr)
		}
		return f.restoreErr
	}
	n.checkSession()
	n.announceChange()
	return nil
}

type snapshot struct{ state *state.Snapshot }

// Persist leaves closing or cancelling the sink to raft.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	_, err := s.state.WriteTo(sink)
	return err
}

func (snapshot) Release() {}

// announceCommits appends a barrier after entries have been committed. Followers learn of a commit only with the next
// AppendEntries, which an idle leader sends rarely.
func (n *Node) announceCommits() {
	for {
		select {
		case <-n.ctx.Done():
			return
		case <-n.committed:
		}
		if n.takesEntries() && len(n.Servers()) > 1 {
			n.raft.Barrier(0)
		}
	}
}
