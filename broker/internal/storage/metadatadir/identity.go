package metadatadir

import (
	"fmt"
	"path/filepath"

	"gregor/broker/internal/core/stamp"
	"gregor/log/atomicfile"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// IdentityFile repeats the ids of meta.properties, whose format has no checksum. It tells a damaged meta.properties
// from that of a directory which belongs to another broker.
const IdentityFile = "gregor-identity"

// identityFormat has the version of meta.properties and the ids of the broker, the cluster and the directory.
const identityFormat = "%d %d %q %q"

// RecordedIdentity returns what meta.properties said when gregor last opened dir.
func RecordedIdentity(fsys vfs.FS, dir string) (id logdir.Identity, found bool) {
	text := stamp.Read(fsys, filepath.Join(dir, IdentityFile))
	_, err := fmt.Sscanf(text, identityFormat, &id.Version, &id.BrokerID, &id.ClusterID, &id.DirectoryID)
	return id, err == nil
}

// RecordIdentity saves the meta.properties of dir, if that names the given broker and cluster. The record is
// durable, because a start takes a directory without one for a new disk.
func RecordIdentity(fsys vfs.FS, dir string, brokerID int32, clusterID string) error {
	id, err := logdir.IdentityOf(fsys, dir)
	if err != nil || id.BrokerID != brokerID || id.ClusterID != clusterID {
		return nil // offline, or a bare mount point
	}
	if recorded, _ := RecordedIdentity(fsys, dir); recorded == id {
		return nil
	}
	text := fmt.Sprintf(identityFormat, id.Version, id.BrokerID, id.ClusterID, id.DirectoryID)
	if err := atomicfile.Replace(fsys, filepath.Join(dir, IdentityFile), stamp.Encode(text)); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}
