package offline

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"gregor/broker/internal/metadatadir"
	"gregor/broker/internal/quorum/export"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/meta"
	"gregor/broker/metamove"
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
		return done, fmt.Errorf("%s has no %s, so it is not a node of a cluster; check --data-dir", conf.LogDirs[0], store.DirName)
	}
	err = n.read(func(c *store.Contents) error {
		plan, ops, err := planLastNode(ctx, c)
		if err != nil {
			return err
		}
		done = Moved{Plan: plan, From: quorumName, To: metadatadir.Absolute(n.dir), Next: "start the broker without --cluster"}
		if !carryOut {
			return nil
		}
		return n.leave(func(local meta.Tree) error { return replace(ctx, local, plan.Create, ops...) })
	})
	return done, err
}

// planLastNode returns the nodes of the single broker's tree, and the ops that follow their creation.
func planLastNode(ctx context.Context, c *store.Contents) (*metamove.Plan, []meta.Op, error) {
	self, tree := c.Identity.Self, c.Machine.ReadOnly()
	if c.MovedTo != "" {
		return nil, nil, fmt.Errorf("this node is being exported to %s: finish that, or undo it with gregor meta export "+
			"--cancel", c.MovedTo)
	}
	// Only the log of the only voter is sure to have every committed entry.
	if len(c.Servers) != 1 || c.Servers[0].Member != self {
		return nil, nil, errors.New("this node is not the only one of its cluster: start the cluster, and take the " +
			"others out with gregor cluster drain and gregor cluster remove")
	}
	if err := allOn(ctx, tree, self.Node, "move its replicas first"); err != nil {
		return nil, nil, err
	}
	generation := strconv.AppendInt(nil, c.Identity.Quorum.Generation, 10)
	for _, path := range []string{"/gregor", export.GenerationPath} {
		if err := c.Machine.Edit(meta.CreateOp(path, nil, meta.Persistent)); err != nil && !errors.Is(err, meta.ErrNodeExists) {
			return nil, nil, err
		}
	}
	plan, err := (&metamove.Move{Source: tree, Target: EmptyTree{}}).Plan(ctx)
	return plan, []meta.Op{meta.SetOp(export.GenerationPath, generation, meta.AnyVersion)}, err
}
