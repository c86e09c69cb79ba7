package bootstrap

import (
	"cmp"
	"math"
	"sync"
	"time"

	"gregor/broker/internal/controlplane/membership"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/log/logdir"
)

// openLogDirs locks the log directories and recovers their logs.
func (s *Store) openLogDirs(options logdir.SetOptions) (err error) {
	unused := s.unusedLogDirs()
	if s.Dirs, err = logdir.OpenSet(options); err != nil {
		return err
	}
	for _, dir := range unused {
		s.config.Logger.Info("data directory is new; if you expected existing data here, check log.dirs",
			"dir", metadatadir.Absolute(dir))
	}
	return nil
}

// logsFailed tells the replicas, and in a cluster the controller, that a log or a directory has gone offline.
func (s *Store) logsFailed() {
	s.LogFailures.Add(1)
	s.config.Replicas.LogsChanged()
	membership.LogFailureReporter(s.Events)()
}

// unusedLogDirs returns the log directories that no broker has written to. A typo in log.dirs, or a disk that is not
// mounted, looks like that.
func (s *Store) unusedLogDirs() (unused []string) {
	for _, dir := range s.config.Initial.LogDirs {
		if id, err := logdir.IdentityOf(s.config.FS, dir); err != nil || id.Version >= 0 {
			continue
		}
		if empty, err := metadatadir.Empty(s.config.FS, []string{dir}); err == nil && empty {
			unused = append(unused, dir)
		}
	}
	return unused
}

func (s *Store) logDirOptions(plan *logPlan, metadataDir string) logdir.SetOptions {
	var earliest func() time.Time // nil for a single broker, which has only its own clock
	if s.config.Initial.InCluster() {
		earliest = s.config.Clock.Earliest
	}
	return logdir.SetOptions{
		Dirs:        s.config.Initial.LogDirs,
		MetadataDir: metadataDir,
		Cordoned:    func(dir string) bool { return plan.cordoned(dir) || s.takesOnlyCopies(dir) },
		MoveRate:    plan.moveRate,
		Expected:    plan.expected,
		TopicID:     plan.topicID,
		Options: logdir.Options{
			FS:                    s.config.FS,
			BrokerID:              s.config.Initial.NodeID,
			Logger:                s.config.DirLogger,
			Now:                   s.config.Clock.Now,
			Earliest:              earliest,
			Parallel:              s.config.Settings.RecoveryThreads(),
			FastBoot:              s.config.Initial.FastBoot,
			CommitLogBytes:        cmp.Or(s.config.Initial.Disk.CommitLogBytes, -1), // logdir takes 0 for its default
			FileDeleteDelay:       deleteDelay(s.config.Initial.Defaults.FileDeleteDelayMs),
			CheckpointInterval:    s.config.Initial.FlushOffsetCheckpointInterval,
			HighWatermarkInterval: s.config.Initial.HighWatermarkCheckpointInterval,
			Config:                plan.logConfig,
			Replicated:            plan.replicated,
			Offline:               s.logsFailed,
			Checkpointed:          s.superviseDirs("checkpoints cannot be written, which slows the next start"),
			Removed:               s.superviseDirs("the directories of deleted partitions cannot be removed"),
			MoveWaits:             s.superviseDirs("a partition cannot be moved to another log directory"),
		},
	}
}

// deleteDelay is file.delete.delay.ms as logdir wants it.
func deleteDelay(ms int64) time.Duration {
	if ms == 0 {
		return -1 // none
	}
	return time.Duration(min(ms, int64(math.MaxInt64/time.Millisecond))) * time.Millisecond
}

// superviseDirs returns a function that takes the results of work on directories. An operation that hangs is noticed by
// diskwatch.
func (s *Store) superviseDirs(symptom string) func(dir string, err error) {
	spec := jobs.Spec{Symptom: symptom, Fix: jobs.FixDisk, Quiet: jobs.LocalGrace, Grace: jobs.LocalGrace}
	var failing sync.Map
	return func(dir string, err error) {
		job, _ := failing.LoadOrStore(dir, s.config.Jobs.Job(spec, "dir", dir))
		job.(*jobs.Job).Report(err)
		if err == nil {
			failing.Delete(dir)
		}
	}
}
