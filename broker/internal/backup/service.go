package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/internal/limits/backoff"
	"gregor/internal/meta"
	"gregor/internal/problem"
)

const (
	// pollInterval is how soon a broker makes a backup once it is the controller, or a tiered topic has changed.
	pollInterval = time.Second
	// The delay after a failure doubles up to the interval: from firstRetry, or from retryDelay with the scope tiered.
	firstRetry, retryDelay = 200 * time.Millisecond, 5 * time.Second
	// defaultRenewal is well within AliveUntil. Each renewal needs a recent check of the owner, and at this interval it
	// shares every second one of those that an idle broker makes anyway.
	defaultRenewal = 140 * time.Second
	// partTimeout is how long a leader may take to store one partition.
	partTimeout = 3 * time.Minute
)

// Config is what a Service needs. All fields but Voters and Progress are required.
type Config struct {
	Store        objectstore.Store
	Bucket       objectstore.Store                   // Store without the checks of its owner, which need a majority; it is only read
	Outage       func() (since time.Time, err error) // see owner.Guard
	Tree         meta.Tree
	Catalog      *replica.Catalog
	Transactions *txncoord.Coordinator
	Settings     *config.Server
	Current      func() *config.Server // the settings in effect
	ClusterID    string
	// Questions is where other brokers ask. Asking must be the service's own, because its questions are not checked.
	Questions, Asking *relay.Registry
	// Moments expire by Earliest, which says how late it is at least.
	Now, Earliest func() time.Time
	// Retention returns the longest gregor.backup.retention.ms of the cluster.
	Retention func() time.Duration
	Jobs      *jobs.Supervisor
	Logger    *slog.Logger

	Uploading func() map[string]time.Duration // see owner.Guard
	Deleting  func() bool                     // see remotelog.Service

	// Progress is called every few seconds while a single broker that stops is uploading.
	Progress func(step string)

	// For Leave.
	Voters       func() []int32 // nil without a quorum of the cluster's own
	RefuseWrites func(bool)
	CloseHTTP    func(context.Context)
}

// Service makes backups while its broker is the controller, and uploads for the controller from the logs that it leads.
type Service struct {
	config                  Config
	objects                 objects
	started                 time.Time
	storing                 sync.Mutex
	job, pruning, rewriting *jobs.Job
	repairing               *jobs.Job
	noticed                 atomic.Pointer[notice]
	stalled                 atomic.Pointer[time.Timer] // ends a flush
	reportedAt              atomic.Int64               // of Config.Progress, in Unix milliseconds
	reports                 damageReports
	phase                   atomic.Int32
	writes                  writeGate
	flushes                 chan flushRequest
	lifetime                context.Context
	cancel                  context.CancelFunc
	running                 sync.WaitGroup

	// Only the goroutine of run uses these.
	scope    string
	stopping bool // a single broker has answered its last request
	due      time.Time
	retry    backoff.Backoff
	recorder *recorder // with the scope all
	// With the scope tiered.
	rounds     int
	known      map[[16]byte]outline
	lastMoment time.Time // see index
	mustPrune  bool      // a new backup has replaced an old one
	sweptAt    time.Time
}

