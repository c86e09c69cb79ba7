package bootstrap

import (
	"context"
	"path/filepath"
	"slices"

	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/meta"
	"gregor/log/logdir"
)

// restoreIdentities rewrites each meta.properties that has lost the ids which gregor recorded beside it. It runs before
// anything reads those files. A directory of another broker or cluster agrees with its record, and is refused later.
func (s *Store) restoreIdentities(ctx context.Context) {
	for _, dir := range metadatadir.SearchPath(s.config.Initial) {
		recorded, ok := metadatadir.RecordedIdentity(s.config.FS, dir)
		if !ok {
			continue
		}
		found, err := logdir.IdentityOf(s.config.FS, dir)
		if err == nil && found.BrokerID == recorded.BrokerID && found.ClusterID == recorded.ClusterID {
			continue
		}
		if !s.confirms(ctx, dir, recorded, found) {
			continue
		}
		logger := s.config.Logger.With("dir", dir, "broker.id", recorded.BrokerID, "cluster.id", recorded.ClusterID)
		if err := s.writeIdentity(dir, recorded); err != nil {
			logger.Warn("meta.properties is missing or damaged, and cannot be restored", "error", err)
		} else {
			logger.Warn("meta.properties was missing or damaged, and is restored from " + metadatadir.IdentityFile)
		}
	}
}

func (s *Store) writeIdentity(dir string, id logdir.Identity) error {
	lock, err := logdir.Lock(s.config.FS, dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	return logdir.WriteIdentity(s.config.FS, dir, id, s.config.Now())
}

// confirms reports whether the recorded identity of dir still holds. Kafka or an operator may have given the directory
// another one on purpose, and then the settings or the metadata have changed too.
func (s *Store) confirms(ctx context.Context, dir string, recorded, found logdir.Identity) bool {
	if nodeID := s.config.Initial.NodeID; nodeID >= 0 && nodeID != recorded.BrokerID {
		return false
	}
	home, _ := store.Find(metadatadir.SearchPath(s.config.Initial)...) // the start fails later if there are two
	if home != "" {
		if id, ok := store.SalvageIdentity(home); ok {
			return id.Self.Node == recorded.BrokerID && id.Quorum.Cluster == recorded.ClusterID
		}
	}
	if clusterID := s.storedClusterID(ctx); clusterID != "" {
		return clusterID == recorded.ClusterID
	}
	// Without metadata, the record only keeps partitions from being left without an owner.
	empty, _ := metadatadir.Empty(s.config.FS, []string{dir})
	return found.ClusterID == "" && !empty
}

// storedClusterID returns the cluster id in ZooKeeper or in the embedded metadata, or "" if it cannot be read.
func (s *Store) storedClusterID(ctx context.Context) string {
	tree := s.Tree
	if tree == nil {
		dir := metadatadir.First(s.config.FS, s.config.Initial)
		if dir == "" {
			return ""
		}
		local, err := meta.OpenLocal(filepath.Join(dir, meta.FileName))
		if err != nil {
			return ""
		}
		defer local.Close()
		tree = local
	}
	data, _, _ := tree.Get(ctx, meta.ClusterIDPath)
	id, _ := meta.DecodeClusterID(data)
	return id
}

// recordIdentities saves the identity of the open directories for restoreIdentities.
func (s *Store) recordIdentities() {
	for _, dir := range metadatadir.SearchPath(s.config.Initial) {
		if len(s.newDisks.held) > 0 && slices.Contains(s.newDisks.dirs, dir) {
			continue
		}
		if err := metadatadir.RecordIdentity(s.config.FS, dir, s.NodeID, s.Dirs.ClusterID()); err != nil {
			s.config.Logger.Warn("cannot save a copy of meta.properties; the next start tries again", "error", err)
		}
	}
}
