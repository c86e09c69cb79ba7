package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/offline"
	"gregor/broker/internal/offline/adopt"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// planAdoption looks at data directories that have no metadata yet. The plan is nil when there is nothing to take over.
func (s *Store) planAdoption(ctx context.Context, locked bool) (*adopt.Plan, error) {
	o := adopt.Options{FS: s.config.FS, CheckConfig: config.ValidateTopic, Locked: locked,
		Settings: []config.Layer{s.config.Initial.Static()}, Now: time.Now()}
	o.Dirs = metadatadir.Existing(s.config.FS, metadatadir.SearchPath(s.config.Initial))
	if empty, err := adopt.Empty(o); empty || err != nil {
		return nil, err
	}
	plan, err := adopt.Inspect(ctx, o)
	if err != nil {
		return nil, err
	}
	if len(plan.Topics) == 0 && metadatadir.FilesRemoved(o.FS, o.Dirs) {
		return nil, fmt.Errorf("%s has directories of partitions, but their files and %s are gone, as after a cleaner of "+
			"temporary files has run: restore it from a backup, or delete the empty directories to start without topics",
			strings.Join(o.Dirs, ","), meta.FileName)
	}
	return plan, plan.Err()
}

// planKafkaImport checks directories without a metadata file, and reports problems before any file is created.
func (s *Store) planKafkaImport(ctx context.Context, location metadatadir.Location) (*adopt.Plan, error) {
	if s.config.Initial.InCluster() {
		return nil, nil // the topics are there
	}
	if _, err := os.Stat(location.File()); location.Exists || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil // whatever else is wrong, opening it will say
	}
	// The plan takes epochs and producer ids from the segments, which a gregor that lost its metadata may have written.
	if err := offline.Replay(s.config.FS, metadatadir.SearchPath(s.config.Initial), s.config.DirLogger); err != nil {
		return nil, err
	}
	return s.planAdoption(ctx, false)
}

// adoptInto fills a new tree from the plan. If the tree is new although its file existed, an earlier start was
// interrupted before it filled the tree, and the plan is made here.
func (s *Store) adoptInto(
	ctx context.Context, tree meta.Tree, location metadatadir.Location, plan *adopt.Plan, clusterID string,
) error {
	isNew, err := controller.IsNew(ctx, tree)
	if err != nil || !isNew {
		return err
	}
	if plan == nil {
		if plan, err = s.planAdoption(ctx, true); err != nil {
			return err
		}
	}
	if err := markIfSettingsLost(s.config.FS, location, plan); plan == nil || err != nil {
		return err
	}
	adoption := plan.Adoption()
	adoption.ClusterID = clusterID // with none in the directory, the one that it just got
	if err := markImported(s.config.FS, metadatadir.SearchPath(s.config.Initial), plan, 0); err != nil {
		s.config.Logger.Warn("cannot record the state in which Kafka left the directories", "error", err)
	}
	logAdoption(s.config.Logger, plan)
	return controller.Adopt(ctx, tree, s.NodeID, adoption)
}

func logAdoption(logger *slog.Logger, plan *adopt.Plan) {
	partitions := 0
	for i := range plan.Topics {
		partitions += len(plan.Topics[i].Partitions)
	}
	logger.Warn("no metadata of ours ("+meta.FileName+") in the data directory: its topics are taken over, as from Apache Kafka; if gregor wrote it, put that file back, "+
		"or settings of topics and quotas are lost", "topics", len(plan.Topics), "partitions", partitions,
		"kraft", plan.KRaft, "next producer id", plan.NextProducerID)
	for _, text := range plan.Notes {
		logger.Info("taking over", "note", text)
	}
	for _, text := range plan.Lost {
		logger.Warn("not carried over", "what", text)
	}
}
