package offline

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	"gregor/broker/internal/controlplane/zookeeper"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/network"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/vfs"
)

// Tools work on the metadata that a broker with the given settings would use.
type Tools struct {
	Layers []config.Layer // the settings, the strongest first
	Logger *slog.Logger   // nil: discard
	// Connect, if set, returns a session in place of one with zookeeper.connect.
	Connect func() metatree.Tree
}

// settings accepts what a broker would refuse as unsupported, since the tools serve no clients.
func (t Tools) settings() (*config.Server, error) {
	allow := config.Layer{Origin: "gregor data " +
		"meta", Values: map[string]string{"gregor.allow.unsupported.settings": "true"}}
	conf, _, err := config.NewServer(append([]config.Layer{allow}, t.Layers...)...)
	return conf, err
}

// View calls do with the tree in ZooKeeper if zookeeper.connect is set, and otherwise with the one in the data
// directory. On a node of a cluster that is its read-only copy.
func (t Tools) View(ctx context.Context, do func(meta.Tree) error) error {
	conf, err := t.settings()
	if err != nil {
		return err
	}
	if conf.ZooKeeper.Connect != "" {
		return t.withZooKeeper(ctx, conf, false, do)
	}
	switch n, err := findNode(conf); {
	case err != nil:
		return err
	case n != nil:
		return n.view(do)
	}
	return withEmbedded(conf, false, do)
}

// ViewOrEmpty is View, but shows an empty tree for a broker that has never started.
func (t Tools) ViewOrEmpty(ctx context.Context, do func(meta.Tree) error) error {
	conf, err := t.settings()
	if err != nil {
		return err
	}
	if n, err := findNode(conf); conf.ZooKeeper.Connect == "" && n == nil && err == nil {
		location, err := metadatadir.FindConfigured(vfs.OS(), conf)
		if err == nil && !location.Exists && errors.Is(location.NotFound(), fs.ErrNotExist) {
			return do(EmptyTree{})
		}
	}
	return t.View(ctx, do)
}

// Peek is View for gregor config check. It connects to no ZooKeeper, and locks only the directory that has the
// metadata, so that it leaves no lock file in a new one. It returns fs.ErrNotExist if no broker has started here.
func (t Tools) Peek(ctx context.Context, do func(meta.Tree) error) error {
	conf, err := t.settings()
	if err != nil {
		return err
	}
	if conf.ZooKeeper.Connect != "" {
		return errors.New("the metadata is in ZooKeeper")
	}
	dir := metadatadir.First(vfs.OS(), conf)
	if n, _ := findNode(conf); n != nil {
		dir = n.dir
	}
	if dir == "" {
		return fs.ErrNotExist
	}
	only := config.Layer{Values: map[string]string{"log.dirs": dir, "metadata.log.dir": "", "cordoned.log.dirs": ""}}
	t.Layers = append([]config.Layer{only}, t.Layers...)
	return t.View(ctx, do)
}

// withEmbedded calls do with the tree in the data directory. With create, that may be a new one.
func withEmbedded(conf *config.Server, create bool, do func(meta.Tree) error) error {
	location, err := metadatadir.FindConfigured(vfs.OS(), conf)
	if err != nil {
		return err
	}
	if !location.Exists && !create {
		_, err := os.Stat(location.File())
		if _, e := os.Stat(location.Dir); e == nil && !errors.Is(err, fs.ErrPermission) && conf.ZooKeeper.Connect != "" {
			return do(EmptyTree{}) // a dry run into a directory that has none yet, or nothing to export
		}
		return location.NotFound()
	}
	release, err := lock(location.Searched)
	if err != nil {
		return err
	}
	defer release()
	tree, err := location.Open(vfs.OS())
	if err != nil {
		return err
	}
	return errors.Join(do(tree), tree.Close())
}

// withZooKeeper calls do with the tree in ZooKeeper. With create, its path may be a new one.
func (t Tools) withZooKeeper(ctx context.Context, conf *config.Server, create bool, do func(meta.Tree) error) error {
	var tree metatree.Tree
	if t.Connect != nil {
		tree = t.Connect()
	} else {
		session, err := zookeeper.Open(ctx, conf, network.System{}, t.Logger, create)
		if err != nil {
			return err
		}
		tree = session
	}
	// The last command may have written through another server of the ensemble.
	err := tree.Sync(ctx)
	if err == nil {
		err = do(tree)
	}
	return errors.Join(err, tree.Close())
}

// zooKeeperName names the configured ZooKeeper in marks and messages.
func zooKeeperName(conf *config.Server) string { return "ZooKeeper at " + conf.ZooKeeper.Connect }

// EmptyTree is a read-only tree without nodes.
type EmptyTree struct{ meta.Tree }

// Get returns meta.ErrNoNode.
func (EmptyTree) Get(_ context.Context, path string) ([]byte, int32, error) {
	return nil, 0, fmt.Errorf("read %s: %w", path, meta.ErrNoNode)
}

// Children returns meta.ErrNoNode.
func (EmptyTree) Children(_ context.Context, path string) ([]string, error) {
	return nil, fmt.Errorf("list %s: %w", path, meta.ErrNoNode)
}