// Start returns a running service. Without gregor.remote.backup, it only answers the controller.
func Start(c Config) *Service {
	s := &Service{config: c, objects: objects{c.Store}, started: time.Now(), flushes: make(chan flushRequest)}
	s.lifetime, s.cancel = context.WithCancel(context.Background())
	s.noticed.Store(new(notice))
	s.writes = writeGate{refuse: c.RefuseWrites, holds: make(chan struct{}, 1)}
	s.job = c.Jobs.Job(jobs.Spec{
		Kind:    problem.RemoteBackup,
		Symptom: "the controller has stored no backup in the bucket",
		Fix:     "check the bucket, and the leaders of all partitions",
		Quiet:   5 * time.Second, // any change of a leader can cause failures
		Grace:   min(config.RemoteBackupInterval.Of(c.Settings), jobs.ClusterGrace/2),
		Stall:   10 * partTimeout,
	})
	s.pruning = c.Jobs.Job(jobs.Spec{
		Symptom: "old backups cannot be deleted from the bucket",
		Fix:     "check that the broker may delete objects",
		Stall:   expiryInterval,
	})
	s.rewriting = c.Jobs.Job(jobs.Spec{
		Symptom: "objects of the backup cannot be replaced, so it grows and keeps deleted records",
		Fix:     "check the bucket, and see gregor explain topic",
		Quiet:   5 * time.Minute, // retention or compaction can overtake any attempt
		Grace:   15 * time.Minute,
	})
	s.repairing = c.Jobs.Job(jobs.Spec{
		Kind:    problem.RemoteBackup,
		Symptom: "the backup cannot be restored until a part of it is stored again, and past moments may be gone",
		Fix:     "keep the disks until the upload has ended; check the bucket's lifecycle rules, and who can change it",
	})
	own := &participant{config: &s.config, progress: s.noteProgress, sources: map[Partition]source{}}
	answer(c, cutQuestion, own.answerCut)
	answer(c, copyQuestion, own.answerCopy)
	answer(c, noticeQuestion, s.answerNotice)
	answer(c, activityQuestion, s.answerActivity)
	answer(c, flushQuestion, s.answerFlush)
	answer(c, repairQuestion, s.answerRepair)
	answer(c, storeLogQuestion, s.storeLog)
	answer(c, tieredQuestion, s.describeTiered)
	if c.Settings.InCluster() {
		answer(c, phaseQuestion, s.answerPhase)
		answer(c, holdQuestion, s.answerHold)
		s.running.Go(func() { s.releaseHolds(s.lifetime) })
		s.running.Go(func() { s.watchController(s.lifetime) })
	}
	if config.RemoteBackup.Of(c.Settings) {
		s.running.Go(func() { s.run(s.lifetime) })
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
	return now.Add(2*config.RemoteBackupInterval.Of(settings) + time.Minute)
}

func (s *Service) summary(began time.Time) Summary {
	acls := s.config.Settings.Authorization
	return Summary{
		ClusterID: s.config.ClusterID, Time: began, AliveUntil: AliveUntil(s.config.Now(), s.config.Settings),
		Authorizer: acls.Enabled, AllowIfNoACL: acls.AllowIfNoACL, Stopped: s.stopping,
	}
}

// renewalInterval is how often a backup without changes stores its time. In an outage the write fails, which stops
// Status.Newest from advancing.
func (s *Service) renewalInterval() time.Duration {
	interval := config.RemoteBackupInterval.Of(s.config.Settings)
	isSet := interval == s.interval()
	if _, outage := s.config.Outage(); isSet || outage != nil {
		return interval
	}
	return defaultRenewal
}

func (s *Service) interval() time.Duration  { return s.config.Settings.BackupInterval }
func (s *Service) retention() time.Duration { return s.config.Retention() }

func (s *Service) run(ctx context.Context) {
	s.due = time.Now().Add(min(s.interval(), pollInterval))
	for {
		select {
		case <-ctx.Done():
			return
		case flush := <-s.flushes:
			s.stopping = flush.last
			if s.recorder != nil {
				s.recorder.probe(ctx, !s.recorder.damage.exists())
			}
			err := s.attempt(ctx, flush.Final)
			flush.result <- cmp.Or(err, s.recorder.checkRepaired())
		case <-time.After(min(time.Until(s.due), pollInterval)):
			// A broker that has lost the role drops its state at once, because another one continues the backup.
			isDue := !time.Now().Before(s.due) || !s.isController()
			if isDue || (s.scope == config.ScopeTiered && s.mustNotWait()) {
				_ = s.attempt(ctx, false) // the job has the error
			}
		}
	}
}

func (s *Service) isController() bool {
	live := s.config.Asking.Self().Cluster()
	return live.Controller == live.Self
}

// attempt makes a backup if this broker is the controller, and sets when the next is due.
func (s *Service) attempt(ctx context.Context, final bool) error {
	if !s.isController() {
		s.scope, s.due = "", time.Now().Add(min(s.interval(), pollInterval))
		s.dropRecorder()
		s.retry.Reset()
		s.job.Forget()
		s.pruning.Forget()
		return kerr.NotController
	}
	return s.job.Do(ctx, func(ctx context.Context) error {
		if err := s.chooseScope(ctx); err != nil {
			s.due = time.Now().Add(s.retry.Next(firstRetry, s.interval()))
			return err
		}
		if s.scope == config.ScopeAll {
			return s.recordMoment(ctx, final)
		}
		s.dropRecorder()
		return s.backUpTiered(ctx)
	})
}

func (s *Service) recordMoment(ctx context.Context, final bool) (err error) {
	began, again := time.Now(), false
	if s.recorder == nil {
		s.recorder, err = s.newRecorder(ctx)
	}
	if err == nil {
		again, err = s.recorder.record(ctx, final)
	}
	if errors.Is(err, errOvertaken) {
		s.dropRecorder()
	} else if s.recorder != nil {
		s.recorder.reportDamage()
		s.announce(ctx, s.recorder.notice())
	}
	switch {
	case err == nil:
		s.retry.Reset()
		s.due = began.Add(s.interval())
	case again:
		s.due = began
	default:
		s.due = began.Add(s.retry.Next(firstRetry, s.interval()))
	}
	return err
}

func (s *Service) dropRecorder() {
	if s.recorder != nil {
		s.recorder.stopTasks()
		s.recorder = nil
		s.rewriting.Forget()
		s.repairing.Forget()
	}
}

// findNewest lists the backups, and reads NumberNode.
func (s *Service) findNewest(ctx context.Context) (found listing, last int64, version int32, err error) {
	found, err = s.objects.list(ctx)
	if err != nil {
		return found, 0, 0, err
	}
	last, version, err = readNumber(ctx, s.config.Tree)
	if err != nil {
		return found, 0, 0, fmt.Errorf("reading %s: %w", NumberNode, err)
	}
	if found.newest() > last {
		return found, 0, 0, fmt.Errorf("the bucket has backup %d, which is newer than this cluster's metadata (backup %d); use it "+
			"with gregor backup restore, or move the folder %s out of the bucket to back up this cluster instead",
			found.newest(), last, Prefix)
	}
	return found, last, version, nil
}
