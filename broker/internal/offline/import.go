package offline

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"gregor/broker/internal/quorum/formation"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/security/acl/aclstore"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/storage/handover"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/internal/storage/metamove"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/vfs"
)

// Import moves the metadata from ZooKeeper into the data directory: for a single broker, or, if gregor.cluster is set,
// for the node that is to found the built-in quorum. Without carryOut it changes nothing.
func (t Tools) Import(ctx context.Context, carryOut bool) (done Moved, err error) {
	conf, n, err := t.forMove()
	if err != nil {
		return done, err
	}
	if nodes := conf.Cluster.Nodes; conf.InQuorum() && len(nodes) < formation.MinNodes {
		return done, fmt.Errorf("--cluster %s is too short: a new cluster needs at least %d nodes, so list them all, "+
			"or leave out --cluster to import for a single broker", strings.Join(nodes, ","), formation.MinNodes)
	}
	err = t.withZooKeeper(ctx, conf, false, func(shared meta.Tree) error {
		i := importer{conf: conf, shared: shared}
		if n == nil {
			done, err = i.run(ctx, !carryOut)
		} else {
			done, err = i.runOnNode(ctx, n, !carryOut)
		}
		return err
	})
	return done, err
}

// importer is an import on one broker.
type importer struct {
	conf   *config.Server
	shared meta.Tree
}

// runOnNode is run for a broker that has a quorum directory: either this import has founded it, or it is left over
// from the last export.
func (i importer) runOnNode(ctx context.Context, n *node, dryRun bool) (Moved, error) {
	if err := n.checkExported(ctx, i.shared); err != nil {
		to, _ := metamove.Moved(ctx, i.shared) // err says enough
		cluster, _ := clusterID(ctx, i.shared)
		if id, _ := store.ReadIdentity(n.dir); !metadatadir.IsQuorum(to) || !i.conf.InQuorum() || id.Quorum.Cluster != cluster {
			return Moved{}, err
		}
		return Moved{Plan: &metamove.Plan{ClusterID: cluster, Done: true}, From: zooKeeperName(i.conf), To: to,
			Next: "this broker is already a node of the cluster; " + i.startLine()}, nil
	}
	release, err := lock(metadatadir.SearchPath(i.conf))
	if err != nil {
		return Moved{}, err
	}
	done, err := i.importInto(ctx, EmptyTree{}, n.dir, true)
	if err == nil && !dryRun {
		err = n.retire(ctx, i.shared)
	}
	release()
	if err != nil || dryRun {
		return done, err
	}
	return i.run(ctx, false)
}

func (i importer) run(ctx context.Context, dryRun bool) (done Moved, err error) {
	if !dryRun { // a dry run reports problems before any file is created
		if done, err = i.run(ctx, true); err != nil {
			return done, err
		}
	}
	location, err := metadatadir.FindConfigured(vfs.OS(), i.conf)
	if err != nil {
		return done, err
	}
	err = withEmbedded(i.conf, !dryRun, func(local meta.Tree) error {
		if done, err = i.importInto(ctx, local, location.Dir, dryRun); err != nil || dryRun {
			return err
		}
		return handover.Read(vfs.OS(), location.Searched).Forget()
	})
	return done, err
}

// importInto imports into the embedded metadata in dir.
func (i importer) importInto(ctx context.Context, local meta.Tree, dir string, dryRun bool) (done Moved, err error) {
	done.From = zooKeeperName(i.conf)
	move := &metamove.Move{Source: i.shared, Target: local, From: done.From, OneStep: true}
	move.Idle = func(ctx context.Context) error { return noBrokers(ctx, i.shared, done.From) }
	if err := move.Idle(ctx); err != nil {
		return done, err
	}
	id, err := ownerID(ctx, i.conf, i.shared)
	if err != nil {
		return done, err
	}
	if i.conf.InQuorum() {
		// The path of the directory would not do as a name, because it is usually the same on every broker.
		move.To, done.Next = fmt.Sprint(metadatadir.QuorumName, " (through broker ", id, ")"), i.startLine()
		if to, _ := metamove.Moved(ctx, i.shared); metadatadir.IsQuorum(to) && to != move.To {
			return i.importOnOtherBroker(ctx, local, to, dryRun)
		}
	} else if move.To, err = filepath.Abs(dir); err != nil {
		return done, err
	}
	done.To = move.To
	if err := move.CheckSource(ctx); err != nil {
		return done, err
	}
	if !i.conf.InQuorum() {
		if err := allOn(ctx, i.shared, id, "move its replicas first, or import for a cluster with --cluster"); err != nil {
			return done, err
		}
	}
	if dryRun {
		done.Plan, err = move.Plan(ctx)
		return done, err
	}
	if err := markSeed(ctx, local, i.conf.Cluster.Nodes); err != nil {
		return done, err
	}
	if err := i.rememberProtection(ctx); err != nil {
		return done, err
	}
	done.Plan, err = move.Carry(ctx)
	return done, err
}

// rememberProtection adds to the metadata of Apache Kafka what gregor would have stored, so that the move carries it.
func (i importer) rememberProtection(ctx context.Context) error {
	if _, _, err := i.shared.Get(ctx, protection.Path); !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	acls, err := aclstore.Patterns(ctx, i.shared)
	if err != nil {
		return err
	}
	_, err = protection.Change(ctx, i.shared, protection.Imported(i.conf, len(acls) > 0).With)
	return err
}

// importOnOtherBroker is the import on a broker other than the one through which the metadata was moved. It also clears
// away an interrupted import of this broker's own.
func (i importer) importOnOtherBroker(ctx context.Context, local meta.Tree, to string, dryRun bool) (Moved, error) {
	if _, err := clusterID(ctx, local); err == nil && metadatadir.CheckNotMoved(ctx, local, "") == nil {
		return Moved{}, fmt.Errorf("the metadata was moved to %s, and this broker has a %s of its own: "+
			"move that file out of its directory", to, meta.FileName)
	}
	cluster, err := clusterID(ctx, i.shared)
	if err == nil && !dryRun {
		if err = leaveStub(ctx, local, i.shared, to); err == nil {
			err = markSeed(ctx, local, i.conf.Cluster.Nodes)
		}
	}
	return Moved{Plan: &metamove.Plan{ClusterID: cluster, Done: true}, From: zooKeeperName(i.conf), To: to,
		Next: "the import is not needed on this broker, which takes only the users, ACLs and settings with which it " +
			"checks the logins of the others; " + i.startLine()}, err
}

func (i importer) startLine() string {
	return "start every broker with --cluster " + strings.Join(i.conf.Cluster.Nodes, ",") + " and without zookeeper.connect"
}
