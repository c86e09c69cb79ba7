package broker

import (
	"context"
	"errors"
	"io"
	"time"

	"gregor/broker/adopt"
	"gregor/broker/internal/metadatadir"
	"gregor/broker/meta"
	"gregor/log/vfs"
)

// Export hands the directories of a stopped broker over to Apache Kafka.
type Export struct {
	Dirs []string // log.dirs in Kafka's order, and metadata.log.dir if that is another directory
	// Release is the Apache Kafka for ExportKRaft, "4.4"; "" is that.
	Release string
	// FS is the file system, nil for the real one.
	FS vfs.FS
}

// newestRelease is the Apache Kafka that ExportKRaft writes for unless told otherwise.
const newestRelease = "4.4"

// ExportKRaft makes the directories ready for an Apache Kafka in KRaft mode that is broker and controller in one.
func ExportKRaft(ctx context.Context, e Export) (left adopt.Left, err error) {
	if e.Release == "" {
		e.Release = newestRelease
	}
	err = e.with(ctx, func(l *adopt.Leave) error {
		left, err = l.ToKRaft(ctx)
		return err
	})
	return left, err
}

// ExportZooKeeper makes the directories ready for an Apache Kafka with ZooKeeper and writes commands for its zookeeper-shell.
func ExportZooKeeper(ctx context.Context, e Export, script io.Writer) (left adopt.Left, err error) {
	err = e.with(ctx, func(l *adopt.Leave) error {
		left, err = l.ToZooKeeper(ctx, script)
		return err
	})
	return left, err
}

// with locks the directories and opens the tree, which must be the one that counts.
func (e *Export) with(ctx context.Context, do func(*adopt.Leave) error) error {
	if e.FS == nil {
		e.FS = vfs.OS()
	}
	if len(e.Dirs) == 0 {
		return errors.New("no directory is named")
	}
	location, err := metadatadir.Require(e.FS, e.Dirs)
	if err != nil {
		return err
	}
	file := location.File()
	release, err := adopt.Lock(adopt.Options{FS: e.FS, Dirs: e.Dirs})
	if err != nil {
		return err
	}
	defer release()
	tree, err := meta.OpenLocal(file)
	if err != nil {
		return err
	}
	if err = checkMoved(ctx, tree, file); err == nil {
		err = location.CheckCurrent(ctx, e.FS, tree)
	}
	if err == nil {
		err = do(&adopt.Leave{FS: e.FS, Dirs: e.Dirs, Tree: tree, Now: time.Now(), Release: e.Release})
	}
	return errors.Join(err, tree.Close())
}
