package bootstrap

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"gregor/broker/controller"
	"gregor/broker/internal/integrity/setaside"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/meta"
)

// reviewLogs compares the open logs with the metadata, and with that which a node has from a run as a single broker.
func (s *Store) reviewLogs(ctx context.Context, plan *logPlan) error {
	var files []string
	var single []controller.Topic
	if s.config.Initial.InCluster() {
		files, single = s.findSingleMetadata(ctx)
	}
	if err := s.Ledger.Review(ctx, s.Dirs, s.Controller, plan.topics, single); err != nil {
		return err
	}
	if s.Dirs.Offline() != nil {
		return nil // the next start needs the files for the logs of that directory
	}
	for _, file := range files {
		if err := s.retireSingleMetadata(file); err != nil {
			s.config.Logger.Warn("cannot set aside the metadata of a single broker; the next start tries again",
				"file", file, "error", err)
		}
	}
	return nil
}

// findSingleMetadata returns the metadata files that were not moved into the cluster, and their topics. There can be
// several, because each log directory may have been served by itself.
func (s *Store) findSingleMetadata(ctx context.Context) (files []string, topics []controller.Topic) {
	for _, dir := range metadatadir.SearchPath(s.config.Initial) {
		file := filepath.Join(dir, meta.FileName)
		if _, err := os.Lstat(file); err != nil {
			continue
		}
		found, filled, err := metadatadir.SingleTopics(ctx, file)
		if err != nil {
			s.config.Logger.Warn("cannot tell whether this node has run as a single broker", "file", file, "error", err)
		} else if filled {
			files, topics = append(files, file), append(topics, found...)
		}
	}
	return files, topics
}

// retireSingleMetadata keeps a single broker from starting on the file, and the next start from reviewing the logs
// again. The file goes last, so that a crash leaves the step to be repeated.
func (s *Store) retireSingleMetadata(file string) error {
	for _, dir := range metadatadir.SearchPath(s.config.Initial) {
		err := s.config.FS.Remove(filepath.Join(dir, metadatadir.LocationFile))
		if err == nil {
			err = s.config.FS.SyncDir(dir)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := setaside.File(s.config.FS, file); err != nil {
		return err
	}
	s.config.Logger.Warn("this node has run as a single broker, whose metadata is set aside; its topics and settings do "+
		"not apply in the cluster", "file", file)
	return nil
}
