package offline

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"gregor/broker/internal/quorum/export"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/storage/handover"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/internal/storage/metamove"
	"gregor/internal/meta"
	"gregor/log/vfs"
)

// ImportLastNode makes the only node of a cluster a single broker. Without carryOut it changes nothing.
func (t Tools) ImportLastNode(ctx context.Context, carryOut bool) (done Moved, err error) {
	conf, err := t.settings()
	if err != nil {
		return done, err
	}
	n, err := findNode(conf)
	if err != nil {
		return done, err
	}
	if n == nil {
		return done, fmt.Errorf("%s has no %s, so it is not a node of a cluster; check --data-dir",
			conf.LogDirs[0], store.DirName)
	}
	err = n.read(func(c *store.Contents) error {
		plan, err := planLastNode(ctx, c)
		if err != nil {
			return err
		}
		done = Moved{Plan: plan, From: metadatadir.QuorumName, To: metadatadir.Absolute(n.dir)}
		done.Next = "start the broker without --cluster"
		if !carryOut {
			return nil
		}
		if err := handover.Read(vfs.OS(), metadatadir.SearchPath(conf)).Forget(); err != nil {
			return err
		}
		return n.leave(func(local meta.Tree) error { return writeLastNode(ctx, local, c, plan.Create) })
	})
	return done, err
}

// planLastNode checks that the node has the whole cluster, and plans the copy of its tree.
func planLastNode(ctx context.Context, c *store.Contents) (*metamove.Plan, error) {
	self, tree := c.Identity.Self, c.Machine.ReadOnly()
	if c.MovedTo != "" {
		return nil, fmt.Errorf("this node is being exported to %s: finish that, or undo it with "+
			"gregor data meta export "+
			"--cancel", c.MovedTo)
	}
	// Only the log of the only voter is sure to have every committed entry.
	if len(c.Servers) != 1 || c.Servers[0].Member != self {
		return nil, errors.New("this node is not the only one of its cluster: start the cluster, and take the " +
			"others out with gregor cluster drain and gregor cluster remove")
	}
	if err := allOn(ctx, tree, self.Node, "move its replicas first"); err != nil {
		return nil, err
	}
	return (&metamove.Move{Source: tree, Target: EmptyTree{}}).Plan(ctx)
}

// writeLastNode replaces the embedded metadata with the node's tree. A copy starts with new versions, but that of one
// node counts the broker ids that ZooKeeper has generated.
func writeLastNode(ctx context.Context, local meta.Tree, c *store.Contents, nodes []metamove.Node) error {
	_, generatedIDs, err := c.Machine.Get(ctx, meta.BrokerSequencePath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	count := slices.Repeat([]meta.Op{meta.SetOp(meta.BrokerSequencePath, nil, meta.AnyVersion)}, int(generatedIDs))
	if err := replace(ctx, local, nodes, count...); err != nil {
		return err
	}
	return put(ctx, local, export.GenerationPath, strconv.FormatInt(c.Identity.Quorum.Generation, 10))
}
