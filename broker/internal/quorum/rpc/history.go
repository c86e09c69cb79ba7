package rpc

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// The types of this file are stored and sent as JSON, so their field names never change.

// Position identifies an entry of raft's log.
type Position struct{ Term, Index uint64 }

// Compare orders the last entries of two logs as an election does.
func (p Position) Compare(other Position) int {
	return cmp.Or(cmp.Compare(p.Term, other.Term), cmp.Compare(p.Index, other.Index))
}

// Leadership is the run of entries that one leader has appended in one term.
type Leadership struct {
	Term  uint64
	Start uint64 // the first index that is known to belong to it
	// ID is random, because a term can have a second leader once a voter has been restored from a backup. It is empty
	// if it is not known.
	ID string `json:",omitempty"`
}

// Same reports whether nothing shows that the two are different leaderships.
func (l Leadership) Same(other Leadership) bool {
	return l.Term == other.Term && (l.ID == other.ID || l.ID == "" || other.ID == "")
}

// History summarizes a node's log, including entries that a snapshot has replaced.
type History struct {
	Term      uint64 // the node's current term, which is never older than what it knows of Committed
	Committed uint64 // the last index that it knows to be committed
	Last      Position
	// Leaderships are sorted, and each ends where the next starts. The oldest may be missing.
	Leaderships []Leadership
}

// At returns the leadership that an index belongs to, if that is known. The last one has no end.
func (h History) At(index uint64) (Leadership, bool) {
	i, found := slices.BinarySearchFunc(h.Leaderships, index, func(l Leadership, index uint64) int {
		return cmp.Compare(l.Start, index)
	})
	if !found {
		i--
	}
	if i < 0 {
		return Leadership{}, false
	}
	return h.Leaderships[i], true
}

// Fork returns the first index at which this log is known to have another entry than other has or will have.
func (h History) Fork(other History) (index uint64, found bool) {
	return h.firstDifference(other, func(ours, theirs Leadership) bool { return true })
}

func (h History) firstDifference(other History, counts func(ours, theirs Leadership) bool) (index uint64, found bool) {
	for _, l := range slices.Concat(h.Leaderships, other.Leaderships) {
		if l.Start > h.Last.Index || found && l.Start >= index {
			continue
		}
		ours, known := h.At(l.Start)
		theirs, alsoKnown := other.At(l.Start)
		if known && alsoKnown && !ours.Same(theirs) && counts(ours, theirs) {
			index, found = l.Start, true
		}
	}
	return index, found
}

// CheckLeader returns an error that matches ErrDiverged if a node with this history must not follow a leader. That
// cannot happen unless a voter has forgotten entries or votes.
func (h History) CheckLeader(node int32, leader History) error {
	index, found := h.Fork(leader)
	if !found {
		return nil
	}
	// A deposed leader may lack what was committed after its term, but cannot have committed something else.
	if index <= h.Committed && (leader.Term >= h.Term || index <= leader.Committed) {
		return Diverged(node, index)
	}
	// Raft would take the entries of two leaders of one term for the same, and keep a mixture of both logs.
	if _, twins := h.firstDifference(leader, func(ours, theirs Leadership) bool { return ours.Term == theirs.Term }); twins {
		return Diverged(node, index)
	}
	return nil
}

// ErrDiverged is a node that has committed entries which the leader lacks.
var ErrDiverged = errors.New("this node has changes of the metadata that the quorum's leader lacks")

// Diverged returns the error of a node whose log differs from that of the leader from an index on.
func Diverged(leader int32, index uint64) error {
	return fmt.Errorf("%w (node %d, from entry %d on), as happens when a node that was restored from a backup has voted; "+
		"this node keeps them and serves nothing: stop all nodes, run gregor cluster recover on the one whose metadata "+
		"you want to keep (--dry-run shows what each has), and start that node and then the others", ErrDiverged, leader, index)
}
