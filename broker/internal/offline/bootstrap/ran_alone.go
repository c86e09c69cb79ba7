package bootstrap

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/integrity/setaside"
	"gregor/broker/internal/storage/handover"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/meta"
)

// singleRuns is what a node of a cluster has left from running as a single broker.
type singleRuns struct {
	files  []string // of the metadata; each log directory may have been served by itself
	topics []controller.Topic
}

// reviewLogs compares the open logs with the metadata, and with that which a node has from a run as a single broker.
func (s *Store) reviewLogs(ctx context.Context, plan *logPlan) error {
	if err := s.Ledger.Review(ctx, s.Dirs, s.Controller, plan.topics, s.ranAlone.topics); err != nil {
		return err
	}
	if s.Dirs.Offline() != nil {
		return nil // the next start needs the files for the logs of that directory
	}
	for _, file := range s.ranAlone.files {
		if err := s.retireSingleMetadata(file); err != nil {
			s.config.Logger.Warn("cannot set aside the metadata of a single broker; the next start tries again",
				"file", file, "error", err)
		}
	}
	return nil
}

// findSingleRuns reads the metadata files that were not moved into the cluster. The directories must be locked.
func (s *Store) findSingleRuns(ctx context.Context) (runs singleRuns) {
	for _, dir := range metadatadir.SearchPath(s.config.Initial) {
		file := filepath.Join(dir, meta.FileName)
		if _, err := os.Lstat(file); err != nil {
			continue
		}
		found, filled, err := metadatadir.SingleTopics(ctx, file)
		if err != nil {
			s.config.Logger.Warn("cannot tell whether this node has run as a single broker", "file", file, "error", err)
		} else if filled {
			runs.files = append(runs.files, file)
			runs.topics = append(runs.topics, found...)
		}
	}
	// An export has made the single broker's history that of the cluster.
	if handover.Read(s.config.FS, metadatadir.SearchPath(s.config.Initial)).Unserved() {
		runs.topics = nil
	}
	return runs
}

// retireSingleMetadata keeps a single broker from starting on the file, and the next start from reviewing the logs
// again. The file goes last, so that a crash leaves the step to be repeated.
func (s *Store) retireSingleMetadata(file string) error {
	for _, dir := range metadatadir.SearchPath(s.config.Initial) {
		for _, name := range []string{metadatadir.LocationFile, lostSettingsFile} {
			err := s.config.FS.Remove(filepath.Join(dir, name))
			if err == nil {
				err = s.config.FS.SyncDir(dir)
			}
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	if err := setaside.File(s.config.FS, file); err != nil {
		return err
	}
	s.config.Logger.Warn("this node has run as a single broker, whose metadata is set aside; its topics and settings do "+
		"not apply in the cluster", "file", file)
	return nil
}
