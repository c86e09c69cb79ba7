package bootstrap

import (
	"context"
	"fmt"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/quorum/recovery"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/config"
)

// becomeOriginal lets a single broker that starts on a copy of its directory pass all numbers that the original may
// have given out since. The directory counts as a copy until that is stored, so a crash only makes it skip again.
func (s *Store) becomeOriginal(ctx context.Context, topics []controller.Topic) error {
	if s.config.Initial.InCluster() {
		s.forgetOriginal()
		return nil
	}
	if config.TemporaryData.Of(s.config.Initial) {
		return nil
	}
	dir := s.DataDir()
	if metadatadir.IsCopy(dir) {
		if err := s.skipAhead(ctx, topics); err != nil {
			return fmt.Errorf("%s is a copy, and cannot skip the offsets and ids that its original may have used: %w", dir, err)
		}
		s.config.Logger.Warn("the data directory is a copy, so the broker skips the offsets and ids that the original "+
			"may have used since; it lacks whatever the original has stored since", "dir", dir)
	}
	if err := metadatadir.MarkOriginal(dir); err != nil {
		s.config.Logger.Warn("cannot mark the data directory as the original, so a copy of it may go unnoticed; "+
			"the next start tries again", "dir", dir, "error", err)
	}
	return nil
}

// skipAhead leaves the offsets to package lostend, which keeps each log from leading until it has its gap.
func (s *Store) skipAhead(ctx context.Context, topics []controller.Topic) error {
	if err := lostend.NoteCopy(s.config.FS, s.DataDir(), replicasOn(s.NodeID, topics)); err != nil {
		return err
	}
	if err := s.Controller.RaiseLeaderEpochs(ctx, topics, election.EpochJump); err != nil {
		return err
	}
	if err := recovery.SkipIDs(ctx, s.Tree); err != nil {
		return err
	}
	// The new mark may not fit on the disk, and the next start must not skip again.
	return metadatadir.Unmark(s.DataDir())
}

// forgetOriginal removes the mark of a broker that has joined a cluster, which has its own ways to notice a copy. If
// the node were moved and became a single broker again, the mark would make it skip offsets.
func (s *Store) forgetOriginal() {
	for _, dir := range metadatadir.SearchPath(s.config.Initial) {
		_ = metadatadir.Unmark(dir) // the worst result is a gap that was not needed
	}
}
