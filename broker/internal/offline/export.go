package offline

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/offline/adopt"
	"gregor/broker/internal/quorum/export"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/server/dynconfig"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/internal/storage/metamove"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/vfs"
)

// Export moves the metadata from the data directory into ZooKeeper. On a node of a cluster it does that node's part.
// Without carryOut it changes nothing.
func (t Tools) Export(ctx context.Context, carryOut bool) (done Moved, err error) {
	conf, n, err := t.forMove()
	if err == nil && carryOut { // Apache Kafka may be the next to start on the directories
		err = Replay(vfs.OS(), metadatadir.SearchPath(conf), t.Logger)
	}
	switch {
	case err != nil:
		return done, err
	case n == nil:
		return t.exportEmbedded(ctx, conf, carryOut)
	}
	err = t.withExport(ctx, n, carryOut, func(e *export.Export) error {
		done, err = n.export(ctx, e, carryOut)
		return err
	})
	return done, err
}

// CancelExport takes a node out of an export that is not complete, so that it starts in its quorum again.
func (t Tools) CancelExport(ctx context.Context) error {
	conf, n, err := t.forMove()
	if err != nil {
		return err
	}
	const fix = "to return to the built-in quorum, run gregor data meta import --cluster"
	if n == nil {
		return fmt.Errorf("%s has no %s, so there is no export to cancel; if it was completed and you want %s",
			conf.LogDirs[0], store.DirName, fix)
	}
	err = t.withExport(ctx, n, true, func(e *export.Export) error { return e.Cancel(ctx) })
	if errors.Is(err, export.ErrFinished) {
		return fmt.Errorf("%w, and %s has the metadata; %s", err, zooKeeperName(conf), fix)
	}
	return err
}

// withExport locks and reads the node, and connects to ZooKeeper. With create, the path there may be a new one.
func (t Tools) withExport(ctx context.Context, n *node, create bool, do func(*export.Export) error) error {
	to := zooKeeperName(n.conf)
	return n.read(func(c *store.Contents) error {
		if c.MovedTo != "" && c.MovedTo != to {
			return fmt.Errorf("the export of this node began to %s, not to %s: name that one, to finish the export or "+
				"to undo it with --cancel", c.MovedTo, to)
		}
		return t.withZooKeeper(ctx, n.conf, create, func(shared meta.Tree) error {
			return do(&export.Export{
				Log: export.Log{
					Quorum: c.Identity.Quorum, Self: c.Identity.Self, Servers: c.Servers,
					End: export.Position{Term: c.LastTerm, Index: c.LastIndex}, Tree: c.Machine.ReadOnly(),
				},
				Target: shared, To: to,
				Idle:   func(ctx context.Context) error { return noBrokers(ctx, shared, to) },
				Freeze: func() error { return store.Freeze(n.dir, to) },
				Thaw:   func() error { return store.Thaw(n.dir) },
			})
		})
	})
}

func (n *node) export(ctx context.Context, e *export.Export, carryOut bool) (Moved, error) {
	r, err := e.Plan(ctx)
	var notInKafka string
	if err == nil && r.Plan != nil {
		notInKafka, err = checkExportable(ctx, e.Log.Tree)
	}
	if err == nil && carryOut {
		if r, err = e.Run(ctx); err == nil && r.Needed == 0 {
			err = n.retire(ctx, e.Target)
		}
	}
	if err != nil {
		return Moved{}, err
	}
	done := Moved{Plan: r.Plan, From: metadatadir.QuorumName, To: e.To, Next: nextExportStep(r), NotInKafka: notInKafka}
	if r.Plan == nil {
		done.Plan = &metamove.Plan{ClusterID: e.Log.Quorum.Cluster, Done: true}
	}
	return done, nil
}

func checkExportable(ctx context.Context, tree meta.Tree) (notInKafka string, err error) {
	lines, err := adopt.NotInKafka(ctx, tree, true)
	return strings.Join(lines, "\n"), errors.Join(err, dynconfig.CheckEncrypted(ctx, tree), link.CheckNone(ctx, tree))
}

func nextExportStep(r export.Result) string {
	const notYet = "the export is not complete, and no broker starts on ZooKeeper yet: run the same command on "
	switch {
	case r.Needed == 0:
		return "the export is complete: run it on any node that has not run it yet, and start the brokers with " +
			"zookeeper.connect and without --cluster; for Apache Kafka, repeat it on nodes that still have " + store.DirName
	case len(r.Candidates) == 0:
		return notYet + "the other nodes"
	case len(r.Candidates) == 1:
		return notYet + "node " + list(r.Candidates)
	}
	return fmt.Sprintf("%sat least %d of the nodes %s", notYet, r.Needed, list(r.Candidates))
}

func (t Tools) exportEmbedded(ctx context.Context, conf *config.Server, carryOut bool) (done Moved, err error) {
	location, err := metadatadir.FindConfigured(vfs.OS(), conf)
	if err != nil {
		return done, err
	}
	done.To = zooKeeperName(conf)
	if done.From, err = filepath.Abs(location.Dir); err != nil { // the marks hold it
		return done, err
	}
	err = withEmbedded(conf, false, func(local meta.Tree) error {
		if isStubOfExport(ctx, local, done.To) {
			return t.withZooKeeper(ctx, conf, false, func(shared meta.Tree) error {
				done, err = afterExport(ctx, conf, shared, carryOut)
				return err
			})
		}
		if done.NotInKafka, err = checkExportable(ctx, local); err != nil {
			return err
		}
		return t.withZooKeeper(ctx, conf, carryOut, func(shared meta.Tree) error {
			move := &metamove.Move{Source: local, Target: shared, From: done.From, To: done.To}
			move.Idle = func(ctx context.Context) error { return noBrokers(ctx, shared, done.To) }
			if err := move.Idle(ctx); err != nil {
				return err
			}
			if err := move.CheckSource(ctx); err != nil {
				return err
			}
			if err := location.CheckCurrent(ctx, vfs.OS(), local); err != nil {
				return err
			}
			if carryOut {
				done.Plan, err = move.Carry(ctx)
			} else {
				done.Plan, err = move.Plan(ctx)
			}
			return err
		})
	})
	return done, err
}

// isStubOfExport recognizes what an export from the built-in quorum leaves in place of the quorum directory.
func isStubOfExport(ctx context.Context, local meta.Tree, to string) bool {
	movedTo, _ := metamove.Moved(ctx, local) // the export reports an error
	_, err := clusterID(ctx, local)
	return movedTo == to && errors.Is(err, meta.ErrNoNode)
}

// afterExport is an export that is repeated on a former node. It deletes what an interrupted run has left.
func afterExport(ctx context.Context, conf *config.Server, shared meta.Tree, carryOut bool) (Moved, error) {
	done := Moved{From: metadatadir.QuorumName, To: zooKeeperName(conf), Next: nextExportStep(export.Result{})}
	if err := metadatadir.CheckNotMoved(ctx, shared, done.To); err != nil {
		return done, err
	}
	cluster, err := clusterID(ctx, shared)
	if err != nil {
		return done, fmt.Errorf("the metadata was moved to %s, and is no longer there; restore ZooKeeper's data: %w",
			done.To, err)
	}
	done.Plan = &metamove.Plan{ClusterID: cluster, Done: true}
	if carryOut {
		for _, dir := range metadatadir.SearchPath(conf) {
			err = errors.Join(err, store.Remove(dir))
		}
	}
	return done, err
}
