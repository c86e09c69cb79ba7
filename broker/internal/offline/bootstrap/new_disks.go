package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync/atomic"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/problem"
	"gregor/log/logdir"
)

// newDisks are empty log directories beside used ones. Each is either a replaced disk or the mount point of an absent
// one, and only the operator can tell which. Missing replicas are copied from their leaders in both cases. A missing
// partition without another replica is held offline, because its records may still come back.
//
// A directory counts as new until it has metadatadir.IdentityFile. It gets none while partitions are held, so the hold
// outlasts a restart.
//
// A directory that has left log.dirs is treated alike: it was either retired or forgotten.
type newDisks struct {
	dirs     []string
	unlisted bool                    // log.dirs has fewer directories than it had
	copied   []logdir.TopicPartition // the missing replicas of partitions that have others
	held     []logdir.Spec
	accepted atomic.Bool
}

// findNewDisks runs when the directories are locked, and only the one with the metadata is formatted.
func (s *Store) findNewDisks(plan *logPlan, locked *logdir.Set) {
	anyUsed := slices.ContainsFunc(metadatadir.SearchPath(s.config.Initial), s.wasUsed)
	for _, dir := range s.config.Initial.LogDirs {
		// At the first start after an upgrade or an import, only meta.properties shows that a directory was used.
		id, err := logdir.IdentityOf(s.config.FS, dir)
		if err == nil && !s.wasUsed(dir) && (anyUsed || id.Version < 0) {
			s.newDisks.dirs = append(s.newDisks.dirs, dir)
		}
	}
	if len(s.newDisks.dirs) == 0 || locked.Offline() != nil {
		return
	}
	present := map[logdir.TopicPartition]bool{}
	for _, dir := range metadatadir.SearchPath(s.config.Initial) {
		survey, err := logdir.Look(s.config.FS, dir)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return // the directory is about to go offline, and may have any partition
		}
		for _, p := range survey.Partitions {
			present[p.TopicPartition] = true
		}
	}
	s.newDisks.copied = slices.DeleteFunc(replicasOn(s.NodeID, plan.topics), func(id logdir.TopicPartition) bool {
		return present[id] || !plan.replicated(id)
	})
	// logdir leaves a new directory untouched while an expected partition is missing, so that its disk can be mounted
	// without a restart. That would keep the replicas from being copied.
	if len(s.newDisks.copied) > 0 {
		plan.replicas = slices.DeleteFunc(plan.replicas, func(id logdir.TopicPartition) bool { return !present[id] })
	}
}

// wasUsed reports whether an earlier start has recorded the identity of a directory.
func (s *Store) wasUsed(dir string) bool {
	_, found := metadatadir.RecordedIdentity(s.config.FS, dir)
	return found
}

// holdMissing keeps the partitions that may be on an absent disk from starting empty. The logs are open.
func (s *Store) holdMissing() {
	if len(s.newDisks.dirs) == 0 && !s.newDisks.unlisted {
		return
	}
	s.newDisks.held = s.MissingLogs
	if len(s.newDisks.held) == 0 {
		return
	}
	s.config.Replicas.HoldMissing(s.newDisks.held)
	s.config.Logger.Error("partitions without another replica are in no log directory, and stay offline; mount their "+
		"disk and list it in log.dirs, or accept the loss", "partitions", len(s.newDisks.held),
		"first", s.newDisks.held[0].TopicPartition.String(), "new_dirs", s.newDisks.dirs,
		"log.dirs", s.config.Initial.LogDirs,
		"command", decision.Command(problem.PartitionsLost.Name))
}

func (s *Store) hasLog(id logdir.Spec) bool {
	_, found := s.Dirs.Get(id.TopicPartition)
	return found
}

// stillHeld leaves out the partitions whose disk has been mounted, and those whose topic has been deleted.
func (s *Store) stillHeld() []logdir.Spec {
	return slices.DeleteFunc(slices.Clone(s.newDisks.held), func(id logdir.Spec) bool {
		t := s.config.Replicas.Catalog().ByName(id.Topic)
		return t == nil || !replica.SameID(t.ID, id.TopicID) || s.hasLog(id)
	})
}

