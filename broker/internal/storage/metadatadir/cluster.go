package metadatadir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/decision"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// sealName is the directory that shows that no other broker has run since the manifest was written.
const sealName = ".gregor-0.00000000000000000000000000000000-delete"

// NodeError says that directories which were named for a single broker belong to a node of a cluster.
type NodeError struct {
	dir      string
	searched []string
}

// Cause is the error without its fix.
func (e *NodeError) Cause() string {
	return e.dir + " belongs to a node of a cluster, but the settings are those of a single broker"
}

// Error names the cause and the fix.
func (e *NodeError) Error() string {
	return e.Cause() + ". Is --config missing? Give the node's usual settings, with its --cluster or zookeeper.connect. " +
		"To make the last node a single broker, use gregor data meta import. If the cluster is lost for good, run " +
		decision.OfflineCommand(e.searched...)
}

// CheckNotNode refuses to treat the directories of a node as those of a single broker. It would serve them without the
// cluster's ACLs, and write under leader epochs that the cluster gives to other leaders. It changes nothing on disk.
func CheckNotNode(ctx context.Context, fsys vfs.FS, dirs []string) error {
	i := slices.IndexFunc(dirs, func(dir string) bool { return hasRunFile(fsys, dir) && !usedByKafka(fsys, dir) })
	if i < 0 {
		return nil
	}
	location, err := Find(fsys, dirs)
	if err != nil && len(metadataFiles(fsys, dirs)) > 0 { // without any, the advice of Find is not for a node
		return err
	}
	if location.Exists {
		// An import has made the node a single broker. Older metadata was set aside by the start in the cluster.
		if filled, err := hasSingleMetadata(ctx, location.File()); filled || err != nil {
			return err
		}
	}
	return &NodeError{dirs[i], dirs}
}

// hasSingleMetadata reports whether a single broker has filled a metadata file, which may also have only users.
func hasSingleMetadata(ctx context.Context, file string) (bool, error) {
	tree, err := meta.OpenLocal(file)
	if err != nil {
		return false, err
	}
	defer tree.Close()
	if err := CheckSingle(ctx, tree, file); err != nil {
		return false, err
	}
	isNew, err := controller.IsNew(ctx, tree)
	return !isNew, err
}

// SingleTopics reads the topics of a single broker from an existing metadata file. It reports false if no single broker
// has filled the file, or if its metadata has gone into a cluster.
func SingleTopics(ctx context.Context, file string) (topics []controller.Topic, filled bool, err error) {
	tree, err := meta.OpenLocal(file)
	if err != nil {
		return nil, false, err
	}
	defer tree.Close()
	if isNew, err := controller.IsNew(ctx, tree); isNew || err != nil || CheckSingle(ctx, tree, file) != nil {
		return nil, false, err
	}
	topics, err = controller.ReadTopics(ctx, tree)
	return topics, err == nil, err
}

func hasRunFile(fsys vfs.FS, dir string) bool { return exists(fsys, dir, cluster.RunFile) }

func exists(fsys vfs.FS, dir, name string) bool {
	_, err := fsys.Stat(filepath.Join(dir, name))
	return err == nil
}

// usedByKafka reports whether Apache Kafka has taken a directory back, and has left the mark as it was.
func usedByKafka(fsys vfs.FS, dir string) bool {
	survey, err := logdir.Look(fsys, dir)
	if err != nil {
		return false
	}
	if survey.Clean && survey.BrokerEpoch >= 0 {
		return survey.BrokerEpoch > 0 // gregor writes 0
	}
	// The shutdown marker does not tell after a crash, or on ZooKeeper. Kafka takes the seal of the manifest for a
	// deleted partition: it puts a segment into it at its start, and removes it a minute later.
	sealed, err := fsys.List(filepath.Join(dir, sealName))
	if !errors.Is(err, fs.ErrNotExist) {
		return slices.ContainsFunc(sealed, func(e fs.DirEntry) bool { return strings.Contains(e.Name(), ".log") })
	}
	// The seal is also missing before format 8, and in a copy without the hidden files.
	return survey.Clean || (exists(fsys, dir, ".lock") && checkpointsOutliveManifest(fsys, dir))
}

// checkpointsOutliveManifest reports whether a broker has gone on writing its high watermarks without the manifest.
// gregor writes them only together. Kafka writes them every five seconds, and has done so for a minute if the seal is
// gone.
func checkpointsOutliveManifest(fsys vfs.FS, dir string) bool {
	const margin = 30 * time.Second
	manifest, err := fsys.Stat(filepath.Join(dir, "gregor-manifest"))
	if err != nil {
		return false
	}
	checkpoint, err := fsys.Stat(filepath.Join(dir, "replication-offset-checkpoint"))
	return err == nil && checkpoint.ModTime().Sub(manifest.ModTime()) > margin
}

// RanInCluster reports whether any of dirs has the mark of a node.
func RanInCluster(fsys vfs.FS, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return hasRunFile(fsys, dir) })
}

// LeaveCluster durably removes the mark of a node. The directories must be locked.
func LeaveCluster(fsys vfs.FS, dirs []string) (err error) {
	for _, dir := range dirs {
		if hasRunFile(fsys, dir) {
			err = errors.Join(err, fsys.Remove(filepath.Join(dir, cluster.RunFile)), fsys.SyncDir(dir))
		}
	}
	if err != nil {
		return fmt.Errorf("removing the mark of the former cluster: %w", err)
	}
	return nil
}
