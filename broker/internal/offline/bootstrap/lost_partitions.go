package bootstrap

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/prose"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/log/atomicfile"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

const (
	// lostPartitionsFile lists, for people, the partitions that started again empty.
	lostPartitionsFile = "gregor-partitions-lost.txt"
	maxLostPartitions  = 64 << 20 // bytes
	// dirCountsPath has a node for each broker that has had several log directories, with their number.
	dirCountsPath = "/gregor/log-dir-counts"
)

// checkLostDirectories holds or notes the partitions whose log directory is gone, and its manifest with it. A missing
// log alone proves no loss: a crash may have interrupted its creation. The check must precede recordIdentities, after
// which a new directory looks like a used one.
func (s *Store) checkLostDirectories(ctx context.Context) error {
	s.lostPartitions.path = s.findNote(lostPartitionsFile)
	before, err := s.readDirCount(ctx)
	if err != nil {
		return err
	}
	dirs := s.config.Initial.LogDirs
	s.newDisks.unlisted = len(dirs) < before
	s.holdMissing()
	held := len(s.newDisks.held) > 0
	// No directory is a used one on a new disk, and at the first start after an upgrade or an import.
	if !held && s.Dirs.Offline() == nil && !slices.ContainsFunc(dirs, s.wasUsed) {
		lost, err := s.findLostPartitions(ctx)
		if err != nil {
			return err
		}
		if err := s.noteLostPartitions(lost); err != nil {
			return fmt.Errorf("a log directory is gone, and its partitions cannot be listed in %s: %w; repair that disk, "+
				"or put the directory back into log.dirs", s.lostPartitions.path, err)
		}
	}
	// The earlier number makes the hold outlast a restart.
	if len(dirs) > before || (s.newDisks.unlisted && !held) {
		if err := s.storeDirCount(ctx); err != nil {
			s.config.Logger.Warn("cannot record the number of log directories; the next start tries again", "error", err)
		}
	}
	return nil
}

func (s *Store) dirCountNode() string { return fmt.Sprint(dirCountsPath, "/", s.NodeID) }

// readDirCount returns how many log directories this broker is known to have had.
func (s *Store) readDirCount(ctx context.Context) (int, error) {
	data, _, err := s.Tree.Get(ctx, s.dirCountNode())
	// Calls to the metadata time out when all nodes recover their logs at once.
	for errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		data, _, err = s.Tree.Get(ctx, s.dirCountNode())
	}
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return 0, fmt.Errorf("reading %s: %w", s.dirCountNode(), err)
	}
	count, _ := strconv.Atoi(string(data)) // what is no number proves nothing
	return max(count, 1), nil
}

func (s *Store) storeDirCount(ctx context.Context) error {
	if err := metatree.Ensure(ctx, s.Tree, s.dirCountNode(), nil); err != nil {
		return err
	}
	count := strconv.Itoa(len(s.config.Initial.LogDirs))
	return s.Tree.Multi(ctx, meta.SetOp(s.dirCountNode(), []byte(count), meta.AnyVersion))
}

// findLostPartitions leaves out the partitions of the continuous backup, whose losses Refill reports.
func (s *Store) findLostPartitions(ctx context.Context) ([]logdir.Spec, error) {
	if len(s.MissingLogs) == 0 || s.NotBackedUp == nil {
		return s.MissingLogs, nil
	}
	return s.NotBackedUp(ctx, s.MissingLogs)
}

func (s *Store) noteLostPartitions(lost []logdir.Spec) error {
	var lines []byte
	for _, id := range lost {
		lines = fmt.Appendln(lines, id.TopicPartition)
	}
	if len(lines) == 0 {
		return nil
	}
	s.lostPartitions.path = cmp.Or(s.lostPartitions.path, filepath.Join(s.DataDir(), lostPartitionsFile))
	earlier, err := vfs.ReadFile(s.config.FS, s.lostPartitions.path, maxLostPartitions)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := atomicfile.Replace(s.config.FS, s.lostPartitions.path, append(earlier, lines...)); err != nil {
		return err
	}
	return s.config.FS.SyncDir(filepath.Dir(s.lostPartitions.path))
}

// LostPartitions is the health check for the partitions that are held, or that started again empty.
func (s *Store) LostPartitions() []problem.Problem {
	if !s.lostPartitions.exists() {
		return s.heldProblems()
	}
	return append(s.heldProblems(), problem.Problem{
		Kind: problem.PartitionsLost, Subject: problem.Broker(s.NodeID),
		Cause: fmt.Sprintf("broker %d has lost a log directory, and partitions without another replica have started again "+
			"empty; %s lists them", s.NodeID, lostPartitionsFile),
		Fix:     "put the directory back if it still exists, and then accept what is lost",
		Command: decision.Command(problem.PartitionsLost.Name),
	})
}

// LostPartitionsItems is the decision.Source for LostPartitions. Its items name no topic.
func (s *Store) LostPartitionsItems(context.Context) ([]decision.Item, error) {
	if !s.lostPartitions.exists() {
		return s.heldItems(), nil
	}
	list, err := vfs.ReadFile(s.config.FS, s.lostPartitions.path, maxLostPartitions)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return append(s.heldItems(), decision.Item{
		Stake: fmt.Sprintf("a log directory is gone, so %s without another replica started again empty; %s lists them",
			prose.Count(bytes.Count(list, []byte{'\n'}), "partition"), s.lostPartitions.path),
		Choices: []decision.Choice{
			decision.Advice("if the directory still exists, put it back as " +
				"docs/reference/storage.md#missing-directories describes"),
			s.acceptNote(&s.lostPartitions, "end the warning"),
		},
	}), nil
}
