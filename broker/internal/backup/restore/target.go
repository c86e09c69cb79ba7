package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/internal/storage/metamove"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// target is the metadata that a restore fills. While it is open, no other process can open it.
type target struct {
	location  metadatadir.Location
	tree      meta.Tree
	clusterID string
}

func errHasData(dir string) error {
	return fmt.Errorf("%s has the data of a broker; restore into an empty directory, or move that data away", dir)
}

// contents is what the directories of a restore may have already.
type contents struct {
	clusterID string // of an interrupted restore
	users     map[string]credentials
}

// checkTarget refuses directories with any other data.
func checkTarget(ctx context.Context, conf *config.Server) (found contents, err error) {
	fsys := vfs.OS()
	dirs := metadatadir.Existing(fsys, metadatadir.SearchPath(conf))
	release, err := metadatadir.Lock(fsys, dirs, logdir.Lock)
	if err != nil {
		return found, err
	}
	defer release()
	if dir, err := store.Find(dirs...); err != nil || dir != "" {
		return found, cmp.Or(err, errHasData(dir))
	}
	location, err := metadatadir.FindConfigured(fsys, conf)
	if err == nil && location.Exists {
		found, err = readContents(ctx, location)
	}
	if err != nil {
		return found, err
	}
	for _, dir := range dirs {
		empty, errEmpty := metadatadir.Empty(fsys, []string{dir})
		id, errID := logdir.IdentityOf(fsys, dir)
		ours := found.clusterID != "" && id.ClusterID == found.clusterID
		if err := cmp.Or(errEmpty, errID); err != nil || !ours && (!empty || found.clusterID == "" && id.ClusterID != "") {
			return found, cmp.Or(err, errHasData(dir))
		}
	}
	return found, nil
}

// HasOnlyUsers reports whether the directories have no more than the users that were added before a first start.
func HasOnlyUsers(ctx context.Context, conf *config.Server) bool {
	found, err := checkTarget(ctx, conf)
	return err == nil && found.clusterID == ""
}

func readContents(ctx context.Context, location metadatadir.Location) (found contents, err error) {
	tree, err := location.Open(vfs.OS())
	if err != nil {
		return found, err
	}
	mark, errMark := metamove.Unfinished(ctx, tree)
	users, nothingElse, errUsers := readAddedUsers(ctx, tree)
	if err := errors.Join(errMark, errUsers, tree.Close()); err != nil {
		return found, err
	}
	clusterID, marked := strings.CutPrefix(mark, metadatadir.RestoreName)
	if !marked && !nothingElse || len(location.Ignored) > 0 {
		return found, errHasData(location.Dir)
	}
	return contents{clusterID, users}, nil
}

// openTarget marks the metadata as unfinished, and gives the directories to the new cluster.
func openTarget(ctx context.Context, conf *config.Server, nodeID int32) (t target, err error) {
	found, err := checkTarget(ctx, conf)
	if err != nil {
		return t, err
	}
	t.clusterID = found.clusterID
	if t.location, err = metadatadir.FindConfigured(vfs.OS(), conf); err != nil {
		return t, err
	}
	for _, dir := range t.location.Searched {
		if err := makeDurable(metadatadir.Absolute(dir)); err != nil {
			return t, err
		}
	}
	if t.tree, err = t.location.Open(vfs.OS()); err != nil {
		return t, err
	}
	if t.clusterID == "" {
		t.clusterID = controller.FormatID(controller.NewID())
		err = metatree.Ensure(ctx, t.tree, metamove.UnfinishedPath, []byte(metadatadir.RestoreName+t.clusterID))
	}
	for _, dir := range conf.LogDirs {
		if err == nil {
			err = logdir.WriteIdentity(vfs.OS(), dir, logdir.Identity{BrokerID: nodeID, ClusterID: t.clusterID}, time.Now())
		}
	}
	if err != nil {
		return t, errors.Join(err, t.tree.Close())
	}
	return t, nil
}

// finish replaces the mark with the metadata, in one step.
func (t target) finish(ctx context.Context, nodes backup.Tree) error {
	if err := meta.EnsureRoot(ctx, t.tree); err != nil {
		return err
	}
	ops := []meta.Op{meta.DeleteOp(metamove.UnfinishedPath, meta.AnyVersion)}
	paths := slices.Collect(maps.Keys(nodes))
	paths = append(paths, metatree.Parents(paths)...)
	slices.Sort(paths)
	for _, node := range slices.Compact(paths) {
		op := meta.CreateOp(node, nodes[node], meta.Persistent)
		if _, _, err := t.tree.Get(ctx, node); err == nil {
			op = meta.SetOp(node, nodes[node], meta.AnyVersion)
		}
		ops = append(ops, op)
	}
	return t.tree.Multi(ctx, ops...)
}

// makeDurable creates a directory whose name survives a power cut.
func makeDurable(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	parent := filepath.Dir(dir)
	return cmp.Or(makeDurable(parent), vfs.OS().MkdirAll(dir), vfs.OS().SyncDir(parent))
}
