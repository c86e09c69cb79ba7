package formation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/quorum/export"
	"gregor/broker/internal/quorum/state"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/internal/storage/metamove"
	"gregor/internal/meta"
	"gregor/log/logdir"
)

const usersPath = "/config/users"

// claims collects the ids that the settings and the files give this node. They must agree.
type claims struct {
	node                      int32
	cluster                   string
	nodeSource, clusterSource string
}

func (c *claims) add(source string, node int32, cluster string) error {
	switch {
	case node >= 0 && c.node >= 0 && node != c.node:
		return fmt.Errorf("%s belongs to node %d, but %s says %d: correct node.id or log.dirs, or return the disk to "+
			"node %[2]d; keep its data, which the cluster may need", source, node, c.nodeSource, c.node)
	case cluster != "" && c.cluster != "" && cluster != c.cluster:
		return fmt.Errorf("%s belongs to cluster %s, but %s to cluster %s: correct log.dirs, or move away the one "+
			"that does not belong here", source, cluster, c.clusterSource, c.cluster)
	}
	if node >= 0 && c.node < 0 {
		c.node, c.nodeSource = node, source
	}
	if cluster != "" && c.cluster == "" {
		c.cluster, c.clusterSource = cluster, source
	}
	return nil
}

// inspectLogDirs skips directories that cannot be read, as long as one can: the broker runs without them.
func (c *Config) inspectLogDirs(h *hello, ids *claims) error {
	var failures []error
	for _, dir := range c.LogDirs {
		survey, err := logdir.Look(c.FS, dir)
		if err != nil {
			if !errors.Is(err, fs.ErrNotExist) {
				failures = append(failures, fmt.Errorf("%s: %w", dir, err))
			}
			continue
		}
		h.Partitions = h.Partitions || metadatadir.HasPartitionFiles(c.FS, survey)
		if err := ids.add(dir, survey.Identity.BrokerID, survey.Identity.ClusterID); err != nil {
			return err
		}
	}
	if ids.cluster != "" {
		return nil
	}
	return errors.Join(failures...)
}

func (c *Config) metadataFile() string { return filepath.Join(c.MetadataDir, meta.FileName) }

// withEmbedded calls use with the embedded metadata, if there is any.
func (c *Config) withEmbedded(use func(meta.Tree) error) error {
	if _, err := os.Lstat(c.metadataFile()); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	tree, err := meta.OpenLocal(c.metadataFile())
	if err != nil {
		return err
	}
	return errors.Join(use(tree), tree.Close())
}

func (c *Config) inspectEmbedded(ctx context.Context, tree meta.Tree, h *hello, ids *claims) error {
	from, err := metamove.Unfinished(ctx, tree)
	if err != nil {
		return err
	}
	if strings.HasPrefix(from, metadatadir.RestoreName) {
		return metadatadir.CheckNotMoved(ctx, tree, c.metadataFile())
	}
	if from != "" {
		return fmt.Errorf("%s has only a part of the metadata from %s: repeat gregor data meta import", c.metadataFile(), from)
	}
	if h.MovedTo, err = metamove.Moved(ctx, tree); err != nil {
		return err
	}
	cluster, err := clusterID(ctx, tree)
	if err != nil {
		return fmt.Errorf("reading %s: %w", c.metadataFile(), err)
	}
	users, errUsers := children(ctx, tree, usersPath)
	topics, errTopics := children(ctx, tree, meta.TopicsPath)
	if h.MovedTo == "" {
		h.Metadata, h.Users, h.Topics = cluster != "", len(users) > 0, len(topics)
		h.Ended, err = endedGeneration(ctx, tree)
	}
	return cmp.Or(err, errUsers, errTopics, ids.add(c.metadataFile(), -1, cluster))
}

// seed returns the first state of a new quorum: the embedded metadata, or nothing.
func (c *Config) seed(ctx context.Context) (*state.Machine, error) {
	machine := state.New()
	err := c.withEmbedded(func(tree meta.Tree) error {
		if to, err := metamove.Moved(ctx, tree); err != nil || to != "" {
			return err
		}
		location := metadatadir.Location{Searched: c.LogDirs, Dir: c.MetadataDir, Exists: true}
		err := location.CheckCurrent(ctx, c.FS, tree)
		if err == nil {
			machine, err = state.FromTree(ctx, tree)
		}
		return err
	})
	return machine, err
}

// markMoved keeps a single broker from starting on metadata that has become the quorum's.
func (c *Config) markMoved(ctx context.Context) error {
	return c.withEmbedded(func(tree meta.Tree) error {
		where := "the built-in quorum of --cluster " + strings.Join(c.Nodes, ",")
		return metatree.Ensure(ctx, tree, metamove.MovedPath, []byte(where))
	})
}

// usersNotIn returns the users of the embedded metadata that the cluster does not have.
func (c *Config) usersNotIn(ctx context.Context, cluster meta.Tree) (missing []string, err error) {
	known, err := children(ctx, cluster, usersPath)
	if err == nil {
		err = c.withEmbedded(func(tree meta.Tree) (err error) {
			missing, err = children(ctx, tree, usersPath)
			return err
		})
	}
	return slices.DeleteFunc(missing, func(name string) bool { return slices.Contains(known, name) }), err
}

// clusterID returns "" for a tree that has none.
func clusterID(ctx context.Context, tree meta.Tree) (string, error) {
	data, _, err := tree.Get(ctx, meta.ClusterIDPath)
	if errors.Is(err, meta.ErrNoNode) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return meta.DecodeClusterID(data)
}

// endedGeneration returns 0 for a tree that has never been in a quorum.
func endedGeneration(ctx context.Context, tree meta.Tree) (int64, error) {
	data, _, err := tree.Get(ctx, export.GenerationPath)
	if errors.Is(err, meta.ErrNoNode) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	generation, err := strconv.ParseUint(string(data), 10, 62)
	if err != nil {
		return 0, fmt.Errorf("reading %s: %w", export.GenerationPath, err)
	}
	return int64(generation), nil
}

func children(ctx context.Context, tree meta.Tree, path string) ([]string, error) {
	names, err := tree.Children(ctx, path)
	if errors.Is(err, meta.ErrNoNode) {
		return nil, nil
	}
	return names, err
}

func newID() string { return controller.FormatID(controller.NewID()) }
