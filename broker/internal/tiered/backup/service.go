package backup

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"gregor/broker/config"
	"gregor/broker/internal/core/ctxtime"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/core/setting"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/meta"
	"gregor/internal/backoff"
	"gregor/internal/problem"
)

const (
	// pollInterval is how soon a broker makes a backup once it is the controller, or a tiered topic has changed.
	pollInterval = time.Second
	// retryDelay follows a failure, and doubles up to the interval.
	retryDelay = 5 * time.Second
	// partTimeout is how long a leader may take to store one partition.
	partTimeout = 3 * time.Minute
)

// Config is what a Service needs. All fields are required.
type Config struct {
	Store     objectstore.Store
	Tree      meta.Tree
	Catalog   *replica.Catalog
	Settings  *config.Server
	ClusterID string
	// Questions is where other brokers ask. Asking must be the service's own, because its questions are not checked.
	Questions, Asking *relay.Registry
	Now               func() time.Time
	Jobs              *jobs.Supervisor
	Logger            *slog.Logger
}

// Service makes backups while its broker is the controller, and stores parts for the controller otherwise.
type Service struct {
	config       Config
	objects      objects
	storing      sync.Mutex
	rounds       int
	job, pruning *jobs.Job
	mustPrune    bool // a new backup has replaced an old one
	cancel       context.CancelFunc
	running      sync.WaitGroup
}

// Start returns a running service. Without gregor.remote.backup, it only answers the controller.
func Start(c Config) *Service {
	ctx, cancel := context.WithCancel(context.Background())
	s := &Service{config: c, objects: objects{c.Store}, cancel: cancel}
	s.job = c.Jobs.Job(jobs.Spec{
		Kind:    problem.RemoteBackup,
		Symptom: "the controller has stored no backup in the bucket",
		Fix:     "check the bucket, and the leaders of the internal topics",
		Quiet:   time.Second, // any change of a leader can cause one failure
		Grace:   min(setting.RemoteBackupInterval.Of(c.Settings), jobs.ClusterGrace/2),
		Stall:   10 * partTimeout,
	})
	s.pruning = c.Jobs.Job(jobs.Spec{
		Symptom: "old backups cannot be deleted from the bucket",
		Fix:     "check that the broker may delete objects",
	})
	answer(c, storeLogQuestion, s.storeLog)
	answer(c, tieredQuestion, s.describeTiered)
	if setting.RemoteBackup.Of(c.Settings) {
		s.running.Go(func() { s.run(ctx) })
	}
	return s
}

// Stop abandons the backup that is being made.
func (s *Service) Stop() {
	s.cancel()
	s.running.Wait()
}

// AliveUntil returns Summary.AliveUntil for an index that is stored now.
func AliveUntil(now time.Time, settings *config.Server) time.Time {
	return now.Add(2*setting.RemoteBackupInterval.Of(settings) + time.Minute)
}

func (s *Service) run(ctx context.Context) {
	interval := setting.RemoteBackupInterval.Of(s.config.Settings)
	var due time.Time
	var known map[[16]byte]outline
	var retry backoff.Backoff
	for ctxtime.Sleep(ctx, min(interval, pollInterval)) == nil {
		if live := s.config.Asking.Self().Cluster(); live.Controller != live.Self {
			s.job.Forget()
			s.pruning.Forget()
			continue
		}
		topics := s.outlines()
		if time.Now().Before(due) && maps.Equal(topics, known) {
			continue
		}
		known = topics
		if s.job.Do(ctx, s.backUp) != nil {
			due = time.Now().Add(retry.Next(retryDelay, interval))
			continue
		}
		retry.Reset()
		due = time.Now().Add(interval)
		if s.mustPrune {
			s.mustPrune = s.pruning.Do(ctx, s.objects.prune) != nil
		}
	}
}

// outline is what must not wait for the next interval, because a restore would lose copied records without it.
type outline struct {
	partitions                  int
	retentionMs, retentionBytes int64
}

// outlines returns those of the tiered topics by id.
func (s *Service) outlines() map[[16]byte]outline {
	all := map[[16]byte]outline{}
	for _, t := range s.config.Catalog.Unsorted() {
		if c := t.Config(); setting.RemoteStorageEnable.Of(c) {
			all[t.ID] = outline{len(t.Partitions()), c.RetentionMs, c.RetentionBytes}
		}
	}
	return all
}
