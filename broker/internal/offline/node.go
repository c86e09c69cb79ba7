package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"gregor/broker/internal/quorum/export"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// node is a node of a cluster with the built-in quorum: a broker that has a quorum directory.
type node struct {
	conf *config.Server
	dir  string // the data directory that has the quorum directory
}

// findNode returns nil if the broker has no quorum directory.
func findNode(conf *config.Server) (*node, error) {
	dir, err := store.Find(metadatadir.SearchPath(conf)...)
	if dir == "" {
		return nil, err
	}
	return &node{conf, dir}, nil
}

func lock(dirs []string) (release func(), err error) {
	return metadatadir.Lock(vfs.OS(), metadatadir.Existing(vfs.OS(), dirs), logdir.Lock)
}

// read locks the directories and calls do with the node's log.
func (n *node) read(do func(*store.Contents) error) error {
	release, err := lock(metadatadir.SearchPath(n.conf))
	if err != nil {
		return err
	}
	defer release()
	contents, err := store.ReadOffline(n.dir)
	if err != nil {
		return err
	}
	return do(contents)
}

// view calls do with the node's copy of the tree, which may be behind the cluster's.
func (n *node) view(do func(meta.Tree) error) error {
	return n.read(func(c *store.Contents) error { return do(c.Machine.ReadOnly()) })
}

// leave lets write prepare the embedded metadata, and then deletes the quorum directory, which counts for as long as
// it exists. The directories must be locked.
func (n *node) leave(write func(local meta.Tree) error) error {
	existing := metadatadir.First(vfs.OS(), n.conf)
	location := metadatadir.Location{
		Searched: metadatadir.SearchPath(n.conf), Dir: cmp.Or(existing, n.dir), Exists: existing != "",
	}
	local, err := location.Open(vfs.OS())
	if err != nil {
		return err
	}
	if err := errors.Join(write(local), local.Close()); err != nil {
		return err
	}
	return store.Remove(n.dir)
}

// retire deletes the quorum directory of a node whose quorum has been exported to shared.
func (n *node) retire(ctx context.Context, shared meta.Tree) error {
	return n.leave(func(local meta.Tree) error { return leaveStub(ctx, local, shared, zooKeeperName(n.conf)) })
}

// checkExported fails unless the export of the node's quorum to shared is complete.
func (n *node) checkExported(ctx context.Context, shared meta.Tree) error {
	id, err := store.ReadIdentity(n.dir)
	if err != nil {
		return err
	}
	if finished, err := export.Finished(ctx, shared, id.Quorum); finished || err != nil {
		return err
	}
	return fmt.Errorf("%s belongs to a node of a cluster whose metadata is in the built-in quorum, not in %s: "+
		"start it with --cluster and without zookeeper.connect, or stop all nodes and run "+
		"gregor data meta export on each",
		n.dir, zooKeeperName(n.conf))
}

// RetireQuorum is for a broker that starts on the ZooKeeper tree shared, and has locked its directories. It deletes a
// quorum directory whose export to that tree is complete, and refuses any other.
func RetireQuorum(ctx context.Context, conf *config.Server, shared meta.Tree) error {
	n, err := findNode(conf)
	if n == nil {
		return err
	}
	if err := n.checkExported(ctx, shared); err != nil {
		return err
	}
	return n.retire(ctx, shared)
}

// CheckNotNode refuses the directories of a node of a cluster, for commands that need a broker with all the data.
func CheckNotNode(dirs []string) error {
	dir, err := store.Find(dirs...)
	if dir == "" {
		return err
	}
	return fmt.Errorf("%s belongs to a node of a cluster, and this command is for a single broker: start the node with "+
		"gregor serve --cluster, or hand the cluster to Apache Kafka with gregor data meta export --zookeeper on each node", dir)
}
