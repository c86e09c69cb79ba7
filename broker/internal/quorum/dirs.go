package quorum

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// lockFile is Kafka's name for the file that logdir.Lock creates.
const lockFile = ".lock"

// lockedDirs are the log directories of a node that has not opened its logs yet.
type lockedDirs struct {
	fs        vfs.FS
	conf      *config.Server
	metadata  metadatadir.Location // where the quorum directory is, or will be
	hasQuorum bool
	locks     map[string]io.Closer // by directory
}

// lockDirs locks the log directories that exist, and the one for the quorum, which it creates if necessary.
func lockDirs(fsys vfs.FS, conf *config.Server, logger *slog.Logger) (_ *lockedDirs, err error) {
	d := &lockedDirs{fs: fsys, conf: conf, locks: map[string]io.Closer{}}
	defer func() {
		if err != nil {
			d.unlock()
		}
	}()
	all := metadatadir.SearchPath(conf)
	home, err := store.Find(all...)
	if err != nil {
		return nil, err
	}
	if d.hasQuorum = home != ""; d.hasQuorum {
		d.metadata = metadatadir.Location{Searched: all, Dir: home, Exists: metadatadir.First(fsys, conf) == home}
	} else if d.metadata, err = placeQuorum(fsys, conf, logger); err != nil {
		return nil, err
	}
	if err := makeDir(fsys, d.metadata.Dir); err != nil {
		return nil, fmt.Errorf("making the log directory: %w; create it for this user, or name another (log.dirs, "+
			"--data-dir)", err)
	}
	for _, dir := range metadatadir.Existing(fsys, all) {
		switch lock, err := logdir.Lock(fsys, dir); {
		case err == nil:
			d.locks[dir] = lock
		case dir == d.metadata.Dir || errors.Is(err, logdir.ErrInUse): // any other is taken offline later
			return nil, err
		}
	}
	return d, nil
}

// placeQuorum chooses the directory for a node that has no quorum directory.
//
// A single broker must not start without the disk that has its metadata. A node of a cluster gets the metadata from the
// others, as it does when all its disks are new. The quorum goes to the empty directory: if that turns out to be a
// mount point, the node does not end up with two.
func placeQuorum(fsys vfs.FS, conf *config.Server, logger *slog.Logger) (metadatadir.Location, error) {
	if metadatadir.First(fsys, conf) != "" || !metadatadir.RanInCluster(fsys, conf.LogDirs) {
		return metadatadir.ForEmbedded(fsys, conf, logger)
	}
	l, err := metadatadir.FindConfigured(fsys, conf)
	if _, lost := errors.AsType[*metadatadir.LostError](err); err != nil && !lost {
		return l, err
	}
	for _, dir := range conf.LogDirs {
		if id, err := logdir.IdentityOf(fsys, dir); err == nil && id.Version < 0 && conf.MetadataLogDir == "" {
			l.Dir = dir
			break
		}
	}
	return l, nil
}

// makeDir creates a directory and its parents durably.
func makeDir(fsys vfs.FS, dir string) error {
	if _, err := fsys.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parent := filepath.Dir(metadatadir.Absolute(dir))
	if err := makeDir(fsys, parent); err != nil {
		return err
	}
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	return fsys.SyncDir(parent)
}

// removeLoneLocks empties the directories that have nothing but their lock files, as after a refused first start.
func (d *lockedDirs) removeLoneLocks() {
	for dir := range d.locks {
		if entries, _ := d.fs.List(dir); len(entries) == 1 && entries[0].Name() == lockFile {
			_ = d.fs.Remove(filepath.Join(dir, lockFile)) // if it stays, it does no harm
		}
	}
}

func (d *lockedDirs) unlock() {
	for _, lock := range d.locks {
		_ = lock.Close() // nothing was written through it
	}
}

// viewLocal calls view with the node's own copy of the metadata, or nil, and with its node id, or -1.
func (d *lockedDirs) viewLocal(
	ctx context.Context, checkSecrets func(context.Context, meta.Tree) error, view func(local meta.Tree, nodeID int32) error,
) error {
	nodeID := d.conf.NodeID
	if id, err := logdir.IdentityOf(d.fs, d.metadata.Dir); err == nil && nodeID < 0 {
		nodeID = id.BrokerID
	}
	if d.hasQuorum {
		contents, err := store.ReadOffline(d.metadata.Dir)
		if errors.Is(err, meta.ErrDamaged) {
			return view(nil, nodeID) // the node joins as a new member
		}
		if err != nil {
			return err
		}
		if nodeID = contents.Identity.Self.Node; len(contents.Servers) > 0 {
			return view(contents.Machine.ReadOnly(), nodeID)
		}
	}
	if !d.metadata.Exists {
		return view(nil, nodeID)
	}
	embedded, err := d.metadata.Open(d.fs)
	if d.hasQuorum && errors.Is(err, meta.ErrDamaged) {
		return view(nil, nodeID) // the quorum has replaced that file
	}
	if err != nil {
		return err
	}
	// The metadata of a single broker may become that of the cluster, so it must pass the checks of both.
	if !d.hasQuorum && metadatadir.CheckSingle(ctx, embedded, d.metadata.File()) == nil {
		if err = d.metadata.CheckCurrent(ctx, d.fs, embedded); err == nil {
			err = checkSecrets(ctx, embedded)
		}
	}
	if err == nil {
		err = view(embedded, nodeID)
	}
	return cmp.Or(err, embedded.Close())
}

// CheckNoNode refuses to start a single broker, or one on ZooKeeper, on the directories of a cluster's node. It would
// serve replicas that may be behind as if they were the only ones.
func CheckNoNode(ctx context.Context, conf *config.Server) error {
	dir, err := store.Find(metadatadir.SearchPath(conf)...)
	if dir == "" || err != nil {
		return err
	}
	contents, err := store.ReadOffline(dir)
	if errors.Is(err, store.ErrInUse) {
		return fmt.Errorf("%w: %s; stop that process, or use another directory", logdir.ErrInUse, dir)
	}
	list := "HOST:PORT,HOST:PORT,HOST:PORT"
	if err == nil && len(contents.Servers) > 0 {
		var addresses []string
		for _, s := range contents.Servers {
			addresses = append(addresses, s.Address)
		}
		slices.Sort(addresses)
		list = strings.Join(addresses, ",")
	}
	const text = "%s belongs to a node of a cluster with the built-in quorum: start it with --cluster %s"
	switch {
	case conf.ZooKeeper.Connect == "":
		if err == nil {
			remembered, _ := protection.Read(ctx, contents.Machine.ReadOnly()) // it only improves the advice
			if lacking := remembered.Check(conf); lacking != nil {
				return fmt.Errorf(text+" and its security settings: %w", dir, list, lacking)
			}
		}
		return fmt.Errorf(text+", or use another data directory", dir, list)
	case err == nil && contents.MovedTo != "":
		return nil // whether the export is complete is in ZooKeeper
	}
	return fmt.Errorf(text+" and without zookeeper.connect, or move the cluster with gregor data meta export",
		dir, list)
}
