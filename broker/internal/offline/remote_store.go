package offline

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"path/filepath"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/offline/recall"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/internal/tiered/owner"
	"gregor/internal/meta"
	"gregor/log/atomicfile"
	"gregor/log/vfs"
)

// claimFile keeps the metadata that ties a broker to its remote store from an export until gregor starts again, because
// Kafka's metadata has no place for it. Without the file, the broker takes its store for that of another cluster.
const claimFile = "gregor-remote-store.json"

// savedClaim is the content of claimFile.
type savedClaim struct {
	ClusterID string            `json:"cluster_id"`
	Nodes     map[string]string `json:"nodes"`
}

func claimNodes() []string { return []string{owner.Node, backup.NumberNode} }

func saveClaim(ctx context.Context, fsys vfs.FS, dir string, tree meta.Tree) (err error) {
	claim := savedClaim{Nodes: map[string]string{}}
	for _, node := range claimNodes() {
		data, _, err := tree.Get(ctx, node)
		if err == nil {
			claim.Nodes[node] = string(data)
		} else if !errors.Is(err, meta.ErrNoNode) {
			return err
		}
	}
	if len(claim.Nodes) == 0 {
		return nil
	}
	if claim.ClusterID, err = clusterID(ctx, tree); err != nil {
		return err
	}
	data, _ := json.Marshal(claim) // strings cannot fail
	if err := atomicfile.Replace(fsys, filepath.Join(dir, claimFile), data); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// ResumeClaim gives the metadata what an export has saved about the remote store, unless it has its own.
func ResumeClaim(ctx context.Context, fsys vfs.FS, dirs []string, tree meta.Tree, clusterID string) error {
	for _, dir := range dirs {
		path := filepath.Join(dir, claimFile)
		data, err := vfs.ReadFile(fsys, path, 1<<20)
		var claim savedClaim
		if err != nil || json.Unmarshal(data, &claim) != nil || claim.ClusterID != clusterID {
			continue // the start then says how to get the store back
		}
		for _, node := range claimNodes() {
			if content, saved := claim.Nodes[node]; saved {
				if err := metatree.Ensure(ctx, tree, node, []byte(content)); err != nil {
					return err
				}
			}
		}
		if err := fsys.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// Recall brings the remote records of a stopped single broker back to its disk.
func (t Tools) Recall(ctx context.Context, options recall.Options, out io.Writer) error {
	conf, err := t.settings()
	if err != nil {
		return err
	}
	n, err := findNode(conf)
	if err != nil {
		return err
	}
	if n != nil || conf.InCluster() {
		return errors.New("this is a node of a cluster, and only a single broker can recall its records; copy the " +
			"topic to one that is not tiered instead")
	}
	location, err := metadatadir.FindConfigured(vfs.OS(), conf)
	if err != nil {
		return err
	}
	return withEmbedded(conf, false, func(tree meta.Tree) error {
		if err := metadatadir.CheckSingle(ctx, tree, location.File()); err != nil {
			return err
		}
		if err := location.CheckCurrent(ctx, vfs.OS(), tree); err != nil {
			return err
		}
		return recall.Run(ctx, options, conf, tree, out)
	})
}
