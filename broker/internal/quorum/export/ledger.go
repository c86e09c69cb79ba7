package export

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/storage/metamove"
	"gregor/internal/meta"
)

const (
	ledgerPath   = "/gregor/quorum/export"
	ledgerFormat = 1
	absent       = -2 // the version of a ledger that does not exist yet
)

// Position is the end of a raft log.
type Position struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

func (p Position) newerThan(other Position) bool {
	return cmp.Or(cmp.Compare(p.Term, other.Term), cmp.Compare(p.Index, other.Index)) > 0
}

// ledger is the state of the exports into one ZooKeeper path.
type ledger struct {
	Format int `json:"format"`
	// Finished are the quorums whose export is complete.
	Finished []rpc.Quorum `json:"finished,omitempty"`

	// Quorum is being exported. Reports are the positions of its frozen members, by raft server id.
	Quorum  rpc.Quorum          `json:"quorum,omitzero"`
	Reports map[string]Position `json:"reports,omitempty"`
	// Copy is nil while ZooKeeper has no whole copy.
	Copy *logCopy `json:"copy,omitempty"`

	version int32 // of the node in ZooKeeper
}

// logCopy describes the log whose tree is in ZooKeeper.
type logCopy struct {
	Position
	Voters []string `json:"voters"`
}

func readLedger(ctx context.Context, tree meta.Tree) (*ledger, error) {
	l := &ledger{Reports: map[string]Position{}}
	data, version, err := tree.Get(ctx, ledgerPath)
	if errors.Is(err, meta.ErrNoNode) {
		l.Format, l.version = ledgerFormat, absent
		return l, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(data, l); err != nil || l.Format != ledgerFormat || l.Reports == nil {
		return nil, fmt.Errorf("%w: %s is not a record of format %d; use the release of gregor that wrote it",
			meta.ErrBadNode, ledgerPath, ledgerFormat)
	}
	l.version = version
	return l, nil
}

// save writes the ledger together with ops, unless another run has written it since it was read.
func (l *ledger) save(ctx context.Context, tree meta.Tree, ops ...meta.Op) error {
	data, err := json.Marshal(l)
	if err != nil {
		return err
	}
	write := meta.SetOp(ledgerPath, data, l.version)
	if l.version == absent {
		write = meta.CreateOp(ledgerPath, data, meta.Persistent)
		if err := metatree.Ensure(ctx, tree, path.Dir(ledgerPath), nil); err != nil {
			return err
		}
	}
	if err := tree.Multi(ctx, append([]meta.Op{write}, ops...)...); err != nil {
		return err
	}
	l.version = max(l.version+1, 0)
	return nil
}

// overtaken reports whether the ledger has been written since it was read or saved.
func (l *ledger) overtaken(ctx context.Context, tree meta.Tree) bool {
	now, err := readLedger(ctx, tree)
	return err == nil && now.version != l.version
}

// admit makes the ledger one of q. A later generation displaces an earlier one, whose reports say nothing about it.
func (l *ledger) admit(q rpc.Quorum) error {
	switch {
	case q == l.Quorum:
	case len(l.Reports) == 0, q.Cluster == l.Quorum.Cluster && q.Generation > l.Quorum.Generation:
		l.Quorum, l.Reports, l.Copy = q, map[string]Position{}, nil
	default:
		return fmt.Errorf("%w: an export of cluster %s, generation %d, has begun there, and this node is in another "+
			"quorum (cluster %s, generation %d); run the command on the nodes of that quorum, or name another path",
			metamove.ErrConflict, l.Quorum.Cluster, l.Quorum.Generation, q.Cluster, q.Generation)
	}
	return nil
}

// needsCopy reports whether a log that ends at p is to replace the copy.
func (l *ledger) needsCopy(p Position) bool { return l.Copy == nil || p.newerThan(l.Copy.Position) }

// tally returns how many more voters must report, and the node ids of those that can. A voter with a newer log than
// the copy is among them: it was interrupted before it had replaced the copy.
func (l *ledger) tally() (needed int, candidates []int32) {
	if l.Copy == nil {
		return 1, nil
	}
	needed = len(l.Copy.Voters)/2 + 1
	for _, voter := range l.Copy.Voters {
		if p, ok := l.Reports[voter]; ok && !p.newerThan(l.Copy.Position) {
			needed--
		} else if m, err := rpc.ParseMember(voter); err == nil {
			candidates = append(candidates, m.Node)
		}
	}
	slices.Sort(candidates)
	return max(needed, 0), candidates
}

// fenced is a tree whose writes fail once another run has written the ledger.
type fenced struct {
	meta.Tree
	ledger *ledger
}

func (f fenced) Multi(ctx context.Context, ops ...meta.Op) error {
	return f.Tree.Multi(ctx, append([]meta.Op{meta.CheckOp(ledgerPath, f.ledger.version)}, ops...)...)
}