// takesOnlyCopies reports whether a directory should get no further partitions, because a mount would hide them.
func (s *Store) takesOnlyCopies(dir string) bool {
	awaitsCopy := func(id logdir.TopicPartition) bool { return !s.hasLog(logdir.Spec{TopicPartition: id}) }
	return slices.Contains(s.newDisks.dirs, dir) && len(s.stillHeld()) > 0 &&
		!slices.ContainsFunc(s.newDisks.copied, awaitsCopy)
}

// heldProblems is the part of LostPartitions about the partitions that are held.
func (s *Store) heldProblems() []problem.Problem {
	held := s.stillHeld()
	if len(held) == 0 {
		return nil
	}
	cause, fix := "has found a log directory empty", "mount its disk, or accept the loss if the disk was replaced"
	if s.newDisks.unlisted {
		cause, fix = "has fewer directories in log.dirs than before", "list the directory again, or accept the loss"
	}
	p := problem.Problem{
		Kind: problem.PartitionsLost, Subject: problem.Broker(s.NodeID),
		Cause: fmt.Sprintf("broker %d %s, and keeps %s without another replica offline",
			s.NodeID, cause, prose.Count(len(held), "partition")),
		Fix:     fix + "; then restart the broker",
		Command: decision.Command(problem.PartitionsLost.Name),
	}
	if s.newDisks.accepted.Load() {
		p.Fix, p.Command = "restart the broker, since the loss is accepted", ""
	}
	return []problem.Problem{p}
}

// heldItems is the part of LostPartitionsItems about the partitions that are held.
func (s *Store) heldItems() []decision.Item {
	held := s.stillHeld()
	if len(held) == 0 {
		return nil
	}
	cause := strings.Join(s.newDisks.dirs, ",") + " was empty at a start"
	remedy := "if the disk is not mounted, stop the broker, mount it and start the broker"
	loss := "if the disk was replaced"
	if s.newDisks.unlisted {
		cause = "log.dirs has fewer directories than before"
		remedy = "put the directory back into log.dirs, and restart the broker"
		loss = "if the directory is gone for good"
	}
	item := decision.Item{
		Stake: fmt.Sprintf("%s, and no directory has %s without another replica", cause, prose.Count(len(held), "partition")),
		State: fmt.Sprint(held),
	}
	if s.newDisks.accepted.Load() {
		item.Choices = []decision.Choice{decision.Advice("the loss is accepted: restart the broker")}
		return []decision.Item{item}
	}
	effect := loss + ": when you restart the broker, the missing partitions start again empty"
	if s.Refill != nil {
		effect += ", or with what the backup has of them"
	}
	item.Choices = []decision.Choice{
		decision.Advice("lose nothing: " + remedy),
		{Name: "accept", Effect: effect, Do: s.acceptNewDisks},
	}
	return []decision.Item{item}
}

// acceptNewDisks makes the new directories used ones, and forgets the unlisted ones. Only a start fills logs from the
// backup, so the hold lasts until the next one.
func (s *Store) acceptNewDisks(ctx context.Context, _ relay.Caller) error {
	if s.newDisks.unlisted {
		if err := s.storeDirCount(ctx); err != nil {
			return fmt.Errorf("recording the number of log directories: %w", err)
		}
	}
	own := logdir.Identity{BrokerID: s.NodeID, ClusterID: s.Dirs.ClusterID()}
	for _, dir := range s.newDisks.dirs {
		id, err := logdir.IdentityOf(s.config.FS, dir)
		if err == nil && id.Version < 0 {
			err = logdir.WriteIdentity(s.config.FS, dir, own, s.config.Now())
		}
		if err == nil {
			err = metadatadir.RecordIdentity(s.config.FS, dir, own.BrokerID, own.ClusterID)
		}
		if err != nil {
			return fmt.Errorf("taking %s into use: %w", dir, err)
		}
	}
	s.newDisks.accepted.Store(true)
	return nil
}
